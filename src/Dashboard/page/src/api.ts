// Requests to the dashboard's server, which is below the page's own address.
import { signal } from '@preact/signals';
import { dropDrafts, keepDrafts, leaveQuietly, mayLeave, store, stored } from './kept';

export type Level = 'unspecified' | 'ok' | 'attention' | 'silent' | 'failed';

export interface Me {
    name: string;
    /** All that a person has. None for a user with a key, who has all rights. */
    principals: string[];
    operations: string[];
    /** The only one that they have chosen to act as. */
    actsAs: string | null;
    isRenewalDue: boolean;
    mayOperate: boolean;
    mayAdminister: boolean;
    mayWrite: boolean;
    version: string;
    cluster: string | null;
    clusterName: string;

    /** The options with which their `qs` reaches this cluster. */
    connection: Record<string, string>;

    /** Whether they have a token or credentials, which gateway ports do not take. */
    usesToken: boolean;

    /** The hub first. Empty unless this is the development cluster. */
    developmentNodes: { region: string; gateway: string; http: string }[];
}

/** What is wrong with the hub, a region or one of their nodes. */
export interface Fault {
    level: Level;
    /** A name of the server's `ProblemKind`. */
    kind: string;
    node: string | null;
    label: string;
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
    faults: Fault[];
    heldRollouts: number;
    region: string;
}

export interface RegionSummary {
    region: string;
    level: Level;
    state: string;
    faults: Fault[];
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
    kind: string;
    title: string;
    /** Set if the problem is that of a rollout. */
    keyspace: string | null;
    /** Set if the problem is the end of a caller's access. */
    caller: string | null;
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
    /** True if the cluster does not answer, so that this is its last known state. */
    isStale: boolean;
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

    /** Not of hub members. */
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

    /** Of the whole region. */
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
    /** @param reasons As in docs/reference/errors.md. */
    constructor(
        readonly status: number, readonly title: string, detail: string, readonly outcome: string | null = null,
        readonly reasons: readonly string[] = [],
    ) {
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

    /** Whether the sign-in was renewed for this request already. */
    isRenewed?: boolean;
}

/** Throws `Problem` for all that is not a success. */
export async function ask(path: string, options: Ask = {}): Promise<Response> {
    const { seconds = 15, retries = 5, isRenewed = false, signal: stop, ...init } = options;
    const headers: Record<string, string> = { ...init.headers };
    const isQuery = /^api\/(keys|keyspaces|flags)\b/.test(path);
    const isData = isQuery || /^(api\/(now|back|rights|access|audit)|v1)\b/.test(path);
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

    const problem = await problemOf(response);
    const isRead = init.method === undefined || isQuery;
    if (response.status === 401 && !path.startsWith('signin')) {
        // A request that gets 401 has changed nothing, so a change can be sent again too.
        const renewal: Renewal = isRenewed ? { isValid: false, redirect: null } : await renew();
        if (renewal.isValid) {
            return ask(path, { ...options, isRenewed: true });
        }

        endSignIn(renewal, !isRead);
    }

    const again = (left: number) => ask(path, { ...options, retries: left });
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
        const told = await response.json() as { title?: string; detail?: string; summary?: string; outcome?: string; reasons?: string[] };
        const message = told.summary ?? told.detail ?? told.title ?? `The answer was ${response.status}.`;
        return new Problem(response.status, told.title ?? '', message, told.outcome ?? null, told.reasons);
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
    const found = await get<Me>('api/me');
    if (isLeaving.value) {
        return;
    }

    dropDrafts(found.name);
    signInNote.value = null;
    if (JSON.stringify(found) !== JSON.stringify(me.value)) {
        me.value = found;
    }

    if (found.isRenewalDue) {
        // If the issuer or the dashboard does not answer, the sign-in is still valid, and the next call tries again.
        void renew().then(renewal => renewal.isValid || renewal.problem !== undefined || endSignIn(renewal, false), () => undefined);
    }
}

/** Why the user sees the sign-in page again. */
export const signInNote = signal<string | null>(null);

/** True while the browser is on its way to the issuer. */
export const isLeaving = signal(false);

interface Renewal {
    isValid: boolean;

    /** Where the issuer may renew it without a question. */
    redirect: string | null;
    problem?: string;
}

/** One at a time in all tabs, and completed even if this one closes: a refresh token may be valid only once. */
export async function changeSignIn(route: 'renew' | 'as' | 'out', body: object = {}): Promise<Response> {
    const init = { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } };
    const send = () => ask(`signin/${route}`, { ...init, keepalive: true, seconds: 60 });
    return isSecureContext ? await navigator.locks.request('quicksilver-sign-in', send) : await send();
}

let renewing: Promise<Renewal> | null = null;

const renew = (): Promise<Renewal> => renewing ??= changeSignIn('renew').then(
    answer => answer.json() as Promise<Renewal>,
    (problem: Problem) => problem.status === 0 ? Promise.reject(problem) : { isValid: false, redirect: null, problem: problem.message },
).finally(() => {
    renewing = null;
});

/** Least time between two redirects, so that a sign-in that never counts makes no loop. */
const redirectPauseMs = 20_000;

/** @param isUnsaved A change was rejected. After a silent redirect, the user would believe that it was saved. */
function endSignIn({ redirect, problem }: Renewal, isUnsaved: boolean): void {
    if (me.value) {
        keepDrafts(me.value.name);
    }

    if (me.value || isUnsaved || problem !== undefined) {
        signInNote.value = `Your sign-in has ended${isUnsaved ? ', so your change was not saved' : ''}. ${problem ?? ''}`;
    }

    const isDue = Math.abs(Date.now() - (stored<number>('redirected') ?? 0)) > redirectPauseMs;
    if (redirect !== null && !isUnsaved && isDue && mayLeave() && store('redirected', Date.now())) {
        isLeaving.value = true;
        store('view', location.hash);
        leaveQuietly();
        location.assign(redirect);
    }

    me.value = null;
}
