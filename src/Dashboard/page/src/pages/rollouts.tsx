// The staged keyspaces, and for one of them its rings, its readers that fail, its change, and the orders.
import { useMemo, useRef, useState } from 'preact/hooks';
import { get, type Level, me, post } from '../api';
import { fromBase64, idOfBase64 } from '../bytes';
import { Difference } from '../diff';
import { count, duration, many, moment, size } from '../format';
import { type Loaded, useLoaded } from '../load';
import { Command, Confirm, Fact, Failure, LevelMark, NameCell, Old } from '../parts';
import { type Differences, nextOf, type Order, type Readers, type Rollout, type Side, useReaders } from '../rollouts';
import { to } from '../router';
import { Shown, ShownKey } from '../shown';
import { Instances, NotAsked, totalOf } from './readers';

const refreshSeconds = 2;
const maxFailing = 20;

const isStopped = (rollout: Rollout) => rollout.phase === 'held' || rollout.phase === 'aborting';
const levelOf = (rollout: Rollout): Level => isStopped(rollout) ? 'attention' : rollout.isWaiting ? 'unspecified' : 'ok';

const orders: Record<Order, { button: string; action: string; title: (of: Rollout) => string; text: (of: Rollout) => string }> = {
    abort: {
        button: 'Abort', action: 'Take the change back', title: of => `Abort the rollout of ${of.name}`,
        text: of => `All rings get the stable copy again. The change stays in ${nextOf(of.name)}, and no rollout starts until you resume.`,
    },
    resume: {
        button: 'Resume', action: 'End the hold', title: of => `Resume ${of.name}`,
        text: of => `All that is in ${nextOf(of.name)} now goes to ring 1. Correct the change first, or its readers get it again.`,
    },
    next: {
        button: 'Next', action: 'Skip the bake', title: of => `Let ring ${of.ring} of ${of.name} pass`,
        text: of => `The change ${of.ring < of.rings.length ? `goes to ring ${of.ring + 1}` : 'becomes the stable copy'} now, `
            + 'whatever its readers report.',
    },
};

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
                    No keyspace is staged. To stage one: <Command line="qs rollout set KEYSPACE --ring REGION --ring '*' --bake 10m" />
                </p>
            )}
            {all !== undefined && all.length > 0 && (
                <table>
                    <thead><tr><th>Keyspace</th><th>State</th><th class="more">Rings</th></tr></thead>
                    <tbody>
                        {all.map(one => (
                            <tr key={one.name} class={levelOf(one)}>
                                <NameCell name={one.name} level={levelOf(one)} address={to.rollout(one.name)} />
                                <td><Shown of={one.text} /></td>
                                <td class="more">{one.rings.map(ring => ring.regions).join(' › ')}</td>
                            </tr>
                        ))}
                    </tbody>
                </table>
            )}
        </main>
    );
}

