import { useEffect, useRef, useState } from 'preact/hooks';
import { me, type Problem } from '../api';
import { createKeyspace, deleteKeyspace, type Keyspace, listKeyspaces } from '../data';
import { count, many } from '../format';
import { asProblem, Confirm, Failure } from '../parts';
import { go, route, to } from '../router';

const pageSize = 200;
const isName = (text: string) => /^[a-z0-9][a-z0-9._-]{0,62}$/.test(text);

/** @param isForFlags Whether a keyspace leads to its flags, and not to its keys. */
export function KeyspacesPage({ isForFlags }: { isForFlags: boolean }) {
    const open = isForFlags ? to.flags : to.keys;
    const mayDelete = me.value?.mayWrite && !isForFlags;
    const [found, setFound] = useState<Keyspace[] | null>(null);
    const [next, setNext] = useState<string | null>(null);
    const [problem, setProblem] = useState<Problem | null>(null);
    const [gone, setGone] = useState<string | null>(null);
    const owner = useRef<AbortController | null>(null);
    const prefix = decodeURIComponent(route.value.query.get('prefix') ?? '');

    /** For which text the list is. */
    const [listed, setListed] = useState('');
    const load = async (cursor: string | null) => {
        owner.current?.abort();
        const mine = owner.current = new AbortController();
        try {
            const page = await listKeyspaces(prefix, cursor, pageSize, mine.signal);
            setFound(old => cursor === null ? page.keyspaces : [...old ?? [], ...page.keyspaces]);
            setNext(page.cursor ?? null);
            setListed(prefix);
            setProblem(null);
        } catch (error) {
            if (!mine.signal.aborted) {
                setProblem(asProblem(error));
            }
        }
    };
    useEffect(() => {
        // Whoever types fast asks once.
        const timer = setTimeout(() => void load(null), found === null ? 0 : 150);
        return () => {
            clearTimeout(timer);
            owner.current?.abort();
        };
    }, [prefix]);

    // The name itself comes first of all that begin with it.
    const isThere = found?.[0]?.name === prefix;
    const canCreate = me.value?.mayWrite && isName(prefix) && found !== null && listed === prefix && !isThere;
    const create = async () => {
        try {
            await createKeyspace(prefix);
            go(open(prefix));
        } catch (error) {
            setProblem(asProblem(error));
        }
    };
    return (
        <main>
            <h1>{isForFlags ? 'Flags' : 'Keyspaces'}</h1>
            {isForFlags && <p>Choose the keyspace that your application reads its flags from.</p>}
            <form class="bar" onSubmit={event => {
                event.preventDefault();
                if (listed === prefix && found !== null && (isThere || (found.length === 1 && next === null))) {
                    go(open(found[0]!.name));
                }
            }}>
                <input type="search" autofocus={!isForFlags} aria-label="Names that begin with" placeholder={me.value?.mayWrite ? 'Find, or name a new one' : 'Find by name'} value={prefix} spellcheck={false} autocapitalize="off"
                    onInput={event => go(`#/${isForFlags ? 'flags' : 'keyspaces'}?prefix=${encodeURIComponent(event.currentTarget.value)}`, true)} />
                {canCreate && <button type="button" class="main" onClick={() => void create()}>Create {prefix}</button>}
                <span class="grow" />
                <span class="soft">{found !== null && (next === null ? many(found.length, 'keyspace') : `the first ${count(found.length)}`)}</span>
            </form>
            <Failure problem={problem} />
            {found === null ? problem === null && <p class="none">Reading …</p> : (
                <table>
                    <thead><tr><th>Name</th><th class="n">Since revision</th>{mayDelete && <th><span class="unseen">Actions</span></th>}</tr></thead>
                    <tbody>
                        {found.map(keyspace => (
                            <tr key={keyspace.name}>
                                <th scope="row"><a href={open(keyspace.name)}>{keyspace.name}</a></th>
                                <td class="n">{count(keyspace.createdAt)}</td>
                                {mayDelete && <td class="actions"><button type="button" class="quiet" aria-label={`Delete ${keyspace.name}`} onClick={() => setGone(keyspace.name)}>Delete</button></td>}
                            </tr>
                        ))}
                    </tbody>
                </table>
            )}
            {found?.length === 0 && <p class="none">{listed === '' ? 'There are none yet.' : 'No name begins like that.'}</p>}
            {next !== null && <button type="button" class="quiet" onClick={() => void load(next)}>Show more</button>}
            {gone !== null && (
                <Confirm title={`Delete ${gone}`} word={gone} action="Delete" close={() => setGone(null)} act={() => deleteKeyspace(gone).then(() => load(null))}>
                    <p>All its keys are deleted, in every region. This cannot be taken back.</p>
                </Confirm>
            )}
        </main>
    );
}
