// The entries of the audit: which keyspace each belongs to, and its words.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { get, pause, Problem, query } from './api';
import { base64Of, field, idOf, type KeyId } from './bytes';
import type { ChangeWords } from './changes';
import { viewer } from './flags/routes';
import type { Rollout } from './rollouts';

/** That are shown of one revision. */
export const maxChanges = 3;

/** Of one request. */
const maxAsked = 100;

/** How long rows wait for their words. Finding earlier values in a long log can take longer. */
const patienceSeconds = 2;

export type Change = Record<string, unknown> & { keyspace?: string };

export interface Made {
    revision: number;
    committedAt: string;
    principal?: string;
    keyspace?: string;
    changes: Change[];
    changeCount: number;

    /** An older node does not count them. */
    putCount?: number | null | undefined;
    deleteCount?: number | null | undefined;

    /** The ID that the batches of an import share. */
    batch?: string;
    overriddenGuards?: string | undefined;
}

/** The times are in ISO 8601. Of the writer and the key, any part of the name will do. */
export type Filter = Record<'keyspace' | 'by' | 'key' | 'from' | 'until', string>;

export interface Part {
    revisions: Made[];
    before: number | null;
    retainedFrom: number | null;
}

/** A transaction, or the batches of an import. The counts and guards are those of all its revisions, and the rest is of the newest one. */
export interface AuditRow extends Made {
    revisions: number[];

    /** Whether the hub made the change, for a rollout. */
    isStep: boolean;
    mayUndo: boolean;
}

function search<T>(parameters: Record<string, string | number | boolean>, stop?: AbortSignal): Promise<T> {
    const given = Object.entries(parameters).filter(([, value]) => value !== '');
    return get(`api/audit?${given.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&')}`, stop);
}

/** @param changes How many keys of one revision are named. */
export function readAudit(
    filter: Partial<Filter & { batch: string }>, before: number | null, limit: number, changes: number, stop?: AbortSignal,
): Promise<Part> {
    return search({ ...filter, before: before ?? '', limit, changes }, stop);
}

type Counts = Pick<Made, 'revision' | 'changeCount' | 'putCount' | 'deleteCount'> & { overriddenGuards: string | null };
type Group = Pick<AuditRow, 'isStep' | 'mayUndo'> & { parts: Counts[] };

export interface Rows {
    rows: AuditRow[];
    before: number | null;
    retainedFrom: number | null;
}

/** Adds the rows of one answer, which searches a bounded part of the log. It may have more batches of a known row, or repeat some. */
export async function readMoreRows(filter: Filter, steps: boolean, known: Rows | null, limit: number, stop: AbortSignal): Promise<Rows> {
    const { revisions, groups, before, retainedFrom } = await search<Part & { groups: Group[] }>(
        { ...filter, before: known?.before ?? '', limit, rows: true, steps }, stop);
    const rows = [...known?.rows ?? []];
    revisions.forEach((made, i) => {
        const { parts, isStep, mayUndo } = groups[i]!;
        let row = rows.find(one => made.batch !== undefined
            && one.batch === made.batch && one.keyspace === made.keyspace && one.principal === made.principal);
        if (row === undefined) {
            row = { ...made, isStep, mayUndo, revisions: [], changeCount: 0, putCount: 0, deleteCount: 0 };
            rows.push(row);
        }

        row.mayUndo ||= mayUndo;
        addParts(row, parts);
    });
    return { rows, before, retainedFrom };
}

/** The row keeps its identity, by which its words are remembered. */
function addParts(row: AuditRow, parts: Counts[]): void {
    const known = new Set(row.revisions);
    for (const part of parts.filter(one => !known.has(one.revision))) {
        const guards = new Set([row.overriddenGuards, part.overriddenGuards].flatMap(names => names?.split(' ') ?? []));
        row.revisions.push(part.revision);
        row.changeCount += part.changeCount;
        row.putCount = sum(row.putCount, part.putCount);
        row.deleteCount = sum(row.deleteCount, part.deleteCount);
        row.overriddenGuards = guards.size === 0 ? undefined : [...guards].join(' ');
    }
}

