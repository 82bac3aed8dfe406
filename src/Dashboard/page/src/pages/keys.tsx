import { useEffect, useRef, useState } from 'preact/hooks';
import { me, Problem } from '../api';
import { bytesOf, idOf, idOfText, type KeyId, toText } from '../bytes';
import { list, type Place, type Row } from '../data';
import { count, moment } from '../format';
import { asProblem, Failure } from '../parts';
import { go, keyIn, route, to } from '../router';
import { plainKey, ShownKey } from '../shown';

const pageSize = 100;

const separators: [string, string][] = [['/', 'Folders end with /'], ['.', 'Folders end with .'], [':', 'Folders end with :'], ['-', 'Folders end with -'], ['none', 'No folders']];

const idOfRow = (row: Row): KeyId => 'folder' in row ? row.folder : row.id;

/** Up to and with the last separator: what is open while somebody types the rest. */
function openFolder(prefix: KeyId, separator: string): KeyId {
    const bytes = bytesOf(prefix);
    return separator === '' ? '' : idOf(bytes.subarray(0, bytes.lastIndexOf(separator.charCodeAt(0)) + 1));
}

export function KeysPage({ keyspace }: { keyspace: string }) {
    const prefix = keyIn(route.value, 'prefix');
    const chosen = route.value.query.get('sep') || '/';
    const separator = chosen === 'none' ? '' : chosen;
    const [rows, setRows] = useState<Row[] | null>(null);
    const [next, setNext] = useState<Place | null>(null);
    const [problem, setProblem] = useState<Problem | null>(null);
    const owner = useRef<AbortController | null>(null);
    const load = async (from: Place | null) => {
        owner.current?.abort();
        const mine = owner.current = new AbortController();
        try {
            const listing = await list(keyspace, prefix, separator, from, pageSize, mine.signal);
            setRows(old => from === null ? listing.rows : [...old ?? [], ...listing.rows]);
            setNext(listing.next);
            setProblem(null);
        } catch (error) {
            if (!mine.signal.aborted) {
                setProblem(asProblem(error));
            }
        }
    };
    useEffect(() => {
        // Whoever types fast asks once.
        const timer = setTimeout(() => void load(null), rows === null ? 0 : 150);
        return () => {
            clearTimeout(timer);
            owner.current?.abort();
        };
    }, [keyspace, prefix, separator]);
    const see = (id: KeyId, by = chosen, instead = false) => go(to.keys(keyspace, id, by === '/' ? '' : by), instead);
    const folder = openFolder(prefix, separator);
    const up = openFolder(idOf(bytesOf(folder).slice(0, -1)), separator);
    const text = toText(bytesOf(prefix));
    return (
        <main>
            <nav class="crumbs" aria-label="Where this is"><a href="#/keyspaces">Keyspaces</a></nav>
            <h1><a href={to.keys(keyspace)}>{keyspace}</a></h1>
            <form class="bar" onSubmit={event => {
                event.preventDefault();
                if (prefix !== '') {
                    go(to.key(keyspace, prefix));
                }
            }}>
                <input type="search" autofocus class="key" aria-label="Keys that begin with" placeholder="Keys that begin with …" value={text ?? plainKey(prefix)} readOnly={text === null} spellcheck={false} autocapitalize="off"
                    onInput={event => see(idOfText(event.currentTarget.value), chosen, true)} />
                <button disabled={prefix === ''}>{me.value?.mayWrite ? 'Open or create this key' : 'Open this key'}</button>
                <span class="grow" />
                <select aria-label="Folders" value={chosen} onChange={event => see(prefix, event.currentTarget.value, true)}>
                    {separators.map(([value, name]) => <option key={value} value={value}>{name}</option>)}
                </select>
                <a class="button" href={to.flags(keyspace, prefix)}>Flags</a>
                <a class="button" href={to.audit(keyspace)} aria-label={`Audit of ${keyspace}`}>Audit</a>
                <a class="button" href={to.watch(keyspace, prefix)}>Watch changes</a>
            </form>
            <Failure problem={problem}> <button type="button" onClick={() => void load(null)}>Try again</button></Failure>
            {rows === null ? problem === null && <p class="none">Reading …</p> : (
                <table class="keys">
                    <thead><tr><th>Key</th><th class="n">Revision</th><th class="n">Expires</th></tr></thead>
                    <tbody>
                        {folder !== '' && <tr><th scope="row"><a class="folder" href={to.keys(keyspace, up, chosen === '/' ? '' : chosen)}>.. <span class="soft">up</span></a></th><td colSpan={2} /></tr>}
                        {rows.map(row => (
                            <tr key={idOfRow(row)}>
                                <th scope="row">
                                    {'folder' in row
                                        ? <a class="folder" href={to.keys(keyspace, row.folder, chosen === '/' ? '' : chosen)}><Name id={row.folder} within={folder} /></a>
                                        : <a href={to.key(keyspace, row.id)}><Name id={row.id} within={folder} /></a>}
                                </th>
                                <td class="n">{'folder' in row ? '' : count(row.revision)}</td>
                                <td class="n">{'folder' in row || row.expiresAt === null ? '' : moment(row.expiresAt)}</td>
                            </tr>
                        ))}
                    </tbody>
                </table>
            )}
            {rows?.length === 0 && next === null && <p class="none">{prefix === '' ? 'This keyspace is empty.' : 'No key begins like that.'}</p>}
            {next !== null && <button type="button" class="quiet" onClick={() => void load(next)}>Show more</button>}
        </main>
    );
}

/** A name without that of the open folder; whole where it has no other. */
const Name = ({ id, within }: { id: KeyId; within: KeyId }) => <ShownKey id={id.length > within.length ? id.slice(within.length) : id} />;
