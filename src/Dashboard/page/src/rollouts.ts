// Staged keyspaces and the readers of any keyspace: what the server says of them, and how long a change still takes.
import { get, serverTime } from './api';
import type { ChangeWords } from './changes';
import { duration } from './format';
import { may } from './keyspace';
import { useLoaded } from './load';

/** For a rollout that runs. */
export type StepOrder = 'abort' | 'approve' | 'skip' | 'accept-doubts' | 'accept-collapse';

/** For a hold. */
export type HoldOrder = 'discard' | 'resume' | 'accept-collapse';

export interface Ring {
    regions: string;
    keyspace: string;
    state: string;
    bakeSeconds: number;

    /** When it got the change, in milliseconds; null if it does not have it. */
    since: number | null;
}

export interface RequestCount {
    total: number;
    failed: number;
    clientErrors: number;
    redirects?: number;
}

/** The counts by which the gate judges one operation in one ring. */
export interface Operation {
    ring: number;
    application: string;

    /** Empty for all requests of the application together. */
    operation: string;

    /** Whether the operation is a kind of exception. Its counts are reports, and those that had the exception have failed. */
    isException: boolean;
    verdict: string;
    isWorse: boolean;

    /** Whether the change was taken back because of it. */
    isCause: boolean;
    before: RequestCount;
    withChange: RequestCount;
    elsewhere: RequestCount;

    /** The percentages of failed requests, by the seconds since the change. */
    points: { seconds: number; withChange: number | null; elsewhere: number | null }[];
}

export interface HoldCause {
    /** The last ring that had the change; 0 for none. */
    ring: number;

    /** The revision of the order, if a person has aborted the rollout. */
    abortOrder: number | null;
    readers: { application: string; failed: number; all: number; problem: string; region: string | null } | null;
}

export interface ServedRegion {
    /** Null for a user who may not see the cluster, as is the state. */
    region: string | null;
    state: string | null;

    /** From 1; 0 for the stable copy. */
    ring: number;
    serves: 'current' | 'old' | 'takenBack' | 'unknown';
}

export interface Rollout {
    name: string;

    /** Null if they are not known. The summary of a keyspace has neither this nor `written`. */
    regions: ServedRegion[] | null;

    /** The revision of the last write of writers. */
    written: number | null;
    phase: string;

    /** The state in one line, with what the bake waits for or why the keyspace is held. */
    text: string;
    reason: string | null;
    cause: HoldCause | null;
    isWaiting: boolean;
    isHeld: boolean;
    isFrozen: boolean;
    needsApproval: boolean;
    isInDoubt: boolean;

    /** The operations that do worst, the worst first. */
    operations: Operation[];

    /** Of the rollout that runs, or else of the latest one; the worst first. One that is no harm says what was not tested. */
    doubts: { text: string; isHarm: boolean; ring: number }[];
    needsDecision: boolean;
    isStrict: boolean;

    /** True if only the strictness of the plan has taken the change back. */
    hasCollapsed: boolean;

    /** The ring that a change leaves only by an approval; 0 for none. */
    approvedRing: number;

    /** In milliseconds. */
    stagedAt: number;
    servedRings: number;
    bakeSeconds: number;
    toleratePercent: number;
    isTimed: boolean;
    rings: Ring[];

    /** The last ring that has the change, from 1; 0 for none. */
    ring: number;
    step: string | null;

    /** The number by which commands name the change; null if no ring has had one. */
    change: number | null;
    orders: (StepOrder | HoldOrder)[];
    version: string;
}

/** The value is base64; null if it is too long to show. */
export interface Side {
    length: number;
    value: string | null;
}

export interface PendingKey {
    key: string;
    before: Side | null;
    after: Side | null;
    words: ChangeWords;
    hasStarted: boolean;
    by: string | null;
    at: string | null;

    /** Whether it was written after the latest rollout started. */
    isLater: boolean;

    /** Who wrote it for the latest rollout, if that is not its last writer. */
    earlierBy: string | null;
}

export interface Differences {
    differences: PendingKey[];

    /** The first keys of a held change that were written again or pushed since, as the rings had them. */
    replaced: PendingKey[];
    abortedBy: string | null;
    hasMore: boolean;
}

export interface Instance {
    region: string;
    name: string;
    principal: string;
    keyspace: string;
    revision: number;
    isCurrent: boolean;
    health: 'healthy' | 'unhealthy' | 'silent' | 'starting' | 'crashed';
    problem: string;
    age: number;
}

export interface Readers {
    counts: { keyspace: string; all: number; healthy: number; current: number }[];

    /** The first of them; those that are not healthy come first. */
    instances: Instance[];
    notAsked: string[];
    notAskedCount: number;
}

export const useReaders = (keyspace: string) =>
    useLoaded(async stop => may('SeeCluster') ? get<Readers>(`api/readers/${keyspace}`, stop) : null, [keyspace], 5);

export const regionsOfRing = ({ regions }: Ring): string =>
    regions === '-' ? 'chosen instances' : regions.split(',').map(one => one === '*' ? 'all other regions' : one).join(', ');

/**
 * The least time until a ring gets a change: a bake can start again.
 * @param ring From 1; the stable copy follows the last one.
 * @param isRunning False for a change that waits for the next rollout.
 */
export function secondsUntil(of: Rollout, ring: number, isRunning = true): number {
    const bakes = (from: number, to: number) => of.rings.slice(from, to).reduce((sum, one) => sum + one.bakeSeconds, 0);
    const { since = null, bakeSeconds = 0 } = of.rings[of.ring - 1] ?? {};
    if (since === null) {
        return bakes(0, ring - 1);
    }

    const left = Math.min(bakeSeconds, Math.max(0, bakeSeconds - (serverTime() - since) / 1000));
    return !isRunning ? left + bakes(of.ring, of.rings.length) + bakes(0, ring - 1)
        : ring <= of.ring ? 0 : left + bakes(of.ring, ring - 1);
}

/** When a ring gets a change, in words. The parameters are those of `secondsUntil`. */
export function dueOf(of: Rollout, ring: number, isRunning = true): string {
    const isApprovalAhead = of.approvedRing > 0 && (isRunning
        ? of.approvedRing >= of.ring && of.approvedRing < ring
        : of.approvedRing < ring || (of.ring > 0 && of.approvedRing >= of.ring));
    return of.isHeld ? 'after the hold' : of.isFrozen ? 'after the freeze' : isApprovalAhead ? 'after an approval'
        : of.isWaiting ? 'when the rollout goes on' : timeLeft(secondsUntil(of, ring, isRunning));
}

function timeLeft(seconds: number): string {
    const minutes = Math.round(seconds / 60);
    const rest = minutes > 120 && minutes < 24 * 60 && minutes % 60 > 0 ? ` ${minutes % 60} min` : '';
    return seconds < 10 ? 'next' : `in about ${duration(seconds < 120 ? seconds : minutes * 60)}${rest}`;
}

/** The state, with the time left while that is known. */
export function sentenceOf(of: Rollout): string {
    const left = of.phase === 'baking' && !of.isWaiting && !of.isInDoubt ? secondsUntil(of, of.rings.length + 1) : 0;
    return `${of.text[0]!.toUpperCase()}${of.text.slice(1)}.${left >= 10 ? ` The rollout ends ${dueOf(of, of.rings.length + 1)}.` : ''}`;
}
