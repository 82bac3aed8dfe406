// The staged keyspaces, and for one of them its rings, its readers that fail, its change, and the orders.
import { useEffect, useRef, useState } from 'preact/hooks';
import { get, me, post } from '../api';
import { count, many } from '../format';
import { Heading } from '../frame';
import { may, type OpenKeyspace } from '../keyspace';
import { hasSettled, type Loaded, useLoaded } from '../load';
import { Badge } from '../look';
import { Command, Confirm, Failure, NameCell } from '../parts';
import { type Order, type Readers, type Rollout, sentenceOf, useReaders } from '../rollouts';
import { DiscardDialog } from '../rollouts/discard';
import { CauseLine, Held } from '../rollouts/held';
import { PendingKeys, useDifferences } from '../rollouts/pending';
import { Rings, Rules, SmallRings } from '../rollouts/rings';
import '../rollouts/rollouts.css';
import { to } from '../router';
import { Shown } from '../shown';
import { Instances, NotAsked, totalOf } from './readers';
import { Requests } from './requests';

const refreshSeconds = 2;
const maxFailing = 20;

const isStopped = (rollout: Rollout) => rollout.phase === 'held' || rollout.phase === 'aborting';

function State({ of }: { of: Rollout }) {
    if (isStopped(of)) {
        return <Badge tone="attention">{of.phase === 'held' ? 'Held' : 'Taking back'}</Badge>;
    }

    if (of.isInDoubt || of.doubts.some(one => one.isHarm)) {
        return <Badge tone="attention">In doubt</Badge>;
    }

    if (of.isWaiting || of.isFrozen) {
        return <Badge tone="attention">{of.isFrozen ? 'Frozen' : 'Waiting'}</Badge>;
    }

    return of.phase === 'idle' ? <Badge tone={of.doubts.length === 0 ? 'ok' : 'plain'}>Idle</Badge> : <Badge tone="active">Running</Badge>;
}

const orders: Record<Order, { button: string; action: string; title: (of: Rollout) => string; text: (of: Rollout) => string }> = {
    abort: {
        button: 'Abort', action: 'Take the change back', title: of => `Abort the rollout of ${of.name}`,
        text: () => 'All rings get the stable copy again. The change stays saved, and no rollout starts until you discard it or resume.',
    },
    resume: {
        button: 'Resume and send it out again', action: 'Send the change out again', title: of => `Resume ${of.name}`,
        text: of => `This sends the held change out again: all pending keys of ${of.name} go to ring 1. `
            + 'Resume only if the change was corrected, or was not at fault.',
    },
    next: {
        button: 'Next', action: 'Skip the bake', title: of => `Let ring ${of.ring} of ${of.name} pass`,
        text: of => `The change ${of.ring < of.rings.length ? `goes to ring ${of.ring + 1}` : 'becomes the stable copy'} now, `
            + 'whatever its readers report.',
    },
};

const approval: typeof orders.next = {
    button: 'Approve', action: 'Approve the change', title: of => `Approve the change of ${of.name}`,
    text: of => `Ring ${of.ring} has passed its bake. `
        + `The change ${of.ring < of.rings.length ? `goes to ring ${of.ring + 1}` : 'becomes the stable copy'} now.`,
};

const decision: typeof orders.next = {
    button: 'Let it pass', action: 'Accept the doubts', title: of => `Let the change of ${of.name} pass with its doubts`,
    text: of => `The change ${of.ring < of.rings.length ? `goes to ring ${of.ring + 1}` : 'becomes the stable copy'} now. `
        + 'The operations that the doubts name will not stop it again, unless their failures rise.',
};

function wordsOf(order: Order, of: Rollout) {
    if (order === 'next' && of.needsDecision) {
        return decision;
    }

    return order === 'next' && of.needsApproval ? approval : orders[order];
}

export function RolloutsPage() {
    const { value, problem } = useLoaded(stop => get<{ rollouts: Rollout[] }>('api/rollouts', stop), [], refreshSeconds);
    const all = value?.rollouts.toSorted((one, other) => Number(isStopped(other)) - Number(isStopped(one)));
    return (
        <main>
            <h1>Rollouts</h1>
            <p class="soft">The changes of a staged keyspace reach one ring of regions after another, and are taken back if their readers fail.</p>
            <Failure problem={problem} />
            {all === undefined && problem === null && <p class="none">Reading …</p>}
            {all?.length === 0 && (
                <p class="none">
                    None of your keyspaces is staged.
                    {may('SeeCluster')
                        && <> To stage one: <Command line="qs rollout set KEYSPACE --ring REGION --ring '*' --bake 10m --strict" /></>}
                </p>
            )}
            {all !== undefined && all.length > 0 && (
                <section class="card">
                    <table class="rollout-list">
                        <thead><tr><th>Keyspace</th><th>State</th><th>Rings</th><th>Details</th></tr></thead>
                        <tbody>
                            {all.map(one => (
                                <tr key={one.name}>
                                    <NameCell name={one.name} address={to.rollout(one.name)} />
                                    <td><State of={one} /></td>
                                    <td><SmallRings of={one} /></td>
                                    <td>{one.phase === 'held' ? <CauseLine of={one} /> : <Shown of={sentenceOf(one)} />}</td>
                                </tr>
                            ))}
                        </tbody>
                    </table>
                </section>
            )}
        </main>
    );
}

export const RolloutPage = ({ keyspace }: { keyspace: OpenKeyspace }) => (
    <>
        <Heading of={keyspace} tab="Rollout" />
        {keyspace.rollout === null
            ? <p class="none">This keyspace has no rollout that you may see.</p>
            : <Details keyspace={keyspace} rollout={keyspace.rollout} />}
    </>
);

