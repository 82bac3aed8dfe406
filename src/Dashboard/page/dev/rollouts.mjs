// One staged keyspace whose first ring has a change, and a reader that fails with it.
const name = 'flags';

const rollout = {
    name, phase: 'baking', text: 'ring 1 of 2 has the change, and bakes', isWaiting: false, bakeSeconds: 600, toleratePercent: 5,
    isFrozen: false, needsApproval: false, approvedRing: 0, doubts: [], needsDecision: false, isStrict: true, hasCollapsed: false,
    isTimed: false, ring: 1, step: '1/1', orders: ['abort', 'next'], version: '1',
    rings: [
        { regions: 'canary', keyspace: `${name}.ring1`, state: 'baking', since: Date.now(), bakeSeconds: 600 },
        { regions: '*', keyspace: `${name}.ring2`, state: 'stable', since: null, bakeSeconds: 600 },
    ],
};

export const rollouts = () => ({ rollouts: [rollout] });

export function readers(keyspace) {
    const read = keyspace === name ? `${name}.ring1` : keyspace;
    const instances = Array.from({ length: 30 }, (_, i) => ({
        region: 'canary', name: `shop-${i}`, principal: 'shop', keyspace: read, revision: 4711, isCurrent: true, age: i / 3,
        health: i === 0 ? 'unhealthy' : 'healthy', problem: i === 0 ? 'Failing health checks: price.' : '',
    }));
    return { counts: [{ keyspace: read, all: 30, healthy: 29, current: 30 }], instances, notAsked: [], notAskedCount: 0 };
}
