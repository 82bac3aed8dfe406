// The staged keyspaces, and for one of them its rings, its readers that fail, its change, and the orders.
import { useEffect, useRef, useState } from 'preact/hooks';
import { get, me } from '../api';
import { count, many } from '../format';
import { Heading } from '../frame';
import { may, type OpenKeyspace } from '../keyspace';
import { hasSettled, type Loaded, useLoaded } from '../load';
import { Badge } from '../look';
import { Command, Failure, NameCell, Old } from '../parts';
import { type HoldOrder, type Readers, type Rollout, sentenceOf, type StepOrder, useReaders } from '../rollouts';
import { StepDialog, stepOrders } from '../rollouts/decide';
import { CauseLine, Held } from '../rollouts/held';
import { commandOf, holdOrders, ListedDialog } from '../rollouts/listed';
import { PendingKeys, useDifferences } from '../rollouts/pending';
import { Rings, Rules, SmallRings } from '../rollouts/rings';
import '../rollouts/rollouts.css';
import { exceptionsIn, exceptionsOf } from '../rollouts/served';
import { to } from '../router';
import { Shown } from '../shown';
import { Instances, NotAsked, totalOf } from './readers';
import { Requests } from './requests';

const refreshSeconds = 2;
const maxFailing = 20;

const isStopped = (rollout: Rollout) => rollout.phase === 'held' || rollout.phase === 'aborting';

const needsPerson = (of: Rollout) => isStopped(of) || of.needsApproval || of.needsDecision;

function State({ of }: { of: Rollout }) {
    if (isStopped(of)) {
        return <Badge tone="attention">{of.phase === 'held' ? 'Held' : 'Taking back'}</Badge>;
    }

    if (of.isInDoubt || of.doubts.some(one => one.isHarm)) {
        return <Badge tone="attention">In doubt</Badge>;
    }

    if (of.isWaiting || of.isFrozen) {
        return <Badge tone="attention">{of.isFrozen ? 'Frozen' : of.needsApproval ? 'Needs an approval' : 'Waiting'}</Badge>;
    }

    if (of.phase !== 'idle') {
        return <Badge tone="active">Running</Badge>;
    }

    return exceptionsOf(of).some(one => one.serves !== 'unknown') ? <Badge tone="attention">Not everywhere</Badge>
        : <Badge tone={of.doubts.length === 0 && exceptionsIn(of).length === 0 ? 'ok' : 'plain'}>Idle</Badge>;
}

export function RolloutsPage() {
    const { value, problem } = useLoaded(stop => get<{ rollouts: Rollout[] }>('api/rollouts', stop), [], refreshSeconds);
    const all = value?.rollouts.toSorted((one, other) => Number(needsPerson(other)) - Number(needsPerson(one)));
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
                        && <> To stage one: <Command line="qs rollout set KEYSPACE --ring REGION --ring '*' --bake 10m" /></>}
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
                                    <td>
                                        {one.phase === 'held' ? <CauseLine of={one} /> : <Shown of={sentenceOf(one)} />}
                                        {exceptionsIn(one).map(text => <div key={text} class="late">{text}</div>)}
                                    </td>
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
            : <Served keyspace={keyspace} />}
    </>
);

/** One answer has the state and the regions, so that a new state is never shown with what the regions served before it. */
function Served({ keyspace }: { keyspace: OpenKeyspace }) {
    const { value, at, problem, again } = useLoaded(stop => get<Rollout>(`api/rollouts/${keyspace.name}`, stop), [keyspace.name], refreshSeconds);
    return (
        <>
            <Failure problem={problem}>{value !== null && <> <Old seconds={0} since={at} /></>}</Failure>
            {value === null ? problem === null && <p class="none">Reading …</p> : <Details keyspace={{ ...keyspace, refresh: again }} rollout={value} />}
        </>
    );
}

function Details({ keyspace, rollout }: { keyspace: OpenKeyspace; rollout: Rollout }) {
    const { name, refresh: again } = keyspace;
    const readers = useReaders(name);
    const seesChange = keyspace.seesRings && keyspace.source.endsWith('.next');
    const change = useDifferences(rollout, seesChange);
    const isHeld = rollout.phase === 'held';
    const exceptions = exceptionsIn(rollout);
    const offered = me.value?.mayWrite && (seesChange || !isHeld) ? rollout.orders : [];
    const [listing, setListing] = useState<HoldOrder | null>(null);
    const [discarded, setDiscarded] = useState<number | null>(null);

    // The button that had the focus is gone after a discard.
    const status = useRef<HTMLParagraphElement>(null);
    useEffect(() => discarded === null || listing !== null ? undefined : status.current!.focus(), [discarded, listing]);
    useEffect(() => rollout.phase === 'baking' ? setDiscarded(null) : undefined, [rollout.phase]);

    // With the state that the user saw: the rollout may advance while the dialog is open.
    const [asked, setAsked] = useState<{ order: StepOrder; of: Rollout } | null>(null);
    const missing = seesChange ? change.problem?.message ?? 'Comparing …' : 'You have no right to read it.';
    return (
        <>
            <section class={`card rollout-state ${isHeld ? 'held' : ''}`} aria-label="State">
                <div class="bar">
                    <p ref={status} class="result" role="status" tabIndex={-1}>
                        <State of={rollout} />{' '}
                        {discarded !== null && !isHeld && `Discarded ${many(discarded, 'key')}. `}
                        {!isHeld ? <Shown of={sentenceOf(rollout)} /> : exceptions.length === 0 && 'All rings have the stable copy.'}
                        {exceptions.length > 0 && <> <span class="late">{exceptions.join(' ')}</span></>}
                    </p>
                    {isHeld ? (offered as HoldOrder[]).map(order => (
                        <button key={order} type="button" class={order === 'discard' ? 'main' : undefined}
                            onClick={() => setListing(order)}>{holdOrders[order].button}</button>
                    )) : (offered as StepOrder[]).map(order => (
                        <button key={order} type="button" onClick={() => setAsked({ order, of: rollout })}>{stepOrders[order].button}</button>
                    ))}
                </div>
                <Advice of={rollout} hasButtons={offered.length > 0} />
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
            {listing !== null && (
                <ListedDialog keyspace={keyspace} of={rollout} order={listing} done={keys => setDiscarded(listing === 'discard' ? keys : null)}
                    close={() => setListing(null)} />
            )}
            {asked && (
                <StepDialog order={asked.order} of={asked.of.step === rollout.step ? rollout : asked.of} readers={readers.value} done={again}
                    change={asked.of.change !== rollout.change ? 'This change is no longer the present one.'
                        : !seesChange || change.problem !== null ? missing : change.version === rollout.version ? change.value : null}
                    close={() => setAsked(null)} />
            )}
        </>
    );
}

function Advice({ of, hasButtons }: { of: Rollout; hasButtons: boolean }) {
    const orders = of.phase === 'held' ? of.orders as HoldOrder[] : null;
    return (
        <>
            {orders?.length === 0 && <p class="soft">Correct the change, or ask an operator to discard it.</p>}
            {!hasButtons && orders?.map(order => <p key={order}>{holdOrders[order].button}: <Command line={commandOf(order, of)} /></p>)}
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
