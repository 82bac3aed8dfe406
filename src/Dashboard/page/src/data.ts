// Keyspaces and keys, by the public API below `v1`.
import { ask, get, post, Problem, query, serverTime } from './api';
import { after, base64Of, bytesOf, field, fitsPath, fromBase64, idOf, idOfBase64, isEqual, type KeyId, toBase64, toText } from './bytes';
import { now } from './state';

/** What a key has at one revision. */
export interface Entry {
    value: Uint8Array;

    /** Bytes of a large value, which is not part of answers: `value` is empty then. Null for others. */
    large: number | null;
    revision: number;
    metadata: Uint8Array | null;
    expiresAt: string | null;
}

/** By the server's clock. It reads the page's clock too, so that a view that asks is rendered again when the time has come. */
export const hasPassed = (time: string | number): boolean => now.value > 0 && new Date(time).getTime() <= serverTime();

export interface KeyRow {
    id: KeyId;
    revision: number;
    expiresAt: string | null;
}

/** A name in an open folder: a key, or a folder with all keys that begin with it. */
export type Row = { folder: KeyId } | KeyRow;

type Json = Record<string, unknown>;

export function entryOf(json: Json): Entry {
    return { value: field(json, 'value') ?? new Uint8Array(), large: (json.length as number | undefined) ?? null, revision: json.revision as number, metadata: field(json, 'metadata'), expiresAt: (json.expiresAt as string | undefined) ?? null };
}

/** Null for a key that does not exist. */
export async function read(keyspace: string, key: KeyId, stop?: AbortSignal): Promise<Entry | null> {
    const { entries } = await get<{ entries: Json[] }>(`v1/${keyspace}?key=${key}`, stop);
    return entries[0] === undefined ? null : entryOf(entries[0]);
}

const scanRows = 200;

/** Each takes one request, since a folder with many keys is skipped by a seek. */
const maxRequests = 30;

/** Where a list goes on. */
export interface Place {
    start?: KeyId;
    cursor?: string;
}

export interface Listing {
    rows: Row[];
    next: Place | null;
}

/**
 * The next names behind a prefix, in key order.
 * @param separator What ends the name of a folder; empty for keys only.
 * @param from End of the part before, null for the beginning.
 */
export async function list(keyspace: string, prefix: KeyId, separator: string, from: Place | null, wanted: number, stop: AbortSignal): Promise<Listing> {
    const open = bytesOf(prefix).length;
    const rows: Row[] = [];
    let next: Place | null = from ?? {};
    for (let request = 0; next !== null && rows.length < wanted && request < maxRequests; request++) {
        const place: Place = next;
        const more = [place.start === undefined ? '' : `&start=${place.start}`, place.cursor === undefined ? '' : `&cursor=${place.cursor}`].join('');
        const page: { entries: Json[]; cursor?: string } = await get(`v1/${keyspace}?keysOnly&limit=${scanRows}&prefix=${prefix}${more}`, stop);
        let last: Uint8Array | null = null;
        for (const json of page.entries) {
            const key = field(json, 'key')!;
            last = folderOf(key, open, separator);
            const previous = rows.at(-1);
            if (last === null) {
                rows.push({ id: idOf(key), revision: json.revision as number, expiresAt: (json.expiresAt as string | undefined) ?? null });
            } else if (previous === undefined || !('folder' in previous) || !isEqual(bytesOf(previous.folder), last)) {
                rows.push({ folder: idOf(last) });
            }
        }

        const end = last === null ? null : after(last);
        next = page.cursor === undefined ? null : end === null ? { ...place.start === undefined ? {} : { start: place.start }, cursor: page.cursor } : { start: idOf(end) };
    }

    return { rows, next };
}

/** The next keys behind a prefix whose names contain a text, in any case. One search scans a bounded number of keys. */
export async function search(
    keyspace: string, prefix: KeyId, within: KeyId[], find: string, from: Place | null, limit: number,
    stop: AbortSignal): Promise<Listing> {
    const found = await query<{ keys: { key: string; revision: number; expiresAt: string | null }[]; next: string | null }>(
        `api/keys/${keyspace}/find`,
        { prefix: base64Of(prefix), within: within.map(base64Of), find, start: base64Of(from?.start ?? ''), limit }, stop);
    return {
        rows: found.keys.map(({ key, revision, expiresAt }) => ({ id: idOfBase64(key), revision, expiresAt })),
        next: found.next === null ? null : { start: idOfBase64(found.next) },
    };
}

/** The key up to the first separator behind the open folder; null for a key that is in it. */
function folderOf(key: Uint8Array, open: number, separator: string): Uint8Array | null {
    const end = separator === '' ? -1 : key.indexOf(separator.charCodeAt(0), open);
    return end < 0 ? null : key.subarray(0, end + 1);
}

/** A change that is tried again must be the same to the last bit, and then takes effect only once. */
export interface Attempt {
    operation: string;

    /** Seconds that the key has left; null for one that stays. */
    ttl: number | null;

    /** Whether it is made although a guard of the keyspace refuses it. */
    overridesGuard?: boolean;

    /** Whether it was sent before without a certain outcome. */
    mayHaveHappened?: boolean;
}