const sum = (one?: number | null, other?: number | null): number | null => one == null || other == null ? null : one + other;

const kinds = [['put', 'set'], ['delete', 'deleted'], ['deletePrefix', 'deleted all of']] as const;

/** Null for a change of the keyspace itself. */
export function keyOf(change: Change): { id: KeyId; verb: string; isPrefix: boolean } | null {
    const kind = kinds.find(([name]) => field(change, name) !== null);
    return kind === undefined ? null : { id: idOf(field(change, kind[0])!), verb: kind[1], isPrefix: kind[0] === 'deletePrefix' };
}

export interface Origin {
    /** For a copy, its staged keyspace. */
    name: string | undefined;
    note?: string;
    isCopy?: boolean;

    /** Whether it is a state or an order. */
    isOfRollout?: boolean;
}

export function originOf(made: AuditRow, staged: Rollout[]): Origin {
    const keys = made.changes.map(keyOf).filter(key => key !== null);
    if (made.keyspace === 'quicksilver.rollouts' && keys.length > 0) {
        return { name: keys[0]!.id.split('/')[0], isOfRollout: true };
    }

    const [, name, copy, ring] = /^(.*?)(?:\.(next|ring(\d)))?$/.exec(made.keyspace ?? '')!;
    const rollout = staged.find(one => one.name === name);
    if (rollout === undefined || Date.parse(made.committedAt) < rollout.stagedAt || Number(ring) > rollout.rings.length) {
        return { name: made.keyspace };
    }

    const note = copy === 'next' ? 'saved for a rollout' : ring === undefined ? 'stable copy' : `ring ${ring}`;
    return { name, note, isCopy: made.isStep };
}

/** Asks once for each change. The words are null until they come, and for a key that the user may not read. */
export function useWords(all: Made[]) {
    const asked = useRef(new WeakSet<Made>());
    const settled = useRef(new WeakSet<Made>());
    const known = useRef(new WeakMap<Change, ChangeWords | null>());
    const [, setTurn] = useState(0);

    // Further rows do not cancel the requests for earlier ones, which would then wait for the last row.
    const owner = useMemo(() => new AbortController(), [all[0]]);
    useEffect(() => () => owner.abort(), [owner]);
    useEffect(() => {
        const added = all.filter(made => !asked.current.has(made));
        added.forEach(made => asked.current.add(made));
        const missing = added.flatMap(made => made.changes.slice(0, maxChanges).map(change => ({ made, change, key: keyOf(change) })))
            .filter(({ made, key }) => made.keyspace !== undefined && key?.isPrefix === false);
        const load = async () => {
            for (const [keyspace, left] of Map.groupBy(missing, one => one.made.keyspace)) {
                while (left.length > 0) {
                    const part = left.splice(0, maxAsked);
                    const changes = part.map(({ made, key }) =>
                        ({ key: base64Of(key!.id), revision: made.revision, at: made.committedAt }));
                    const { words } = await query<{ words: (ChangeWords | null)[] }>(
                        `api/keys/${keyspace}/changes`, { changes, zone: viewer() }, owner.signal);
                    part.forEach(({ change }, i) => known.current.set(change, words[i] ?? null));
                    setTurn(turn => turn + 1);
                }
            }
        };
        const settle = () => {
            if (!owner.signal.aborted) {
                added.forEach(made => settled.current.add(made));
                setTurn(turn => turn + 1);
            }
        };
        void pause(patienceSeconds, owner.signal).then(settle);
        load().finally(settle).catch((error: unknown) => {
            // The audit still names the keys.
            if (!owner.signal.aborted && !(error instanceof Problem)) {
                throw error;
            }
        });
    }, [owner, all.length]);
    return {
        wordsOf: (made: Made) => made.changes.map(change => known.current.get(change) ?? null),
        isAwaited: (made: Made) => !settled.current.has(made),
    };
}