export function RolloutPage({ name }: { name: string }) {
    const { value, at, problem, again } = useLoaded(stop => get<Rollout>(`api/rollouts/${name}`, stop), [name], refreshSeconds);
    const rollout = problem?.status === 404 ? null : value;
    const readers = useReaders(name);

    // With the state that the user saw: the rollout may advance while the dialog is open.
    const [asked, setAsked] = useState<{ order: Order; of: Rollout } | null>(null);
    return (
        <main>
            <nav class="crumbs" aria-label="Where this is"><a href="#/rollouts">Rollouts</a></nav>
            <header class="headline">
                {rollout && <LevelMark level={levelOf(rollout)} />}
                <div>
                    <h1>{name}</h1>
                    {rollout && <p role="status"><Shown of={rollout.text} /> <Old seconds={0} since={at} /></p>}
                </div>
            </header>
            <Failure problem={problem} />
            {rollout === null ? problem === null && <p class="none">Reading …</p> : (
                <>
                    {rollout.phase === 'held' && (
                        <div class="notice attention">
                            <p>
                                All rings have the stable copy. Correct <a href={to.keys(nextOf(name))}>{nextOf(name)}</a> and resume,
                                or drop the change: <Command line={`qs rollout discard ${name}`} />
                            </p>
                        </div>
                    )}
                    {me.value?.mayWrite && rollout.orders.length > 0 && (
                        <div class="buttons left">
                            {rollout.orders.map(order => (
                                <button key={order} type="button" onClick={() => setAsked({ order, of: rollout })}>
                                    {orders[order].button}
                                </button>
                            ))}
                        </div>
                    )}
                    <Rings of={rollout} readers={readers.value} />
                    {me.value!.mayOperate && <Failing name={name} readers={readers} />}
                    <Change name={name} version={rollout.version} />
                </>
            )}
            {asked && (
                <Confirm title={orders[asked.order].title(asked.of)} word={name} action={orders[asked.order].action}
                    close={() => setAsked(null)}
                    act={() => post(`api/orders/${name}/${asked.order}`, { confirm: name, step: asked.of.step ?? '' }).finally(again)}>
                    <p>{orders[asked.order].text(asked.of)}</p>
                    <p>The same as <Command line={`qs rollout ${asked.order} ${name}`} /></p>
                </Confirm>
            )}
        </main>
    );
}

function Rings({ of, readers }: { of: Rollout; readers: Readers | null }) {
    const healthOf = (keyspace: string) => {
        const found = readers?.counts.find(one => one.keyspace === keyspace);
        return readers === null ? '-' : found === undefined ? 'none' : `${count(found.healthy)} of ${count(found.all)} healthy`;
    };
    return (
        <section aria-label="Rings">
            <dl class="facts">
                <Fact name="Changes go to"><a href={to.keys(nextOf(of.name))}>{nextOf(of.name)}</a></Fact>
                <Fact name="Each ring bakes for">{duration(of.bakeSeconds)}{of.isTimed && ', also without readers'}</Fact>
                <Fact name="Readers that may fail">{of.toleratePercent} % of an application in a region</Fact>
            </dl>
            <table>
                <thead>
                    <tr><th>Ring</th><th>Regions</th><th>State</th><th class="more">Has the change since</th><th>Readers</th></tr>
                </thead>
                <tbody>
                    {of.rings.map(ring => (
                        <tr key={ring.keyspace}>
                            <NameCell name={ring.keyspace} address={to.keys(ring.keyspace)} />
                            <td>{ring.regions === '-' ? 'none' : ring.regions}</td>
                            <td>{ring.state}</td>
                            <td class="more">{ring.since === null ? '-' : moment(ring.since)}</td>
                            <td>{healthOf(ring.keyspace)}</td>
                        </tr>
                    ))}
                </tbody>
            </table>
        </section>
    );
}

function Failing({ name, readers: { value, problem } }: { name: string; readers: Loaded<Readers> }) {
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
    const loaded = useLoaded(stop => get<Differences>(`api/rollouts/${name}/difference`, stop), [name, version]);
    const last = useRef(loaded);
    const { value, at } = last.current = loaded.value === null ? last.current : loaded;
    const next = nextOf(name);
    return (
        <section aria-label="Difference">
            <div class="bar">
                <h2>From the stable copy to {next}</h2>
                {value !== null && <span class="soft">as of {moment(at)}</span>}
                <button type="button" class="quiet" onClick={loaded.again}>Compare again</button>
            </div>
            <Failure problem={loaded.problem} />
            {value === null && loaded.problem === null && <p class="none">Comparing …</p>}
            {value?.differences.length === 0 && <p class="none">They are equal.</p>}
            {value?.differences.map(({ key, before, after }) => (
                <div key={key} class="preview">
                    <p>
                        <a href={to.key(next, idOfBase64(key))}><ShownKey id={idOfBase64(key)} /></a>{' '}
                        <span class="soft">{before === null ? 'is created' : after === null ? 'is deleted' : 'is changed'}</span>
                    </p>
                    <Values before={before} after={after} />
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
