import { get, type Nodes } from '../api';
import { count, duration, rate } from '../format';
import { useLoaded } from '../load';
import { Badge, Stat } from '../look';
import { Behind, Failure, Old } from '../parts';
import { to } from '../router';
import { isOutdated, isPast, overview, silence } from '../state';
import { furtherFaultOf } from '../topology/states';
import { isOfNodes, Troubles } from '../troubles';
import { NodeTable } from './nodes';
import { Replication } from './replication';
import { RegionShards } from './shards';

export function RegionPage({ region }: { region: string }) {
    const { value, at, problem, again } = useLoaded(stop => get<Nodes>(`api/regions/${region}`, stop), [region], 2);
    const known = overview.value;
    const summary = known?.regions.find(other => other.region === region);
    const below = known?.regions.filter(other => other.upstream === region && other.region !== region) ?? [];
    const path = new Set(value?.nodes.flatMap(node => node.path ?? []));
    return (
        <main class={isPast.value ? 'past' : undefined}>
            <nav class="crumbs" aria-label="Where this is"><a href="#/">Overview</a></nav>
            <header class="bar">
                <h1>{region}</h1>
                {summary && (isPast.value ? <Badge>not known</Badge> : <Badge tone={summary.level}>{furtherFaultOf(summary) ?? summary.state}</Badge>)}
                {summary && summary.level !== 'silent' && <Old seconds={summary.age + silence.value} />}
            </header>
            <Troubles of={known?.problems.filter(trouble => isOfNodes(trouble) && trouble.region === region) ?? []} />
            {summary && (
                <dl class="stats">
                    <Stat name="Reported lag"><Behind revisions={summary.lagRevisions} seconds={summary.lag} /></Stat>
                    <Stat name={summary.level === 'silent' ? 'Last reported revision' : 'Revision'}>{summary.nodes === 0 ? 'not known' : count(summary.revision)}</Stat>
                    <Stat name="Reads">{summary.level === 'silent' ? 'not known' : `${rate(summary.readsPerSecond)}/s`}</Stat>
                    <Stat name="Pulls from">{summary.upstream === null ? 'not known' : <a href={summary.upstream === known?.hub?.region ? '#/hub' : to.region(summary.upstream)}>{summary.upstream}</a>}</Stat>
                </dl>
            )}
            {below.length > 0 && (
                <section class="card">
                    <h2>Regions that pull from {region}</h2>
                    <p>{below.map((other, i) => <>{i > 0 && ', '}<a href={to.region(other.region)}>{other.region}</a></>)}</p>
                </section>
            )}
            <section class="card">
                <h2>Nodes</h2>
                {value === null ? <p class="none">{problem === null && `Asking ${region} …`}</p> : <NodeTable region={region} nodes={value} at={at} />}
                {summary?.level === 'silent' && value !== null && !isOutdated(value.age, at)
                    && <small>The hub gets no report from this region. These nodes have answered the dashboard directly.</small>}
                {path.size > 0 && <small>Changes arrive through {[...path].join(', ')}.</small>}
            </section>
            <Failure problem={problem}>{value !== null && ` Shown is what was heard ${duration((Date.now() - at) / 1000)} ago.`}</Failure>
            {value !== null && <RegionShards region={region} nodes={value.nodes} />}
            {value !== null && <Replication key={region} region={region} nodes={value.nodes} again={again} />}
        </main>
    );
}
