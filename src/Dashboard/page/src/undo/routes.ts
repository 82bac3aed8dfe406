// The requests of an undo. All keys are base64.
import { ask, noAnswer, query } from '../api';
import type { ChangeWords } from '../changes';
import { viewer } from '../flags/routes';

/** The server reads the change log before it answers, which takes a while after a large import. */
const planSeconds = 300;

export interface UndoTarget {
    keyspace: string;

    /** Any revision of the change. */
    revision: number;
}

export interface Step {
    key: string;

    /** The revision whose value comes back; null if the key is deleted. */
    version: number | null;
}

export interface Preview {
    name: string;
    isStaged: boolean;
    isHeld: boolean;

    /** False if the user's rights may hide a kill switch from `contested`. */
    seesPushes: boolean;
    by: string | null;
    digest: string;

    /** False if the user may edit only some prefixes. */
    hasAllKeys: boolean;
    change: { first: number; last: number; from: string; writes: number };

    /** True if the hub cannot undo so many keys at one revision. */
    isInBatches: boolean;
    steps: Step[];

    /** About flags whose segments the undo changes, deletes or lacks. */
    warnings: string[];

    /** The keys that another write has changed too. */
    contested: { key: string; by: string | null }[];

    /** The keys of a staged keyspace whose earlier state is not known to have passed all rings. */
    unserved: string[];
    lost: string[];
    lostPrefixes: string[];
}

export interface Progress {
    state: 'running' | 'done' | 'stopped' | 'unknown';
    keys: number;
    problem?: string | null;
}

const send = (step: string, { keyspace, ...target }: UndoTarget, more: object, signal: AbortSignal | null) =>
    ask(`api/undo/${keyspace}/${step}`, {
        method: 'POST', body: JSON.stringify({ ...target, ...more }), headers: { 'Content-Type': 'application/json' },
        seconds: planSeconds, signal,
    });

export async function readPreview(target: UndoTarget, overwrites: boolean, stop: AbortSignal): Promise<Preview> {
    const response = await send('preview', target, { overwrites }, stop);
    return response.json().catch(() => Promise.reject(noAnswer()));
}

export const readValues = (keyspace: string, keys: Step[], stop: AbortSignal) =>
    query<{ values: { words: ChangeWords; isFromGit: boolean }[] }>(`api/undo/${keyspace}/values`, { keys, zone: viewer() }, stop);

/** Returns after the first transaction. */
export const startUndo = (target: UndoTarget, options: { overwrites: boolean; digest: string; overridesGuard: boolean; acceptsUnserved: boolean }) =>
    send('run', target, options, null);

/** Reports each line of the answer. If the answer ends before its last line, the outcome is unknown. */
export async function followUndo(response: Response, report: (progress: Progress) => void): Promise<void> {
    let last: Progress = { state: 'running', keys: 0 };
    let rest = '';
    const write = (text: string) => {
        const lines = (rest + text).split('\n');
        rest = lines.pop()!;
        if (lines.length > 0) {
            last = JSON.parse(lines.at(-1)!) as Progress;
            report(last);
        }
    };
    await Promise.allSettled([response.body!.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({ write }))]);
    if (last.state === 'running') {
        report({ state: 'unknown', keys: last.keys });
    }
}
