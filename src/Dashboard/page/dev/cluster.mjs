// Regions and nodes that move a little at each look.

const cities = ['eu', 'us', 'asia', 'brazil', 'india', 'africa', 'oceania', 'canada', 'nordic', 'iberia'];

export class Cluster {
    uuid = '5f0c6c2e-9a9b-4c1d-8a51-0f3f9f6f2a11';
    revision = 1_204_331;
    recent = Array.from({ length: 180 }, (_, i) => [12 + 5 * Math.sin(i / 9) + 4 * Math.random(), 0.2 + 0.2 * Math.random()]);

    constructor(regions, nodes, isTroubled) {
        this.nodes = nodes;
        this.isTroubled = isTroubled;
        this.regions = Array.from({ length: regions }, (_, i) => {
            const region = i < cities.length ? cities[i] : `${cities[i % cities.length]}-${Math.floor(i / cities.length)}`;
            const level = !isTroubled ? 'ok' : ['attention', 'failed', 'silent'][i === 1 ? 0 : i === 2 ? 1 : i === 3 ? 2 : -1] ?? 'ok';
            return { region, level, upstream: i < cities.length ? 'hub' : cities[i % cities.length] };
        });
    }

    overview() {
        this.revision += Math.floor(Math.random() * 20);
        if (Math.random() < 0.2) {
            this.recent = [...this.recent.slice(1), [12 + 8 * Math.random(), this.isTroubled ? 40 : 0.2 + 0.3 * Math.random()]];
        }

        const states = { ok: 'in sync', attention: '41 s behind', failed: 'stopped', silent: 'silent for 3 min' };
        const regions = this.regions.map(({ region, level, upstream }) => ({
            faults: this.faultsOf(region),
            region, level, upstream, state: states[level], nodes: this.nodes - (level === 'attention' ? 1 : 0), silentNodes: level === 'attention' ? 1 : 0, revision: this.revision,
            lagRevisions: level === 'ok' ? 0 : level === 'silent' ? null : 512, lag: level === 'ok' ? 0.4 + Math.random() : level === 'silent' ? null : 41,
            readsPerSecond: level === 'silent' ? 0 : 900 + 700 * Math.random(), age: level === 'silent' ? 192 : 1.2,
        }));
        const level = !this.isTroubled ? 'ok' : 'failed';
        return {
            age: 0.3, level, headline: level === 'ok' ? `All ${regions.length} regions are in sync.` : `${regions.filter(region => region.level !== 'ok').length} of ${regions.length} regions need attention.`,
            hub: {
                level: this.isTroubled ? 'attention' : 'ok', age: 0.4, revision: this.revision, writesPerSecond: this.recent.at(-1)[0], leader: 'hub-0', term: 3, queuedCommands: 0,
                members: ['hub-0', 'hub-1', 'hub-2'], missing: this.isTroubled ? ['hub-1'] : [], region: 'hub',
                faults: this.faultsOf('hub'), heldRollouts: 0,
            },
            regions, isStale: false, problems: this.isTroubled ? problems.map(problem => ({ keyspace: null, caller: null, ...problem })) : [],
            recent: { seconds: 5, writes: this.recent.map(([writes]) => writes), worstLag: this.recent.map(([, lag]) => lag) },
        };
    }

    faultsOf(region) {
        return problems.filter(problem => this.isTroubled && problem.region === region);
    }

    nodesOf(name) {
        const region = this.regions.find(other => other.region === name);
        const isHub = name === 'hub';
        const nodes = Array.from({ length: isHub ? 3 : this.nodes }, (_, i) => ({
            node: `${name}-${i}`, level: region?.level === 'failed' && i === 0 ? 'failed' : 'ok', role: isHub ? 'hub' : 'replica', region: name,
            ...isHub ? { raft: { role: i === 0 ? 'leader' : 'follower', term: 3 }, members: ['hub-0', 'hub-1', 'hub-2'] } : { path: ['hub-0'] },
            revision: this.revision, lagRevisions: 0, lagSeconds: 0.4 + Math.random(), state: isHub ? i === 0 ? 'leading' : 'following'
                : region?.level === 'failed' && i === 0 ? 'stopped (Diverged): the upstream has other data at revision 1204102' : 'pulling',
            oldestRevision: 804_112, gateway: `10.1.${i}.4:30000`, cluster: this.uuid, history: '6a1f', chain: '9f3b1c7704aa5d21c0f3be5a6f10d2e88b1d7c4a90e1f2b3', fullCopies: 1,
            version: '0.1.0', uptimeSeconds: 412_000, freeBytes: 212e9, queuedCommands: 0, waitingReads: 0, readsPerSecond: 412.5, scrub: { passes: 3, secondsAgo: 5_400 },
            ...name === 'eu' ? { shards: shardsOf(i) } : {},
        }));
        return region?.level === 'silent' ? { age: 192, nodes: [], silent: nodes.map(node => node.node) }
            : isHub && this.isTroubled ? { age: 0.2, nodes: nodes.filter(node => node.node !== 'hub-1'), silent: ['hub-1'] }
            : { age: 0.2, nodes, silent: [] };
    }
}

/** The first two nodes own all shards. */
function shardsOf(node) {
    const owned = node < 2 ? [0, 1, 2, 3] : [];
    return {
        role: node < 2 ? 'owner' : 'edge', count: 4, copies: 2, owned, complete: owned, owners: ['eu-0', 'eu-1'], cacheOnly: false, moving: false, settled: true, progress: 1, problem: null,
        cacheBytes: node < 2 ? 0 : 7e8, cacheMaxBytes: 2 ** 30, values: { cache: node < 2 ? 0 : 9_120, owner: node < 2 ? 0 : 870, log: 0, upstream: 0, unavailable: 0 },
    };
}

/** How a node was over the last quarter of an hour. */
export const trend = () => ({
    seconds: 5,
    changes: Array.from({ length: 180 }, (_, i) => i === 0 ? null : 12 + 8 * Math.sin(i / 20) + 3 * Math.random()),
    reads: Array.from({ length: 180 }, (_, i) => i === 0 ? null : 1200 + 400 * Math.sin(i / 30) + 90 * Math.random()),
    lag: Array.from({ length: 180 }, () => 0.2 + 0.3 * Math.random()),
});

const problems = [
    { kind: 'ReplicationStopped', label: 'stopped', title: 'Node asia-0 has stopped replicating',
        level: 'failed', text: 'asia-0 is stopped (Diverged): the upstream has other data at revision 1204102', command: 'qs verify', region: 'asia', node: 'asia-0', help: 'troubleshooting.md#quicksilverreplicationstopped' },
    { kind: 'RegionSilent', label: 'no contact', title: 'No contact with region brazil',
        level: 'silent', text: 'Region brazil has not reported for 3 min. It may still serve reads.', command: 'qs status --gateway 10.4.0.4:30000', region: 'brazil', node: null, help: 'troubleshooting.md#quicksilverdisconnected' },
    { kind: 'MemberUnreachable', label: 'unreachable', title: 'Hub member hub-1 is unreachable',
        level: 'attention', text: 'Hub member hub-1 is not reachable. The hub needs 2 of 3 members.', command: 'qs hub repair hub-1', region: 'hub', node: 'hub-1', help: 'troubleshooting.md#quicksilverhubdegraded' },
    { kind: 'Lagging', label: 'lagging', title: 'Node us-0 lags behind',
        level: 'attention', text: 'us-0 lags: last caught up 41 s ago, 512 revisions behind its upstream.', command: 'qs lag', region: 'us', node: 'us-0', help: 'troubleshooting.md#quicksilverlaghigh' },
];
