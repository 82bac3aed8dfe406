// Staged keyspaces and the readers of any keyspace: what the server says of them, and the notice on the pages of their keys.
import { get } from './api';
import { useLoaded } from './load';
import { to } from './router';

export type Order = 'abort' | 'resume' | 'next';

export interface Ring {
    regions: string;
    keyspace: string;
    state: string;

    /** When it got the change, in milliseconds; null if it does not have it. */
    since: number | null;
}

export interface Rollout {
    name: string;
    phase: string;

    /** The state in one line, with what the bake waits for or why the keyspace is held. */
    text: string;
    isWaiting: boolean;
    bakeSeconds: number;
    toleratePercent: number;
    isTimed: boolean;
    rings: Ring[];

    /** The last ring that has the change, from 1; 0 for none. */
    ring: number;
    step: string | null;
    orders: Order[];
    version: string;
}

/** The value is base64; null if it is too long to show. */
export interface Side {
    length: number;
    value: string | null;
}

export interface Differences {
    differences: { key: string; before: Side | null; after: Side | null }[];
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

export const nextOf = (staged: string): string => `${staged}.next`;

export const useReaders = (keyspace: string) => useLoaded(stop => get<Readers>(`api/readers/${keyspace}`, stop), [keyspace], 5);

/** The staged keyspace that a keyspace is, or is a copy of. Null if there is none, or while that is not known. */
export const useStaged = (keyspace: string): string | null =>
    useLoaded(stop => get<{ staged: string | null }>(`api/rollouts/${keyspace}/staging`, stop), [keyspace]).value?.staged ?? null;

/** @param same The address of this view in another keyspace. */
export function StagedNotice({ keyspace, staged, same }: { keyspace: string; staged: string | null; same: (keyspace: string) => string }) {
    if (staged === null) {
        return null;
    }

    const next = nextOf(staged);
    return (
        <div class={keyspace === next ? 'notice staged' : 'notice attention'}>
            <p>
                {keyspace === next
                    ? <>Changes here reach the readers of {staged} one ring after another.</>
                    : <>Keyspace {staged} is staged: changes go to <a href={same(next)}>{next}</a>.</>}
                {' '}<a href={to.rollout(staged)}>See its rollout</a>
            </p>
        </div>
    );
}
