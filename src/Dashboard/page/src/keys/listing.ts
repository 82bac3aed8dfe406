// The rows of a list of keys: the contents of a folder, or the results of a search.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Problem } from '../api';
import { after, bytesOf, idOf, idOfText, type KeyId } from '../bytes';
import { list, type Place, type Row, search } from '../data';
import { type Keyspace, readableIn } from '../keyspace';
import { asProblem } from '../parts';
import { useRemembered } from '../returning';
import { tidyName } from '../shown';

const pageSize = 100;

/** For one page of results. Each scans up to 50,000 names, so the user decides whether to search beyond a million. */
const maxRequests = 24;

const typingPauseMs = 150;

interface Question {
    keyspace: Keyspace;
    prefix: KeyId;
    separator: string;
    find: string;
}

/** A search has one stage for each of `startsOf`, and then one that scans all names. */
interface Position {
    stage: number;
    place: Place | null;
}

interface Part {
    rows: Row[];
    next: Position | null;
}

const beginning: Part = { rows: [], next: { stage: 0, place: null } };

export const idOfRow = (row: Row): KeyId => 'folder' in row ? row.folder : row.id;

/** The prefixes that the text can mean: a name in the open folder, or a whole name that includes the folder. */
function startsOf({ keyspace, prefix, find }: Question): KeyId[] {
    const names = [find, tidyName(find) || find].map(idOfText);
    const starts = new Set([...names.map(name => prefix + name), ...names.filter(name => name.startsWith(prefix))]);
    return [...starts].filter(start => readableIn(keyspace, start).length > 0);
}

/** Names that start with the text come first, because they take one seek however many keys there are. */
async function readMatches(question: Question, { stage, place }: Position, stop: AbortSignal): Promise<Part> {
    const { keyspace, prefix, find } = question;
    const starts = startsOf(question);
    const isScan = stage >= starts.length;
    const below = starts[stage] ?? prefix;
    const text = isScan ? tidyName(find) || find : '';
    const found = await search(keyspace.source, below, readableIn(keyspace, below), text, place, pageSize, stop);
    const listedStartOf = (id: KeyId) => starts.slice(0, stage).find(start => id.startsWith(start));
    const rows = found.rows.filter(row => listedStartOf(idOfRow(row)) === undefined);
    if (found.next === null) {
        return { rows, next: isScan ? null : { stage: stage + 1, place: null } };
    }

    // The scan skips the names that an earlier stage has listed.
    const listed = isScan ? listedStartOf(found.next.start!) : undefined;
    const end = listed === undefined ? null : after(bytesOf(listed));
    return { rows, next: { stage, place: end === null ? found.next : { start: idOf(end) } } };
}

/** Adds one page to a list. A search yields the list again after each request. */
async function* readPage(question: Question, known: Part, stop: AbortSignal): AsyncGenerator<Part> {
    const { keyspace, prefix, separator, find } = question;
    const within = readableIn(keyspace, prefix);
    if (find !== '' && within.length > 0) {
        let { rows, next } = known;
        for (let request = 0; next !== null && rows.length < known.rows.length + pageSize && request < maxRequests; request++) {
            const part = await readMatches(question, next, stop);
            rows = [...rows, ...part.rows];
            next = part.next;
            yield { rows, next };
        }
    } else if (within.length === 1) {
        const { rows, next } = await list(keyspace.source, prefix, separator, known.next!.place, pageSize, stop);
        yield { rows: [...known.rows, ...rows], next: next && { stage: 0, place: next } };
    } else {
        yield { rows: within.map(folder => ({ folder })), next: null };
    }
}

/** The rows of the previous question stay until the first answer to a new one. */
export function useListing(question: Question) {
    const { keyspace, prefix, separator, find } = question;
    const name = JSON.stringify([keyspace.source, prefix, readableIn(keyspace, prefix), separator, find]);
    const [shown, setShown] = useState<Part & { name: string; prefix: KeyId; isExtended: boolean } | null>(null);
    const [outcome, setOutcome] = useState<{ name: string; problem: Problem | null } | null>(null);
    const [pages, setPages] = useRemembered(`keys ${name}`, 1);
    const owner = useRef<AbortController | null>(null);
    const load = async (known: Part, firstPage: number, endPage: number) => {
        owner.current?.abort();
        const { signal } = owner.current = new AbortController();
        setOutcome(null);

        // The user may follow a row before the page is complete, and must find that row again on return.
        setPages(endPage);
        setShown(old => old && { ...old, isExtended: firstPage > 0 });
        try {
            for (let page = firstPage; page < endPage && known.next !== null; page++) {
                for await (known of readPage(question, known, signal)) {
                    signal.throwIfAborted();
                    setShown({ ...known, name, prefix, isExtended: firstPage > 0 });
                }
            }

            setOutcome({ name, problem: null });
        } catch (error) {
            if (!signal.aborted) {
                setOutcome({ name, problem: asProblem(error) });
            }
        }
    };
    const again = () => void load(beginning, 0, pages);
    useEffect(() => {
        const timer = setTimeout(again, shown === null || find === '' ? 0 : typingPauseMs);
        return () => {
            clearTimeout(timer);
            owner.current?.abort();
        };
    }, [name]);
    const isBusy = outcome?.name !== name;
    const more = () => {
        if (!isBusy && shown?.name === name) {
            void load(shown, pages, pages + 1);
        }
    };

    // The button appears when the first page is complete, and keeps the focus while it loads the next.
    const hasMore = shown?.name === name && shown.next !== null && (!isBusy || shown.isExtended);
    return { shown, isBusy, hasMore, problem: isBusy ? null : outcome.problem, again, more };
}
