// The staged keyspaces, and for one of them its rings, its readers that fail, its change, and the orders.
import { useMemo, useRef, useState } from 'preact/hooks';
import { get, type Level, me, post } from '../api';
import { fromBase64, idOfBase64 } from '../bytes';
import { Described, Parts } from '../changes';
import { Difference } from '../diff';
import { count, duration, many, moment, size, zone } from '../format';
import { Heading } from '../frame';
import { may, type OpenKeyspace } from '../keyspace';
import { regionsOf } from '../live';
import { type Loaded, useLoaded } from '../load';
import { Command, Confirm, Failure, LevelMark, NameCell } from '../parts';
import {
    type Differences, dueOf, type Order, type Readers, regionsOfRing, type Rollout, secondsUntil, sentenceOf, type Side, useReaders,
} from '../rollouts';
import { to } from '../router';
import { Shown, ShownKey } from '../shown';
import { Instances, NotAsked, totalOf } from './readers';
import { Requests } from './requests';

const refreshSeconds = 2;
const maxFailing = 20;

const isStopped = (rollout: Rollout) => rollout.phase === 'held' || rollout.phase === 'aborting';

function levelOf(rollout: Rollout): Level {
    if (isStopped(rollout) || rollout.needsApproval || rollout.isInDoubt || rollout.doubts.some(one => one.isHarm)) {
        return 'attention';
    }

    return rollout.phase === 'idle' && rollout.doubts.length === 0 ? 'ok' : 'unspecified';
}

const orders: Record<Order, { button: string; action: string; title: (of: Rollout) => string; text: (of: Rollout) => string }> = {
    abort: {
        button: 'Abort', action: 'Take the change back', title: of => `Abort the rollout of ${of.name}`,
        text: () => 'All rings get the stable copy again. The change stays saved, and no rollout starts until you resume.',
    },
    resume: {
        button: 'Resume', action: 'End the hold', title: of => `Resume ${of.name}`,
        text: of => `All that is saved in ${of.name} now goes to ring 1. Correct the change first, or its readers get it again.`,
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
            <p>The changes of a staged keyspace reach one ring of regions after another, and are taken back if their readers fail.</p>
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
                <table>
                    <thead><tr><th>Keyspace</th><th>State</th><th class="more">Rings</th></tr></thead>
                    <tbody>
                        {all.map(one => (
                            <tr key={one.name} class={levelOf(one)}>
                                <NameCell name={one.name} level={levelOf(one)} address={to.rollout(one.name)} />
                                <td><Shown of={sentenceOf(one)} /></td>
                                <td class="more">{one.rings.map(regionsOfRing).join(' › ')}</td>
                            </tr>
                        ))}
                    </tbody>
                </table>
            )}
        </main>
    );
}

