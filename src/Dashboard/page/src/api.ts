// Requests to the dashboard's server, which is below the page's own address.
import { signal } from '@preact/signals';

export type Level = 'unspecified' | 'ok' | 'attention' | 'silent' | 'failed';

export interface Me {
    name: string;
    /** That a person may act as, the present one first. None for a user with a key, who has all rights. */
    principals: string[];
    operations: string[];
    mayOperate: boolean;
    mayAdminister: boolean;
    mayWrite: boolean;
    version: string;
    cluster: string | null;
}

export interface HubSummary {
    level: Level;
    age: number;
    revision: number;
    writesPerSecond: number;
    leader: string | null;
    term: number;
    queuedCommands: number;
    members: string[];
    missing: string[];
    region: string;
}

export interface RegionSummary {
    region: string;
    level: Level;
    state: string;
    upstream: string | null;
    /** That answer; the silent ones come on top. */
    nodes: number;
    silentNodes: number;
    revision: number;
    lagRevisions: number | null;
    lag: number | null;
    readsPerSecond: number;
    age: number;
}

export interface Trouble {
    level: Level;
    text: string;
    command: string | null;
    region: string | null;
    node: string | null;
    help: string | null;
}

export interface Overview {
    /** Null before anything was seen. */
    age: number | null;
    headline: string;
    level: Level;
    hub: HubSummary | null;
    regions: RegionSummary[];
    problems: Trouble[];
    recent: { seconds: number; writes: (number | null)[]; worstLag: (number | null)[] } | null;
}

/** As `qs status --json` has it. */
export interface NodeStatus {
    node: string;
    level: Level;
    role: string;
    region: string;
    raft?: { role: string; term: number } | null;
    revision: number;
    lagRevisions: number | null;
    lagSeconds: number | null;
    state: string;
    path?: string[] | null;
    oldestRevision: number;
    gateway: string;
    cluster: string;
    chain: string;
    fullCopies: number;
    version: string;
    uptimeSeconds: number;
    freeBytes: number | null;
    keyspaces?: string[] | null;
    queuedCommands: number;
    waitingReads: number;
    readsPerSecond: number;
    snapshot?: { source: string; receivedBytes: number; expectedBytes: number } | null;
    scrub?: { passes: number; secondsAgo?: number; damage?: string } | null;
    members?: string[] | null;

    /** Not of hub members and older nodes. */
    replication?: { source: string | null; candidates: string[]; pause: Override | null; pin: Override | null };

    /** Only in a sharded region. */
    shards?: Shards;
}

/** The part that a node has in the shards of its region. */
export interface Shards {
    role: 'owner' | 'edge' | 'full';
    count: number;
    copies: number;
    owned: number[];
    complete: number[];

    /** Of the whole region; empty from older nodes. */
    owners: string[];
    cacheOnly: boolean;
    moving: boolean;
    settled: boolean;
    progress: number;
    problem: string | null;
    cacheBytes: number;
    cacheMaxBytes: number;

    /** Values that it does not keep, by where reads got them since it started. */
    values: Record<'cache' | 'owner' | 'log' | 'upstream' | 'unavailable', number>;
}

/** A pause, or a pin to a source. */
export interface Override {
    by: string;
    until: string;
    source?: string;
}

export interface Nodes {
    age: number;
    nodes: NodeStatus[];
    silent: string[];
}

/** Who is signed in; null for nobody, undefined until it is known. */
export const me = signal<Me | null | undefined>(undefined);

/** An answer that is an error, or none at all (status 0). */
export class Problem extends Error {
    constructor(readonly status: number, readonly title: string, detail: string, readonly outcome: string | null = null) {
        super(detail);
    }
}

export const noAnswer = () => new Problem(0, 'NoAnswer', 'The dashboard does not answer.');

/** Includes what this page has written and read, at any node. */
let session: string | null = null;

/** By how much the clock of the server is ahead, in milliseconds. */
let ahead = 0;

export const serverTime = (): number => Date.now() + ahead;

