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

    if (operation?.isException) {
        return <><Shown of={operation.application} /> keeps throwing <Shown of={operation.operation} /></>;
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
        return total === 0 ? '-' : <>{Number((100 * bad / total).toFixed(1))} % <small>of {count(total)}{of.isException && ' reports'}</small></>;
    };
    return (
        <dl class="stats">
            <Stat name="With the change" tone="failed">{share(of.withChange)}</Stat>
            <Stat name="Before">{share(of.before)}</Stat>
            <Stat name="Other regions">{share(of.elsewhere)}</Stat>
        </dl>
    );
}

/** @param ring The last ring that had the change; 0 if none had it, or that is not known. */
function Change({ of, ring }: { of: Differences; ring: number }) {
    // A key that was written during the hold has not caused it.
    const stopped = [...of.differences.filter(one => !one.isLater), ...of.replaced];
    const shown = (stopped.length > 0 ? stopped : of.differences).slice(0, maxKeys);
    const more = of.differences.filter(one => !shown.some(({ key }) => key === one.key)).length;
    const had = ring === 1 ? 'Ring 1 had this.' : `Rings 1 ${ring === 2 ? 'and' : 'to'} ${ring} had this.`;
    return (
        <>
            {shown.length === 0 && <p class="none">No key that you may read is pending.</p>}
            {shown.map(one => (
                <div key={one.key}>
                    <p><code class="subject"><ShownKey id={idOfBase64(one.key)} /></code> {one.words.verb} <Written of={one} /></p>
                    <Parts of={one.words} />
                    <small>
                        {one.isLater ? 'No ring has had this yet.' : ring > 0 && had}
                        {of.replaced.includes(one) && ' The key was changed again since.'}
                    </small>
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
                {change === null ? <p class="none">{missing}</p> : <Change of={change} ring={of.cause?.ring ?? 0} />}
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
