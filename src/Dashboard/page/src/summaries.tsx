// The start of each value in a list, and who changed it last. They come after the list, which does not wait for the change log.
import { useEffect, useRef, useState } from 'preact/hooks';
import { Problem, query } from './api';
import { base64Of, beginningOf, fromBase64, type KeyId, toText } from './bytes';
import { count, moment, size } from './format';
import { Shown, ShownWriter } from './shown';

/** A member of a JSON object. Numbers are text, exactly as they were written. */
export interface Field {
    name: string;
    kind: 'string' | 'number' | 'literal' | 'nested';
    text: string;
}

export interface Summary {
    revision: number;
    length: number;

    /** Base64; empty for a large value. */
    start: string;
    committedAt: string | null;
    principal: string | null;
    isFromGit: boolean;

    /** Null if the value is not a JSON object. */
    row: { fields: Field[]; omitted: number } | null;
}

interface Version {
    id: KeyId;
    revision: number;
}

/** Of one request. */
const maxKeys = 100;

/** The first request has only as many as fill a screen, so that they are drawn soon. */
const firstKeys = 25;

const shownBytes = 160;

const nameOf = ({ id, revision }: Version) => `${revision} ${id}`;

/** Asks once for each version of a key, for as long as it is in the list. */
export function useSummaries(keyspace: string, rows: Version[]): (row: Version) => Summary | null {
    const known = useRef(new Map<string, Summary | null>());
    const [, setTurn] = useState(0);
    useEffect(() => {
        const owner = new AbortController();
        known.current = new Map(rows.map(nameOf).filter(name => known.current.has(name)).map(name => [name, known.current.get(name)!]));
        const missing = rows.filter(row => !known.current.has(nameOf(row)));
        const load = async () => {
            for (let limit = firstKeys; missing.length > 0; limit = maxKeys) {
                const part = missing.splice(0, limit);
                const { summaries } = await query<{ summaries: (Summary | null)[] }>(
                    `api/keys/${keyspace}/summaries`, { keys: part.map(row => base64Of(row.id)) }, owner.signal);
                part.forEach((row, i) => known.current.set(nameOf(row), summaries[i] ?? null));
                setTurn(turn => turn + 1);
            }
        };
        load().catch((error: unknown) => {
            // The list itself shows why the cluster does not answer.
            if (!owner.signal.aborted && !(error instanceof Problem)) {
                throw error;
            }
        });
        return () => owner.abort();
    }, [keyspace, rows.map(nameOf).join()]);
    return row => known.current.get(nameOf(row)) ?? null;
}

export function ValueStart({ of }: { of: Summary | null }) {
    if (of === null) {
        return null;
    }

    const start = beginningOf(fromBase64(of.start), shownBytes);
    const text = toText(start);
    if (text === null || start.length === 0) {
        return <span class="soft">{of.length === 0 ? 'empty' : `${size(of.length)}${text === null ? ', binary' : ''}`}</span>;
    }

    return <><Shown of={text.replace(/[ \t\r\n]+/g, ' ')} />{start.length < of.length && ' …'}</>;
}

export function LastChange({ of }: { of: Summary | null }) {
    if (of === null || of.committedAt === null) {
        return of && <>revision {count(of.revision)}</>;
    }

    return (
        <>
            <time dateTime={of.committedAt} title={`Revision ${count(of.revision)}`}>{moment(of.committedAt)}</time>
            {of.principal !== null && <> by <ShownWriter of={of.principal} /></>}
        </>
    );
}