export function RolloutPage({ keyspace }: { keyspace: OpenKeyspace }) {
    const { name, rollout, refresh: again } = keyspace;
    const readers = useReaders(name);

    // With the state that the user saw: the rollout may advance while the dialog is open.
    const [asked, setAsked] = useState<{ order: Order; of: Rollout } | null>(null);
    return (
        <>
            <Heading of={keyspace} tab="Rollout" />
            {rollout === null ? <p class="none">This keyspace has no rollout that you may see.</p> : (
                <>
                    <div class="bar">
                        <p class="result" role="status"><LevelMark level={levelOf(rollout)} /> <Shown of={sentenceOf(rollout)} /></p>
                        <span class="grow" />
                        {me.value?.mayWrite && rollout.orders.map(order => (
                            <button key={order} type="button"
                                onClick={() => setAsked({ order, of: rollout })}>{wordsOf(order, rollout).button}</button>
                        ))}
                    </div>
                    {rollout.phase === 'held' && (
                        <div class="notice attention">
                            <p>
                                All rings have the stable copy.{' '}
                                {rollout.orders.length === 0 ? 'Correct the change, or ask an operator to resume.'
                                    : <>Correct the change and resume, or drop it: <Command line={`qs rollout discard ${name}`} /></>}
                                {rollout.hasCollapsed && rollout.orders.length > 0 && (
                                    <>
                                        <br />If it is meant to turn those callers away, run this before you resume:{' '}
                                        <Command line={`qs rollout set ${name} --strict false`} />
                                    </>
                                )}
                            </p>
                        </div>
                    )}
                    {rollout.isFrozen && (
                        <div class="notice attention">
                            <p>
                                This keyspace is frozen: only a kill switch reaches its readers.
                                To end that: <Command line={`qs rollout set ${name} --freeze false`} />
                            </p>
                        </div>
                    )}
                    <Doubts of={rollout} />
                    <Rings of={rollout} reach={keyspace.reach} readers={readers.value} />
                    <Requests of={rollout} />
                    {keyspace.seesRings && keyspace.source.endsWith('.next') && <Change name={name} version={rollout.version} />}
                    {may('SeeCluster') && <Failing name={name} readers={readers} />}
                </>
            )}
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

function Doubts({ of }: { of: Rollout }) {
    return of.doubts.length === 0 ? null : (
        <section aria-label="Doubts" class={of.doubts.some(one => one.isHarm) ? 'notice attention' : 'notice staged'}>
            <ul>{of.doubts.map(one => <li key={one.text}><Shown of={one.text} /></li>)}</ul>
        </section>
    );
}

function Rings({ of, reach, readers }: { of: Rollout; reach: OpenKeyspace['reach']; readers: Readers | null }) {
    const isRunning = of.phase === 'baking' && !of.isWaiting;
    const delayOf = (ring: number) => {
        const delayed = reach?.find(one => one.ring === ring)?.delayed ?? [];
        return delayed.length > 0 && <span class="late">; delayed in {regionsOf(delayed)}</span>;
    };
    const healthOf = (keyspace: string) => {
        const found = readers?.counts.find(one => one.keyspace === keyspace);
        return readers === null ? '-' : found === undefined ? 'none' : `${count(found.healthy)} of ${count(found.all)} healthy`;
    };
    return (
        <section aria-label="Rings">
            <table>
                <thead>
                    <tr><th>Ring</th><th>State</th><th>Has the change</th>{may('SeeCluster') && <th class="more">Readers</th>}</tr>
                </thead>
                <tbody>
                    {of.rings.map((ring, i) => (
                        <tr key={ring.keyspace}>
                            <th scope="row" class="long"><b>Ring {i + 1}</b> {regionsOfRing(ring)}</th>
                            <td>
                                {ring.state}{delayOf(i + 1)}
                                {isRunning && i + 1 === of.ring && (
                                    <progress aria-label="Bake" max={ring.bakeSeconds} value={ring.bakeSeconds - secondsUntil(of, i + 2)} />
                                )}
                            </td>
                            <td>{ring.since !== null ? `since ${moment(ring.since)}`
                                : isRunning ? dueOf(of, i + 1) : '-'}</td>
                            {may('SeeCluster') && <td class="more">{healthOf(ring.keyspace)}</td>}
                        </tr>
                    ))}
                </tbody>
            </table>
            <p class="soft">
                Each ring bakes for {duration(of.bakeSeconds)}
                {of.rings.map((ring, i) => ring.bakeSeconds !== of.bakeSeconds && `, ring ${i + 1} for ${duration(ring.bakeSeconds)}`)}
                {of.isTimed && ', also without readers'}. The change is taken back if more than {of.toleratePercent} % of an
                application's instances fail in a region, or if one of its operations fails clearly more often than before.
                {of.isStrict && ' The plan is strict: a collapse of successful answers takes it back too.'}
                {of.approvedRing > 0 && ` It leaves ring ${of.approvedRing} only with an approval.`}
            </p>
        </section>
    );
}

function Failing({ name, readers: { value, problem } }: { name: string; readers: Loaded<Readers | null> }) {
    const failing = value?.instances.filter(one => one.health !== 'healthy').slice(0, maxFailing) ?? [];
    const [all, healthy] = value === null ? [0, 0] : [totalOf(value, 'all'), totalOf(value, 'healthy')];
    return (
        <section aria-label="Readers">
            <div class="bar"><h2>Readers</h2><a href={to.readers(name)}>All readers</a></div>
            <Failure problem={problem} />
            {value === null ? problem === null && <p class="none">Asking the nodes …</p> : (
                <>
                    <NotAsked of={value} />
                    <p>{all === 0 ? 'No instance has reported.' : `${count(healthy)} of ${many(all, 'instance')} healthy.`}</p>
                    {failing.length > 0 && <Instances of={failing} />}
                </>
            )}
        </section>
    );
}

/** A comparison reads both keyspaces, so it is repeated only when the hub has copied something, or on request. */
function Change({ name, version }: { name: string; version: string }) {
    const loaded = useLoaded(
        stop => get<Differences>(`api/rollouts/${name}/difference?zone=${encodeURIComponent(zone)}`, stop), [name, version]);
    const last = useRef(loaded);
    const { value, at } = last.current = loaded.value === null ? last.current : loaded;
    return (
        <section aria-label="Difference">
            <div class="bar">
                <h2>Saved, and not through all rings yet</h2>
                {value !== null && <span class="soft">as of {moment(at)}</span>}
                <button type="button" class="quiet" onClick={loaded.again}>Compare again</button>
            </div>
            <Failure problem={loaded.problem} />
            {value === null && loaded.problem === null && <p class="none">Comparing …</p>}
            {value?.differences.length === 0 && <p class="none">Nothing.</p>}
            {value?.differences.map(({ key, before, after, words, hasStarted }) => (
                <div key={key} class="changed">
                    <p>
                        <a href={(words.isFlag ? to.flag : to.key)(name, idOfBase64(key))}><ShownKey id={idOfBase64(key)} /></a>
                        {' '}is to be {before === null ? 'created' : words.verb}<Described of={words} />
                        {' '}<span class="tag">{hasStarted ? 'in this rollout' : 'waits for the next rollout'}</span>
                    </p>
                    <Parts of={words} />
                    <details><summary>Difference</summary><Values before={before} after={after} /></details>
                </div>
            ))}
            {value?.hasMore && (
                <p>These are the first {count(value.differences.length)} keys. For all: <Command line={`qs rollout diff ${name}`} /></p>
            )}
        </section>
    );
}

function Values({ before, after }: { before: Side | null; after: Side | null }) {
    const [old, next] = useMemo(
        () => [before, after].map(side => side?.value == null ? null : fromBase64(side.value)), [before?.value, after?.value]);
    if (before?.value === null || after?.value === null) {
        const sizeOf = (side: Side | null) => side === null ? 'nothing' : size(side.length);
        return <p class="none">From {sizeOf(before)} to {sizeOf(after)}: too long to show.</p>;
    }

    return before?.value === after?.value
        ? <p class="none">Only its metadata differs.</p>
        : <Difference old={old ?? null} next={next ?? null} limit={40} />;
}
