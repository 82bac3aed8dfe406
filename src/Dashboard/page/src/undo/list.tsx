// The keys that a discard or an undo is about. There may be thousands, so the list has pages and a search.
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { fromBase64, idOfBase64 } from '../bytes';
import { count, many } from '../format';
import { ShownKey, ShownWriter } from '../shown';
import './undo.css';

const pageSize = 50;

export const Author = ({ of }: { of: string | null }) => of === null
    ? <span class="soft" title="No name was recorded, or you may not see it">an unknown author</span>
    : <ShownWriter of={of} />;

export const KeyCell = ({ of }: { of: string }) => <th scope="row" class="long"><code><ShownKey id={idOfBase64(of)} /></code></th>;

/** @param rows Their keys are base64. @param children Returns the table rows of one page. */
export function KeyList<Row extends { key: string }>({ rows, columns, children }: {
    rows: Row[];
    columns: string[];
    children: (page: Row[]) => ComponentChildren;
}) {
    const [{ find, start }, setPlace] = useState({ find: '', start: 0 });
    const isSearching = find !== '';
    const names = useMemo(() => {
        const decoder = new TextDecoder();
        return isSearching ? rows.map(row => decoder.decode(fromBase64(row.key)).toLowerCase()) : [];
    }, [rows, isSearching]);
    const found = isSearching ? rows.filter((_, i) => names[i]!.includes(find.toLowerCase())) : rows;
    const end = Math.min(start + pageSize, found.length);
    return (
        <>
            {rows.length > pageSize && (
                <div class="bar">
                    <input type="search" aria-label="Find a key in the list" placeholder="Find a key" value={find}
                        onInput={event => setPlace({ find: event.currentTarget.value, start: 0 })}
                        onKeyDown={event => event.key === 'Enter' && event.preventDefault()} />
                    <span class="grow" />
                    <span class="soft">{end > 0 && `${count(start + 1)}–${count(end)} of `}{many(found.length, 'key')}</span>
                    <button type="button" aria-label="Previous keys" disabled={start === 0}
                        onClick={() => setPlace({ find, start: start - pageSize })}>‹</button>
                    <button type="button" aria-label="Next keys" disabled={end === found.length}
                        onClick={() => setPlace({ find, start: end })}>›</button>
                </div>
            )}
            <div key={start} class="sheet-keys" role="group" aria-label="Keys" tabIndex={0}>
                <table>
                    <thead><tr>{columns.map(name => <th key={name}>{name}</th>)}</tr></thead>
                    <tbody>{children(found.slice(start, end))}</tbody>
                </table>
            </div>
        </>
    );
}
