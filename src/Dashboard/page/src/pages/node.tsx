import { get, type Level, type Nodes, type NodeStatus } from '../api';
import { Chart } from '../chart';
import { count, duration, rate, size } from '../format';
import { useLoaded } from '../load';
import { Badge } from '../look';
import { Behind, Command, Fact, Failure, Old } from '../parts';
import { to } from '../router';
import { isOutdated, overview } from '../state';
import { Troubles } from '../troubles';
import { Replication } from './replication';
import { NodeShards } from './shards';

const everySeconds = 2;

const health: Record<Level, string> = {
    ok: 'healthy', attention: 'needs attention', silent: 'does not answer', failed: 'failed', unspecified: 'not known',
};

/** How a node was over the last quarter of an hour: the node keeps it. */
interface Trend {
    seconds: number;
    changes: (number | null)[];
    reads: (number | null)[];
    lag: (number | null)[];
}

export function NodePage({ region, name }: { region: string; name: string }) {
    const { value, at, problem, again } = useLoaded(stop => get<Nodes>(`api/regions/${region}`, stop), [region], everySeconds);
    const node = value?.nodes.find(other => other.node === name);
    const isSilent = value !== null && (node === undefined || isOutdated(value.age, at));
    const troubles = overview.value?.problems.filter(trouble => trouble.node === name) ?? [];
    const level = isSilent ? 'silent' : troubles[0]?.level ?? node?.level ?? 'unspecified';
    const home = region === overview.value?.hub?.region ? '#/hub' : to.region(region);
    return (
        <main>
            <nav class="crumbs" aria-label="Where this is"><a href={home}>{region}</a></nav>
            <header class="bar"><h1>{name}</h1>{value !== null && <Badge tone={level}>{health[level]}</Badge>}</header>
            <Troubles of={troubles} />
            <Failure problem={problem} />
            {isSilent && <p>Check that its process runs, and read the last line of its log. Then run <Command line="qs status" /></p>}
            {node && <Old seconds={value!.age} since={at} />}
            {node && <Facts node={node} />}
            {node?.shards && <NodeShards shards={node.shards} />}
            {node && <Replication key={name} region={region} name={name} nodes={[node]} again={again} />}
            {node && <Graphs region={region} node={node} />}
        </main>
    );
}

function Facts({ node }: { node: NodeStatus }) {
    return (
        <dl class="facts card">
            <Fact name="State" wide>{node.state}</Fact>
            {node.raft && <Fact name="In the hub">{node.raft.role}, term {count(node.raft.term)}</Fact>}
            {node.role !== 'hub' && <Fact name="Behind"><Behind revisions={node.lagRevisions} seconds={node.lagSeconds} /></Fact>}
            <Fact name="Revision">{count(node.revision)}</Fact>
            <Fact name="Change log">{count(node.oldestRevision)} to {count(node.revision)}</Fact>
            <Fact name="Free disk">{node.freeBytes === null ? 'not known' : size(node.freeBytes)}</Fact>
            <Fact name="Up">{duration(node.uptimeSeconds)}</Fact>
            <Fact name="Version">{node.version}</Fact>
            {node.role === 'hub' && <Fact name="Queued commands">{count(node.queuedCommands)}</Fact>}
            <Fact name="Reads per second">{rate(node.readsPerSecond)}</Fact>
            <Fact name="Waiting reads">{count(node.waitingReads)}</Fact>
            <Fact name="Snapshots installed">{count(node.fullCopies)}</Fact>
            {node.snapshot && <Fact name="Snapshot">{size(node.snapshot.receivedBytes)} of about {size(node.snapshot.expectedBytes)} from {node.snapshot.source}</Fact>}
            {node.scrub && <Fact name="Scrub">{node.scrub.damage ?? (node.scrub.secondsAgo === undefined ? 'under way' : `nothing found ${duration(node.scrub.secondsAgo)} ago`)}</Fact>}
            <Fact name="Gateway"><code>{node.gateway}</code></Fact>
            {node.path != null && node.path.length > 0 && <Fact name="Path to the hub">{node.path.join(' → ')}</Fact>}
            {node.keyspaces != null && <Fact name="Keyspaces" wide>{node.keyspaces.join(', ')}</Fact>}
            <Fact name="Hash of its log" wide><code>{node.chain}</code></Fact>
        </dl>
    );
}

function Graphs({ region, node }: { region: string; node: NodeStatus }) {
    const { value } = useLoaded(stop => get<Trend>(`api/regions/${region}/${node.node}`, stop), [region, node.node], 5);

    // A node that has just started has no samples.
    return value !== null && value.lag.length > 0 && (
        <section class="graphs card" aria-label="The last 15 minutes">
            {node.role !== 'hub' && <Chart title="Lag" values={value.lag} seconds={value.seconds} show={duration} />}
            <Chart title="Changes per second" values={value.changes} seconds={value.seconds} show={one => `${rate(one)}/s`} />
            <Chart title="Reads per second" values={value.reads} seconds={value.seconds} show={one => `${rate(one)}/s`} />
        </section>
    );
}
