// The flag routes of the server. Only the server reads, checks, describes, edits and evaluates a flag: the page shows its answers.
import { query } from '../api';
import { base64Of, type KeyId, toText } from '../bytes';
import { zone } from '../format';
import type { Fields, Form } from './form';

/** One version of a flag. */
export interface View {
    /** Null if the value has no switch that could be read. */
    isOn: boolean | null;
    canSwitchOff: boolean;

    /** False for a value that was not meant as a flag, and for broken JSON. */
    isDefinition: boolean;
    isSegment: boolean;

    /** Why it is invalid; null if it is valid. */
    problem: string | null;
    warnings: string[];

    /** What its author wrote about it. */
    description: string | null;

    /** Who has it now, and when that changes. */
    sentences: string[];
    isForSome: boolean;
    isForAll: boolean;
    percent: number | null;
}

export interface User {
    user: string | null;
    groups: string[];
    attributes: Record<string, string>;

    /** That the application reads with. */
    prefixes: string[];

    /** Null for now. */
    at: string | null;
}

export interface Result {
    isEnabled: boolean;
    reason: string | null;
    variant: string | null;
    value: string | null;
    needsUser: boolean;
    problem: string | null;

    /** Whether the user is in each segment of the flag, and why not. */
    reasons: string[];
}

/** A flag in one ring, or in the stable copy. */
export interface Served {
    revision: number;

    /** Whether it and its segments are the saved versions. */
    isLatest: boolean;
    view: View | null;

    /** Its segments that the copy does not have as they are saved. */
    oldSegments: string[];
}

export interface Listed {
    key: string;
    revision: number;

    /** Null for a deleted flag that a ring still has. */
    view: View | null;
    rings: Served[];
    result: Result | null;

    /** The metadata as base64, if `qs apply` wrote the flag. */
    mark: string | null;
}

export interface Preview {
    /** As `entryOf` reads it; null if the key does not exist. */
    entry: Record<string, unknown> | null;
    saved: View | null;

    /** What the fields apply to: the saved flag, a new one, or the value that replaces it. */
    base: View;
    form: Form | null;

    /** With the edits. */
    draft: View;

    /** What a save writes, as base64 and as text. */
    value: string;
    text: string | null;

    /** Why the draft cannot be saved; null if it can. */
    refusal: string | null;

    /** Who is in each segment of the draft. */
    segments: string[];

    /** Who is in each segment of the saved flag. */
    savedSegments: string[];
}

/** The offset is for a server that has no time zone database. */
export const viewer = () => ({ name: zone, offsetMinutes: -new Date().getTimezoneOffset() });

const pageSize = 50;

interface Search {
    prefix: KeyId;

    /** The parts of the prefix that may be read. */
    within: KeyId[];
    find: string;
    start: string;
}

export interface Selection {
    state: string;
    segment: string;
    newestFirst: boolean;
}

export const segmentPrefix = 'segments/';

export const isSegmentName = (name: string): boolean => name.includes(segmentPrefix);

/** Whether a value is surely a flag or a segment. A plain `on`, or an object with only `enabled`, may be a setting. */
export function isFlagDefinition(value: Uint8Array): boolean {
    const text = toText(value) ?? '';
    return /"enabled"\s*:/i.test(text) && /"(client_filters|constraints|allocation)"\s*:|^\{"id":"[^"]*","enabled":/i.test(text);
}

export const shortName = (segment: string): string => segment.startsWith(segmentPrefix) ? segment.slice(segmentPrefix.length) : segment;

/** @param below The name of a flag, or a folder. */
export const listSegments = (keyspace: string, below: string, stop: AbortSignal) => query<string[]>(`api/flags/${keyspace}/segments`, { below }, stop);

export const listFlags = (keyspace: string, search: Search, only: Selection, user: User | null, rings: number | null, stop: AbortSignal) =>
    query<{ flags: Listed[]; next: string | null }>(`api/flags/${keyspace}/list`, {
        search: { ...search, prefix: base64Of(search.prefix), within: search.within.map(base64Of), limit: pageSize },
        zone: viewer(), user, rings, only,
    }, stop);

export const readRings = (keyspace: string, id: KeyId, rings: number, stop: AbortSignal) =>
    query<Served[]>(`api/flags/${keyspace}/rings`, { key: base64Of(id), rings, zone: viewer() }, stop);

export interface Edits {
    /** Replaces the saved value, as base64. */
    value: string | null;
    fields: Fields;
    isOn: boolean | null;

    /** Whether the value is that of another flag. */
    isCopy?: boolean;
}

export const previewFlag = (keyspace: string, id: KeyId, edits: Edits, stop?: AbortSignal) =>
    query<Preview>(`api/flags/${keyspace}/preview`, { key: base64Of(id), ...edits, zone: viewer() }, stop);

/** @param value A draft, as base64; null for the saved flag. */
export const tryFlag = (keyspace: string, name: string, user: User, value: string | null, stop: AbortSignal) =>
    query<Result>(`api/flags/${keyspace}/try`, { name, ...user, value }, stop);

/** @param value As base64. */
export const describeFlag = (keyspace: string, name: string, value: string, stop: AbortSignal) =>
    query<View>(`api/flags/${keyspace}/describe`, { name, value, zone: viewer() }, stop);