/** Ends after a time, or with `stop`. */
export const pause = (seconds: number, stop?: AbortSignal) => new Promise<void>(resolve => {
    const done = () => {
        clearTimeout(timer);
        stop?.removeEventListener('abort', done);
        resolve();
    };
    const timer = setTimeout(done, seconds * 1000);
    stop?.addEventListener('abort', done);
});

export interface Ask extends RequestInit {
    headers?: Record<string, string>;

    /** Until the answer begins. */
    seconds?: number;

    /** How often a read is repeated when the answer is 429. A view starts several at once, which may exceed a person's limit. */
    retries?: number;
}

/** Throws `Problem` for all that is not a success. */
export async function ask(path: string, { seconds = 15, retries = 5, signal: stop, ...init }: Ask = {}): Promise<Response> {
    const headers: Record<string, string> = { ...init.headers };
    const isQuery = /^api\/(keys|keyspaces|flags)\b/.test(path);
    const isData = isQuery || path.startsWith('api/now/') || path.startsWith('v1');
    if (isData && session !== null) {
        headers['Quicksilver-Session'] = session;
    }

    if (init.method !== undefined) {
        headers['X-Quicksilver-Dashboard'] = '1';
    }

    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), seconds * 1000);
    let response: Response;
    try {
        response = await fetch(path, { cache: 'no-store', ...init, headers, signal: stop ? AbortSignal.any([stop, late.signal]) : late.signal });
    } catch (error) {
        throw stop?.aborted ? error : noAnswer();
    } finally {
        clearTimeout(timer);
    }

    const date = Date.parse(response.headers.get('Date') ?? '');
    ahead = Number.isNaN(date) ? ahead : date - Date.now();
    if (isData) {
        session = response.headers.get('Quicksilver-Session') ?? session;
    }

    if (response.ok) {
        return response;
    }

    if (response.status === 401 && path !== 'signin') {
        me.value = null;
    }

    const problem = await problemOf(response);
    const isRead = init.method === undefined || isQuery;
    const again = (left: number) => ask(path, { seconds, retries: left, ...stop ? { signal: stop } : {}, ...init });
    if (isForeign(problem) && headers['Quicksilver-Session'] !== undefined) {
        session = session === headers['Quicksilver-Session'] ? null : session;
        if (isRead) {
            return again(retries);
        }
    }

    if (response.status === 429 && isRead && retries > 0) {
        // At random, so that reads which were refused together do not return together.
        await pause((Number(response.headers.get('Retry-After')) || 1) + Math.random(), stop ?? undefined);
        return again(retries - 1);
    }

    throw problem;
}

/** A session or cursor of before the cluster was restored or created again. */
export const isForeign = (problem: Problem): boolean => problem.title === 'ForeignPosition';

async function problemOf(response: Response): Promise<Problem> {
    try {
        const told = await response.json() as { title?: string; detail?: string; outcome?: string };
        return new Problem(response.status, told.title ?? '', told.detail ?? told.title ?? `The answer was ${response.status}.`, told.outcome ?? null);
    } catch {
        return new Problem(response.status, '', `The answer was ${response.status} ${response.statusText}.`);
    }
}

/** Reads JSON, within half a minute. */
export async function get<T>(path: string, stop?: AbortSignal, init: Ask = {}): Promise<T> {
    const late = AbortSignal.timeout(30_000);
    try {
        return await (await ask(path, { ...init, signal: stop ? AbortSignal.any([stop, late]) : late })).json() as T;
    } catch (error) {
        throw stop?.aborted || error instanceof Problem ? error : noAnswer();
    }
}

/** As `get`, for a route that takes its question as JSON. */
export const query = <T>(path: string, body: unknown, stop?: AbortSignal): Promise<T> =>
    get(path, stop, { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } });

/** Sends JSON. */
export const post = (path: string, body: unknown): Promise<Response> =>
    ask(path, { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' }, seconds: 60 });

export async function whoAmI(): Promise<void> {
    me.value = await get<Me>('api/me');
}