/** @param base What was read; null for no key. */
export function newAttempt(base: Entry | null): Attempt {
    const random = crypto.getRandomValues(new Uint8Array(16));
    const expiresAt = base?.expiresAt ?? null;
    return {
        operation: serverTime().toString(16).padStart(16, '0') + Array.from(random, byte => byte.toString(16).padStart(2, '0')).join(''),
        ttl: expiresAt === null ? null : Math.max(0.001, (Date.parse(expiresAt) - serverTime()) / 1000),
    };
}

/**
 * Sets a key, or deletes it with a null value, if it is still at the revision that was read.
 * @param base What was read; null for no key. Its metadata and the time when it expires stay.
 * @returns The new revision. Throws `Problem` with status 412 where somebody was faster.
 */
export const write = (keyspace: string, key: KeyId, value: Uint8Array | null, base: Entry | null, attempt: Attempt): Promise<number> =>
    attempted(attempt, send(keyspace, key, value, base, attempt));

/**
 * Writes an earlier version again, with its metadata and its expiry. Throws as `write`.
 * @param earlier Without an expiry if the user wants it so.
 * @param value What the user has made of its value; null for the value as it was.
 * @returns The key as it is now.
 */
export async function putBack(
    keyspace: string, key: KeyId, earlier: Entry, value: Uint8Array | null, base: Entry | null, attempt: Attempt): Promise<Entry> {
    const answer = await attempted(attempt, post(`api/back/${keyspace}/put`, {
        key: base64Of(key), version: earlier.revision, seen: base?.revision ?? 0, value: value && toBase64(value),
        dropsExpiry: earlier.expiresAt === null, overridesGuard: attempt.overridesGuard === true,
    }));
    const { revision, metadataBase64 } = await answer.json() as { revision: number; metadataBase64: string | null };
    return { ...earlier, value: value ?? earlier.value, revision, metadata: metadataBase64 === null ? null : fromBase64(metadataBase64) };
}

async function attempted<T>(attempt: Attempt, sent: Promise<T>): Promise<T> {
    try {
        return await sent;
    } catch (error) {
        // A node cannot know whether an operation id was sent before, so it calls a refusal uncertain. The page knows.
        if (error instanceof Problem && error.status >= 400 && error.status < 500 && !attempt.mayHaveHappened) {
            throw new Problem(error.status, error.title, error.message, 'NotCommitted', error.reasons);
        }

        attempt.mayHaveHappened = true;
        throw error;
    }
}

async function send(keyspace: string, key: KeyId, value: Uint8Array | null, base: Entry | null, { operation, ttl, overridesGuard }: Attempt): Promise<number> {
    const parameters = [value !== null && ttl !== null && fitsPath(key) ? `ttl=${ttl.toFixed(3)}` : '', overridesGuard ? 'overrideGuard' : ''].filter(one => one !== '').join('&');
    const condition: Record<string, string> = base === null ? { 'If-None-Match': '*' } : { 'If-Match': `"${base.revision}"` };
    let response: Response;
    if (fitsPath(key)) {
        response = await ask(`v1/${keyspace}/${key}?${parameters}`, {
            method: value === null ? 'DELETE' : 'PUT',
            body: value === null ? null : value.slice().buffer,
            headers: { ...condition, 'Quicksilver-Operation': operation, ...value !== null && base?.metadata ? { 'Quicksilver-Metadata': toBase64(base.metadata) } : {} },
        });
    } else {
        const keyBase64 = toBase64(bytesOf(key));
        const mutation = value === null
            ? { deleteBase64: keyBase64 }
            : { putBase64: keyBase64, valueBase64: toBase64(value), ...base?.metadata ? { metadataBase64: toBase64(base.metadata) } : {}, ...ttl === null ? {} : { ttl } };
        response = await ask(`v1/${keyspace}?${parameters}`, {
            method: 'POST',
            body: JSON.stringify({ conditions: [{ keyBase64, ...base === null ? { absent: true } : { revision: base.revision } }], mutations: [mutation] }),
            headers: { 'Content-Type': 'application/json', 'Quicksilver-Operation': operation },
        });
    }

    return (await response.json() as { revision: number }).revision;
}

export const createKeyspace = (name: string): Promise<Response> => ask(`v1/${name}`, { method: 'PUT' });
export const deleteKeyspace = (name: string): Promise<Response> => ask(`v1/${name}?confirm=${name}`, { method: 'DELETE' });

export const isConflict = (problem: Problem): boolean => problem.status === 412;

/** Refused as a probable mistake, which the user can override. A write to a staged keyspace has the same title, but not the reason. */
export const isGuarded = (problem: Problem): boolean => problem.reasons.includes('Overridable');

/** Whether the change may have happened all the same. */
export const isUncertain = (problem: Problem): boolean => problem.status === 0 || problem.outcome === 'Unknown';

/** What the file is called that a value becomes. */
export const fileNameOf = (key: KeyId): string => (toText(bytesOf(key))?.split('/').pop() ?? '').replace(/[^\w.-]+/g, '_') || 'value';

/** Offers bytes as a file that no program opens by itself. */
export function download(key: KeyId, value: Uint8Array): void {
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([value.slice().buffer], { type: 'application/octet-stream' }));
    link.download = fileNameOf(key);
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
