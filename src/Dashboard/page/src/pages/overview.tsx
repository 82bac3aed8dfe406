import type { Overview } from '../api';
import { Chart } from '../chart';
import { count, duration, many, rate } from '../format';
import { Badge, Stat } from '../look';
import { Command, LevelMark } from '../parts';
import { byTrouble, isOld, isPast, level, lost, overview, silence } from '../state';
import { Topology } from '../topology/picture';
import { Troubles } from '../troubles';
import { Regions } from './regions';
import { Start } from './start';

export function OverviewPage() {
    const known = overview.value;
    if (known === null) {
        return <main><h1>{lost.value === null ? 'Asking the cluster …' : 'Nothing is known yet'}</h1></main>;
    }

    // The dashboard has never reached the cluster, so there is nothing to draw.
    if (known.age === null) {
        return <main><Headline known={known} /><Troubles of={known.problems} /></main>;
    }

    // Problems have a column of their own, and the first steps are last, so that neither moves a control when it appears.
    const { hub, regions, problems } = known;
    return (
        <main class={`overview ${isPast.value ? 'past' : ''}`}>
            <Headline known={known} />
            <Figures known={known} />
            <div class="board">
                <aside>
                    <section class="card" aria-labelledby="problems">
                        <div class="bar">
                            <h2 id="problems">Problems</h2>
                            {problems.length === 0 && (isPast.value ? <Badge>not known</Badge> : <Badge tone="ok">none</Badge>)}
                        </div>
                        <Troubles of={problems} />
                    </section>
                    {known.recent !== null && <Recent recent={known.recent} />}
                </aside>
                <div>
                    <section class="card cluster" aria-labelledby="cluster">
                        <div class="bar">
                            <h2 id="cluster">{isPast.value ? 'Last known state' : 'Replication'}</h2>
                            <span class="grow" />
                            {hub?.heldRollouts
                                ? <Badge tone="attention">changes of {many(hub.heldRollouts, 'keyspace')} held</Badge>
                                : <small>Changes flow along the arrows</small>}
                        </div>
                        <Topology hub={hub} regions={regions} />
                    </section>
                    {regions.length > 0 || hub === null ? <Regions regions={regions} hub={hub?.region ?? null} /> : <NoRegions />}
                    <Start />
                </div>
            </div>
        </main>
    );
}

function Headline({ known }: { known: Overview }) {
    return (
        <header class={`headline ${level.value}`}>
            <LevelMark level={level.value} />
            <div>
                <h1>{isOld.value ? `Not known for ${duration(silence.value)}` : known.headline}</h1>
                {isOld.value && <p>Before that: {known.headline}</p>}
            </div>
        </header>
    );
}

const unknown = <small>not known</small>;

function Figures({ known }: { known: Overview }) {
    const hub = isPast.value || known.hub?.level === 'silent' ? null : known.hub;
    const regions = isPast.value ? null : known.regions;
    const healthy = regions?.filter(region => region.level === 'ok').length ?? 0;
    const heard = regions?.filter(region => region.level !== 'silent') ?? [];
    const reads = heard.reduce((sum, region) => sum + region.readsPerSecond, 0);
    const isPartial = heard.length !== regions?.length;
    return (
        <dl class="stats">
            <Stat name="Hub members" tone={hub?.missing.length ? 'attention' : 'plain'}>
                {hub ? <>{hub.members.length - hub.missing.length} <small>of {hub.members.length} up</small></> : unknown}
            </Stat>
            <Stat name="Healthy regions" tone={regions?.toSorted(byTrouble)[0]?.level ?? 'plain'}>
                {regions ? <>{count(healthy)} <small>of {count(regions.length)}</small></> : unknown}
            </Stat>
            <Stat name="Held rollouts" tone={hub?.heldRollouts ? 'attention' : 'plain'}>
                {hub?.leader ? count(hub.heldRollouts) : unknown}
            </Stat>
            <Stat name="Writes">{hub ? <>{rate(hub.writesPerSecond)}<small>/s</small></> : unknown}</Stat>
            <Stat name="Region reads">
                {isPartial && heard.length === 0 ? unknown : <>{isPartial && '≥ '}{rate(reads)}<small>/s</small></>}
            </Stat>
            <Stat name="Revision">{hub ? count(hub.revision) : unknown}</Stat>
        </dl>
    );
}

function Recent({ recent }: { recent: NonNullable<Overview['recent']> }) {
    return (
        <section class="card recent" aria-label="The last minutes">
            <Chart title="Writes per second" values={recent.writes} seconds={recent.seconds} show={value => `${rate(value)}/s`} />
            <Chart title="Worst lag that a region reports" values={recent.worstLag} seconds={recent.seconds} show={duration} />
        </section>
    );
}

const NoRegions = () => (
    <section class="card">
        <h2>Regions</h2>
        <p>There are none yet. A region is a cluster that follows the hub and serves reads near its users. To add one, start a node with <code>Upstreams</code> set to a gateway of the hub.</p>
        <Command line="qs status" />
    </section>
);
