// The drafts of a tab. None is lost without a question, and they outlast a new sign-in, which leaves the page.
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

/** The drafts of this view, also those of a row that a filter hides. */
const open = new Map<string, unknown>();

/** Those of them that have something to save, with what a question calls them. */
const unsaved = new Map<string, string>();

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
        forgetOpen();
    }
}

function forgetOpen(): void {
    open.clear();
    unsaved.clear();
}

// A dialog needs no code of its own to be asked about. A search, or a word that confirms, is not work.
addEventListener('input', ({ target }) => {
    if (target instanceof Element && target.matches('textarea, input:not([type=search], [type=checkbox], .word)')) {
        target.closest('dialog')?.setAttribute('data-typed', '');
    }
}, { capture: true });

const atStake = (): string[] => [...unsaved.values(), ...document.querySelector('dialog[open][data-typed]') ? ['this dialog'] : []];

const mayDiscard = (what: string[]) => what.length === 0 || confirm(`Your changes to ${what.join(', ')} are not saved. Discard them?`);

/** Asks before the user leaves a view with drafts. If they agree, the drafts are gone. */
export function mayLeaveView(): boolean {
    const mayGo = mayDiscard(atStake());
    if (mayGo) {
        forgetOpen();
    }

    return mayGo;
}

/** Asks before something else takes the place of a draft. */
export const mayReplace = (name: string): boolean => !unsaved.has(name) || mayDiscard([unsaved.get(name)!]);

let isQuiet = false;

/** The page is about to load again with the drafts that `keepDrafts` has stored, so there is nothing to ask. */
export function leaveQuietly(): void {
    isQuiet = mayLeave();
}

addEventListener('beforeunload', event => {
    if (!isQuiet && atStake().length > 0) {
        event.preventDefault();
    }

    isQuiet = false;
});

/**
 * Says whether the draft of that name has something to save. It then stays if its form disappears, until the user leaves the view.
 * @param what Its name in a question; null if there is nothing to save.
 */
export function useUnsaved(name: string, what: string | null): void {
    useLayoutEffect(() => void (what === null ? unsaved.delete(name) : unsaved.set(name, what)));
}

/** As `useState`, for input that must outlast a sign-in. */
export function useKept<T>(name: string, initial: T) {
    const state = useState<T>(() => (open.get(name) ?? kept?.drafts[name] ?? initial) as T);
    useLayoutEffect(() => {
        if (kept !== null && name in kept.drafts) {
            delete kept.drafts[name];
            mayLeave();
        }
    }, [name]);
    useLayoutEffect(() => void (state[0] === initial ? open.delete(name) : open.set(name, state[0])));
    useLayoutEffect(() => () => void (unsaved.has(name) || open.delete(name)), [name]);
    return state;
}
