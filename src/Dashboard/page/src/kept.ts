// What a tab keeps while its user signs in again, which leaves the page: the view, and all drafts.
import { useLayoutEffect, useState } from 'preact/hooks';
import { fromBase64, toBase64 } from './bytes';

/** Null removes it. False if storage is full, or turned off in this browser. */
export function store(name: string, value: unknown): boolean {
    try {
        if (value === null) {
            sessionStorage.removeItem(name);
        } else {
            sessionStorage.setItem(name, JSON.stringify(value, (_, one) => one instanceof Uint8Array ? { $bytes: toBase64(one) } : one));
        }

        return true;
    } catch {
        return false;
    }
}

export function stored<T>(name: string): T | null {
    try {
        const text = sessionStorage.getItem(name) ?? 'null';
        return JSON.parse(text, (_, one) => typeof one?.$bytes === 'string' ? fromBase64(one.$bytes) : one);
    } catch {
        return null;
    }
}

/** The drafts on the screen. */
const open = new Map<string, unknown>();

/** Those that wait for their editor. */
let kept = stored<{ user: string; drafts: Record<string, unknown> }>('drafts');

export const hasDrafts = (): boolean => Object.keys(kept?.drafts ?? {}).length > 0;

/** False if leaving the page would lose a draft. */
export const mayLeave = (): boolean => store('drafts', hasDrafts() ? kept : null) || !hasDrafts();

export function keepDrafts(user: string): void {
    kept = { user, drafts: { ...kept?.drafts, ...Object.fromEntries(open) } };
    mayLeave();
}

/** The next user of this tab must not see them. */
export function dropDrafts(unlessOf: string | null): void {
    if (kept !== null && kept.user !== unlessOf) {
        kept = null;
        store('drafts', null);
    }
}

/** As `useState`, for input that must outlast a sign-in. */
export function useKept<T>(name: string, initial: T) {
    const state = useState<T>(() => (kept?.drafts[name] as T | undefined) ?? initial);
    useLayoutEffect(() => {
        if (kept !== null && name in kept.drafts) {
            delete kept.drafts[name];
            mayLeave();
        }
    }, [name]);
    useLayoutEffect(() => {
        if (state[0] === initial) {
            return undefined;
        }

        open.set(name, state[0]);
        return () => void open.delete(name);
    }, [name, state[0]]);
    return state;
}
