// What a held rollout shows first: the change with its author, and why it was stopped.
import { idOfBase64 } from '../bytes';
import { Parts } from '../changes';
import { count } from '../format';
import { Stat } from '../look';
import type { Differences, Operation, RequestCount, Rollout } from '../rollouts';
import { Shown, ShownKey, ShownWriter } from '../shown';
import { Written } from './pending';

const maxKeys = 2;

const operationOf = (of: Rollout) => of.cause?.abortOrder || of.cause?.readers ? undefined : of.operations.find(one => one.isCause);

/** The cause in a few words. A hold without typed facts, such as after a restore, has the sentence of the hub. */
export function CauseLine({ of, abortedBy = null }: { of: Rollout; abortedBy?: string | null }) {
    const [operation, readers] = [operationOf(of), of.cause?.readers];
    if (of.cause?.abortOrder) {
        return <>Aborted by {abortedBy === null ? 'an operator' : <ShownWriter of={abortedBy} />}</>;
    }

    if (readers) {
        return <>Readers {readers.application !== '' && <>of <Shown of={readers.application} /> </>}failed</>;
    }

    if (operation) {
        const verb = of.hasCollapsed ? 'stopped succeeding' : 'failed';
        return <><Shown of={operation.operation || 'Requests'} /> {verb} in <Shown of={operation.application} /></>;
    }

    return <Shown of={(of.reason ?? '').replace(/^./, first => first.toUpperCase())} />;
}

function Rates({ of, hasCollapsed }: { of: Operation; hasCollapsed: boolean }) {
    const share = ({ total, failed, clientErrors, redirects = 0 }: RequestCount) => {
        const bad = hasCollapsed ? failed + clientErrors + redirects : failed;
        return total === 0 ? '-' : <>{Number((100 * bad / total).toFixed(1))} % <small>of {count(total)}</small></>;
    };
    return (
        <dl class="stats">
            <Stat name="With the change" tone="failed">{share(of.withChange)}</Stat>
            <Stat name="Before">{share(of.before)}</Stat>
            <Stat name="Other regions">{share(of.elsewhere)}</Stat>
        </dl>
    );
}

function Change({ of }: { of: Differences }) {
    // A key that was written during the hold has not caused it.
    const earlier = of.differences.filter(one => !one.isLater);
    const shown = (earlier.length > 0 ? earlier : of.differences).slice(0, maxKeys);
    const more = of.differences.length - shown.length;
    return (
        <>
            {shown.length === 0 && <p class="none">No key that you may read is pending.</p>}
            {shown.map(one => (
                <div key={one.key}>
                    <p><code class="subject"><ShownKey id={idOfBase64(one.key)} /></code> {one.words.verb} <Written of={one} /></p>
                    <Parts of={one.words} />
                    {one.isLater && <small>No ring has had this yet.</small>}
                </div>
            ))}
            {more > 0 && <p class="soft">and {of.hasMore && 'over '}{count(more)} more pending</p>}
        </>
    );
}

/** @param missing Stands in place of a change that is not loaded. */
export function Held({ of, change, missing }: { of: Rollout; change: Differences | null; missing: string }) {
    const [operation, readers] = [operationOf(of), of.cause?.readers];
    return (
        <div class="hold">
            <section>
                <h2>The change</h2>
                {change === null ? <p class="none">{missing}</p> : <Change of={change} />}
            </section>
            <section>
                <h2>Why it is held</h2>
                <p class="subject"><CauseLine of={of} abortedBy={change?.abortedBy ?? null} /></p>
                {operation && <Rates of={operation} hasCollapsed={of.hasCollapsed} />}
                {readers && (
                    <>
                        <dl class="stats">
                            <Stat name="Failed instances" tone="failed">{count(readers.failed)} of {count(readers.all)}</Stat>
                            {readers.region !== null && <Stat name="Region">{readers.region}</Stat>}
                        </dl>
                        <p><Shown of={readers.problem} /></p>
                    </>
                )}
            </section>
        </div>
    );
}