function Details({ keyspace, rollout }: { keyspace: OpenKeyspace; rollout: Rollout }) {
    const { name, refresh: again } = keyspace;
    const readers = useReaders(name);
    const seesChange = keyspace.seesRings && keyspace.source.endsWith('.next');
    const change = useDifferences(rollout, seesChange);
    const isHeld = rollout.phase === 'held';
    const offered = me.value?.mayWrite ? rollout.orders : [];
    const mayDiscard = offered.includes('discard') && seesChange;
    const [isDiscarding, setDiscarding] = useState(false);
    const [discarded, setDiscarded] = useState<number | null>(null);

    // The button that had the focus is gone after a discard.
    const status = useRef<HTMLParagraphElement>(null);
    useEffect(() => discarded === null || isDiscarding ? undefined : status.current!.focus(), [discarded, isDiscarding]);
    useEffect(() => rollout.phase === 'baking' ? setDiscarded(null) : undefined, [rollout.phase]);

    // With the state that the user saw: the rollout may advance while the dialog is open.
    const [asked, setAsked] = useState<{ order: Order; of: Rollout } | null>(null);
    const missing = seesChange ? change.problem?.message ?? 'Comparing …' : 'You have no right to read it.';
    return (
        <>
            <section class={`card rollout-state ${isHeld ? 'held' : ''}`} aria-label="State">
                <div class="bar">
                    <p ref={status} class="result" role="status" tabIndex={-1}>
                        <State of={rollout} />{' '}
                        {discarded !== null && !isHeld && `Discarded ${many(discarded, 'key')}. `}
                        {isHeld ? 'All rings have the stable copy.' : <Shown of={sentenceOf(rollout)} />}
                    </p>
                    {mayDiscard && <button type="button" class="main" onClick={() => setDiscarding(true)}>Discard the change</button>}
                    {offered.filter(order => order !== 'discard').map(order => (
                        <button key={order} type="button"
                            onClick={() => setAsked({ order, of: rollout })}>{wordsOf(order, rollout).button}</button>
                    ))}
                </div>
                <Advice of={rollout} mayDiscard={mayDiscard} />
                {isHeld && <Held of={rollout} change={change.value} missing={missing} />}
            </section>
            <Doubts of={rollout} />
            <Rings of={rollout} reach={keyspace.reach} readers={readers.value} />
            {seesChange && !hasSettled(change) ? <p class="none">Reading …</p> : (
                <>
                    <Rules of={rollout} />
                    {seesChange && <PendingKeys of={rollout} loaded={change} />}
                    <Requests of={rollout} />
                    {may('SeeCluster') && <Failing name={name} readers={readers} />}
                </>
            )}
            {isDiscarding && <DiscardDialog keyspace={keyspace} done={setDiscarded} close={() => setDiscarding(false)} />}
            {asked && (
                <Confirm title={wordsOf(asked.order, asked.of).title(asked.of)} word={name} action={wordsOf(asked.order, asked.of).action}
                    close={() => setAsked(null)}
                    act={() => post(`api/orders/${name}/${asked.order}`, { confirm: name, step: asked.of.step ?? '' }).finally(again)}>
                    <p>{wordsOf(asked.order, asked.of).text(asked.of)}</p>
                    <p>The same as <Command line={`qs rollout ${asked.order} ${name}`} /></p>
                </Confirm>
            )}
        </>
    );
}

function Advice({ of, mayDiscard }: { of: Rollout; mayDiscard: boolean }) {
    const maySteer = of.orders.includes('discard');
    return (
        <>
            {of.phase === 'held' && !maySteer && <p class="soft">Correct the change, or ask an operator to discard it.</p>}
            {maySteer && !mayDiscard && <p>To drop all pending keys: <Command line={`qs rollout discard ${of.name}`} /></p>}
            {maySteer && of.hasCollapsed && (
                <p>
                    If the change is meant to turn callers away, run this before you resume:{' '}
                    <Command line={`qs rollout set ${of.name} --strict false`} />
                </p>
            )}
            {of.isFrozen && (
                <p>
                    This keyspace is frozen: only a kill switch reaches its readers.
                    To end that: <Command line={`qs rollout set ${of.name} --freeze false`} />
                </p>
            )}
        </>
    );
}

function Doubts({ of }: { of: Rollout }) {
    return of.doubts.length === 0 ? null : (
        <section aria-label="Doubts" class={of.doubts.some(one => one.isHarm) ? 'notice attention' : 'notice staged'}>
            <ul>{of.doubts.map(one => <li key={one.text}><Shown of={one.text} /></li>)}</ul>
        </section>
    );
}

function Failing({ name, readers: { value, problem } }: { name: string; readers: Loaded<Readers | null> }) {
    const failing = value?.instances.filter(one => one.health !== 'healthy').slice(0, maxFailing) ?? [];
    const [all, healthy] = value === null ? [0, 0] : [totalOf(value, 'all'), totalOf(value, 'healthy')];
    return (
        <section class="card" aria-label="Readers">
            <div class="bar">
                <h2>Readers</h2>
                {all > 0 && <Badge tone={healthy === all ? 'ok' : 'attention'}>{count(healthy)} of {count(all)} healthy</Badge>}
                <span class="grow" />
                <a href={to.readers(name)}>All readers</a>
            </div>
            <Failure problem={problem} />
            {value === null ? problem === null && <p class="none">Asking the nodes …</p> : (
                <>
                    <NotAsked of={value} />
                    {all === 0 && <p class="none">No instance has reported.</p>}
                    {failing.length > 0 && <Instances of={failing} />}
                </>
            )}
        </section>
    );
}
