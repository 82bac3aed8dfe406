// A rollout that bakes, with a reader that fails, and a rollout that is held.
const name = 'flags';

const rollout = {
    name, phase: 'baking', text: 'ring 1 of 2 has the change, and bakes', isWaiting: false, bakeSeconds: 600, toleratePercent: 5,
    isFrozen: false, needsApproval: false, approvedRing: 0, doubts: [], needsDecision: false, isStrict: true, hasCollapsed: false,
    isTimed: false, ring: 1, step: '1/1', orders: ['abort', 'skip'], version: '1', operations: [], reason: null, cause: null,
    change: 1, written: 1, regions: [],
    rings: [
        { regions: 'canary', keyspace: `${name}.ring1`, state: 'baking', since: Date.now() - 240_000, bakeSeconds: 600 },
        { regions: '*', keyspace: `${name}.ring2`, state: 'stable', since: null, bakeSeconds: 600 },
    ],
};

const requests = (failed, total) => ({ failed, total, clientErrors: 0, redirects: 0 });

const held = {
    ...rollout, name: 'site-settings', phase: 'held', text: 'held, because requests failed', isHeld: true, ring: 0, cause: { ring: 1 },
    orders: ['discard', 'resume'],
    rings: ['canary', 'eu-*', '*'].map((regions, i) =>
        ({ regions, keyspace: `site-settings.ring${i + 1}`, state: 'stable', since: null, bakeSeconds: 600 })),
    operations: [{
        ring: 1, application: 'Portal', operation: 'GET /Checkout', verdict: 'broken', isWorse: true, isCause: true,
        before: requests(0, 87), withChange: requests(14, 14), elsewhere: requests(0, 20),
        points: [20, 40].map(seconds => ({ seconds, withChange: 100, elsewhere: 0 })),
    }],
};

const side = text => ({ length: text.length, value: btoa(text) });
const words = { verb: 'changed', parts: [{ name: '', before: 'https://pay.example', after: 'pay2.example' }], more: 0 };
const change = {
    key: btoa('Pay/Url'), kind: 'changed', before: side('https://pay.example'), after: side('pay2.example'), words, hasStarted: true,
    by: 'developers/ada', earlierBy: null, at: new Date().toISOString(),
};

/** The answer to all routes below /api/rollouts. */
export const rollouts = keyspace =>
    ({ ...keyspace === held.name ? held : rollout, rollouts: [rollout, held], differences: [change], replaced: [], keys: [change], listed: '' });

/** Each revision is a row of its own. */
export const auditRows = (part, mayUndo) =>
    ({ before: null, ...part, groups: part.revisions.map(one => ({ parts: [one], isStep: false, mayUndo })) });

/** The answer to the preview of an undo, and to its values. */
export function undoPreview(keyspace, { revision }) {
    return {
        name: keyspace, by: change.by, digest: '1', hasAllKeys: true,
        change: { first: revision, last: revision, from: change.at, writes: 1 },
        steps: [{ key: change.key, version: 1 }], contested: [], lost: [], lostPrefixes: [], words: [words],
    };
}

export function readers(keyspace) {
    const read = [name, held.name].includes(keyspace) ? `${keyspace}.ring1` : keyspace;
    const instances = Array.from({ length: 30 }, (_, i) => ({
        region: 'canary', name: `shop-${i}`, principal: 'shop', keyspace: read, revision: 4711, isCurrent: true, age: i / 3,
        health: i === 0 ? 'unhealthy' : 'healthy', problem: i === 0 ? 'Failing health checks: price.' : '',
    }));
    return { counts: [{ keyspace: read, all: 30, healthy: 29, current: 30 }], instances, notAsked: [], notAskedCount: 0 };
}
