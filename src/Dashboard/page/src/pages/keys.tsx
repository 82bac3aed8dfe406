import { useLayoutEffect, useRef } from 'preact/hooks';
import { bytesOf, idOf, idOfText, type KeyId } from '../bytes';
import { read, type Row } from '../data';
import { many } from '../format';
import { Heading, NoRight } from '../frame';
import { useListing } from '../keys/listing';
import { KeyTable } from '../keys/table';
import { mayEdit, mayRead, type OpenKeyspace, readableIn } from '../keyspace';
import { Failure } from '../parts';
import { go, keyIn, route, textIn, to } from '../router';
import { plainKey } from '../shown';

const separators: [string, string][] = [['/', 'Folders end with /'], ['.', 'Folders end with .'], [':', 'Folders end with :'], ['-', 'Folders end with -'], ['none', 'No folders']];

/** Up to and with the last separator. */
function openFolder(prefix: KeyId, separator: string): KeyId {
    const bytes = bytesOf(prefix);
    return separator === '' ? '' : idOf(bytes.subarray(0, bytes.lastIndexOf(separator.charCodeAt(0)) + 1));
}

export function KeysPage({ keyspace: open }: { keyspace: OpenKeyspace }) {
    const { name: keyspace, source } = open;

    // One readable part opens by itself, and several are shown as folders.
    const within = readableIn(open, keyIn(route.value, 'prefix'));
    const prefix = within.length === 1 ? within[0]! : keyIn(route.value, 'prefix');
    const find = textIn(route.value, 'find');
    const chosen = route.value.query.get('sep') || '/';
    const separator = chosen === 'none' ? '' : chosen;
    const { shown, isBusy, hasMore, problem, again, more } = useListing({ keyspace: open, prefix, separator, find });
    const scroller = useRef<HTMLDivElement>(null);
    useLayoutEffect(() => void scroller.current?.scrollTo({ top: 0 }), [shown?.name]);
    const see = (text: string, by: string) => go(to.keys(keyspace, prefix, by === '/' ? '' : by, text), true);
    const folder = openFolder(shown?.prefix ?? prefix, separator);
    const up = openFolder(idOf(bytesOf(folder).slice(0, -1)), separator);
    const typed = prefix + idOfText(find);
    const hasUp = folder !== '' && readableIn(open, up).join() !== within.join();
    if (within.length === 0) {
        return <><Heading of={open} tab="Keys" prefix={prefix} /><NoRight of={open} /></>;
    }

    const activity = find === '' ? 'Reading …' : 'Searching …';
    return (
        <>
            <Heading of={open} tab="Keys" prefix={prefix} />
            <section class="card key-list">
                <form class="bar" onSubmit={event => {
                    event.preventDefault();
                    if (typed !== '') {
                        void keyMeant(source, prefix, idOfText(find)).then(id => go(to.key(keyspace, id)));
                    }
                }}>
                    <input type="search" autofocus class="key" aria-label="Find keys" value={find} spellcheck={false} autocapitalize="off"
                        placeholder={prefix === '' ? 'Any part of a name' : `Any part of a name in ${plainKey(prefix)}`}
                        onInput={event => see(event.currentTarget.value, chosen)} />
                    <button disabled={typed === '' || !mayRead(open, typed)}>
                        {mayEdit(open, typed) ? 'Open or create this key' : 'Open this key'}
                    </button>
                    <span class="grow" />
                    <select aria-label="Folders" value={chosen} onChange={event => see(find, event.currentTarget.value)}>
                        {separators.map(([value, name]) => <option key={value} value={value}>{name}</option>)}
                    </select>
                </form>
                <Failure problem={problem}> <button type="button" onClick={again}>Try again</button></Failure>
                {shown !== null && (shown.rows.length > 0 || hasUp) && (
                    <div class="key-rows" ref={scroller}>
                        <KeyTable keyspace={open} rows={shown.rows} folder={folder} up={hasUp ? up : null}
                            addressOf={id => to.keys(keyspace, id, chosen === '/' ? '' : chosen)} />
                    </div>
                )}
                <div class="bar">
                    <p class="none grow" role="status">
                        {isBusy && activity}
                        {!isBusy && problem === null && shown !== null && describe(shown.rows, shown.next === null, prefix, find)}
                    </p>
                    {hasMore && <button type="button" onClick={more}>{find === '' ? 'Show more' : 'Search further'}</button>}
                </div>
            </section>
        </>
    );
}

/** A typed name is one in the open folder, unless it is the whole name of a key and the folder has no such name. */
async function keyMeant(keyspace: string, prefix: KeyId, name: KeyId): Promise<KeyId> {
    if (prefix === '' || !name.startsWith(prefix)) {
        return prefix + name;
    }

    // If a read fails, the page of the key says why.
    const [inFolder, whole] = await Promise.all([prefix + name, name].map(id => read(keyspace, id).catch(() => null)));
    return inFolder === null && whole !== null ? name : prefix + name;
}

function describe(rows: Row[], isComplete: boolean, prefix: KeyId, find: string): string {
    if (rows.length > 0) {
        const folders = rows.filter(row => 'folder' in row).length;
        const parts = [folders > 0 && many(folders, 'folder'), folders < rows.length && many(rows.length - folders, 'key')];
        return parts.filter(Boolean).join(' and ') + (isComplete ? '' : ' so far');
    }

    if (find !== '') {
        return isComplete ? 'No name contains that.' : 'No name starts with that. Search further for names that contain it.';
    }

    if (!isComplete) {
        return 'There are more keys to read.';
    }

    return prefix === '' ? 'This keyspace is empty.' : 'No key begins like that.';
}
