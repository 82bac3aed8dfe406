import { useEffect, useRef, useState } from 'preact/hooks';
import { Problem, serverTime } from '../api';
import { idOfBase64 } from '../bytes';
import { createKeyspace, deleteKeyspace } from '../data';
import { count, duration, many, moment, size } from '../format';
import { editableOf, homeOf, type Keyspace, listKeyspaces, may } from '../keyspace';
import { Badge } from '../look';
import { asProblem, Command, Confirm, Failure } from '../parts';
import { go, route, to } from '../router';
import { plainKey } from '../shown';

const isName = (text: string) => /^[a-z0-9][a-z0-9._-]{0,62}$/.test(text);

/** @param isForFlags Whether a keyspace always leads to its flags. */
export function KeyspacesPage({ isForFlags }: { isForFlags: boolean }) {
    const open = (keyspace: Keyspace) => isForFlags ? to.flags(keyspace.name) : homeOf(keyspace);
    const [mayCreate, setMayCreate] = useState(false);
    const [found, setFound] = useState<Keyspace[] | null>(null);
    const [next, setNext] = useState<string | null>(null);
    const [problem, setProblem] = useState<Problem | null>(null);
    const [gone, setGone] = useState<string | null>(null);
    const [deleted, setDeleted] = useState<string | null>(null);
    const owner = useRef<AbortController | null>(null);
    const prefix = decodeURIComponent(route.value.query.get('prefix') ?? '');

    /** For which text the list is. */
    const [listed, setListed] = useState('');
    const load = async (cursor: string | null) => {
        owner.current?.abort();
        const mine = owner.current = new AbortController();
        try {
            const page = await listKeyspaces(prefix, cursor, mine.signal);
            setFound(old => cursor === null ? page.keyspaces : [...old ?? [], ...page.keyspaces]);
            setNext(page.next);
            setMayCreate(page.mayCreate);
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
    const [isCreating, setCreating] = useState(false);

    // The right to steer shows that keyspace, for which there is the page Rollouts.
    const own = found?.filter(one => one.name !== 'quicksilver.rollouts' || may('SeeCluster')) ?? [];
    const shown = !isForFlags ? own : own
        .filter(one => one.readable.length > 0 && !one.name.startsWith('quicksilver.'))
        .toSorted((one, other) => Number(other.hasFlags) - Number(one.hasFlags));
    const remove = async (name: string) => {
        await deleteKeyspace(name);
        setDeleted(name);
        await load(null);
    };
    const mayDelete = !isForFlags && shown.some(one => one.mayDelete);
    return (
        <main>
            <h1>{isForFlags ? 'Flags' : 'Keyspaces'}</h1>
            {isForFlags && <p>Choose the keyspace that your application reads its flags from.</p>}
            <form class="bar find" onSubmit={event => {
                event.preventDefault();
                if (listed === prefix && found !== null && (isThere || (found.length === 1 && next === null))) {
                    go(open(found[0]!));
                }
            }}>
                <input type="search" maxLength={63} autofocus={!isForFlags} aria-label="Names that begin with" placeholder="Find by name" value={prefix} spellcheck={false} autocapitalize="off"
                    onInput={event => go(`#/${isForFlags ? 'flags' : 'keyspaces'}?prefix=${encodeURIComponent(event.currentTarget.value.trim().toLowerCase())}`, true)} />
                {mayCreate && <button type="button" class="main" onClick={() => setCreating(true)}>New keyspace</button>}
                <span class="grow" />
                <span class="soft">{found !== null && (next === null ? many(shown.length, 'keyspace') : `the first ${count(shown.length)}`)}</span>
            </form>
            <Failure problem={problem} />
            {deleted !== null && (
                <div class="notice ok" role="status"><p>The keyspace {deleted} is deleted. <WayBack keyspace={deleted} /></p></div>
            )}
            {found === null ? problem === null && <p class="none">Reading …</p> : (
                <table class="keyspaces">
                    <thead>
                        <tr>
                            <th>Name</th><th class="more">You may</th><th class="n">Keys</th><th class="n more">Size</th>
                            <th class="n">Last change</th>{mayDelete && <th><span class="unseen">Actions</span></th>}
                        </tr>
                    </thead>
                    <tbody>
                        {shown.map(one => (
                            <tr key={one.name}>
                                <Cells of={one} address={open(one)} />
                                {mayDelete && <td class="actions">{one.mayDelete && (
                                    <button type="button" class="quiet" aria-label={`Delete ${one.name}`} onClick={() => setGone(one.name)}>
                                        Delete
                                    </button>
                                )}</td>}
                            </tr>
                        ))}
                    </tbody>
                </table>
            )}
            {found !== null && shown.length === 0 && next === null && (
                <p class="none">
                    {listed !== '' ? 'No name begins like that.'
                        : mayCreate ? 'There are none yet.'
                            : 'There is no keyspace that you may read. An administrator can give you rights.'}
                </p>
            )}
            {next !== null && <button type="button" class="quiet" onClick={() => void load(next)}>Show more</button>}
            {isCreating && <NewKeyspace proposal={isThere ? '' : prefix} isForFlags={isForFlags} close={() => setCreating(false)} />}
            {gone !== null && (
                <Confirm title={`Delete ${gone}`} word={gone} action="Delete" close={() => setGone(null)} act={() => remove(gone)}>
                    <p>All its keys are deleted, in every region.</p>
                    <p><WayBack keyspace={gone} /></p>
                </Confirm>
            )}
        </main>
    );
}

const WayBack = ({ keyspace }: { keyspace: string }) => (
    <>
        As long as the deletion is in the hub's change log, an administrator can bring the keys back, without their history:{' '}
        <Command line={`qs keyspace undelete ${keyspace}`} />
    </>
);

export function NewKeyspace({ proposal, isForFlags, close }: { proposal: string; isForFlags: boolean; close: () => void }) {
    const [name, setName] = useState(proposal);
    const create = async () => {
        if (!isName(name)) {
            throw new Problem(400, '', 'A name has up to 63 characters of a-z, 0-9, ".", "_" and "-", and starts with a letter or digit.');
        }

        await createKeyspace(name);
        go((isForFlags ? to.flags : to.keys)(name));
    };
    return (
        <Confirm title="New keyspace" word="" action="Create" isHarmless act={create} close={close}>
            <label>
                Name
                <input value={name} onInput={event => setName(event.currentTarget.value.trim())} spellcheck={false} autocapitalize="off" />
            </label>
            <p class="soft">A keyspace holds the flags or the settings of an application. Every region gets a copy.</p>
        </Confirm>
    );
}

function rightsOf(keyspace: Keyspace): string {
    const editable = editableOf(keyspace);
    const readable = keyspace.readable.map(idOfBase64).filter(prefix => !editable.includes(prefix));
    const words = (verb: string, prefixes: string[]) =>
        prefixes.length === 0 ? [] : [`${verb} ${prefixes.includes('') ? 'all keys' : prefixes.map(plainKey).join(', ')}`];
    return [...words('change', editable), ...words('read', readable)].join('; ') || 'see its name';
}

function Cells({ of, address }: { of: Keyspace; address: string }) {
    const { contents, rollout } = of;
    const inexact = contents?.isEstimate ? 'about ' : 'over ';
    const age = contents?.changedAt ? (serverTime() - contents.changedAt) / 1000 : null;
    return (
        <>
            <th scope="row" class="long">
                <a href={address}>{of.name}</a>
                {of.hasFlags && <> <Badge>flags</Badge></>}
                {of.isStaged && <> <Badge>staged</Badge></>}
                {rollout?.isHeld && <> <Badge tone="attention">held</Badge></>}
                {!rollout?.isHeld && Boolean(rollout?.ring) && <> <Badge tone="active">rolling out</Badge></>}
            </th>
            <td class="more soft">{rightsOf(of)}</td>
            <td class="n">{contents === null ? '-' : `${contents.isExact ? '' : inexact}${count(contents.keys)}`}</td>
            <td class="n more">{contents === null ? '-' : `${contents.isExact ? '' : 'about '}${size(contents.bytes)}`}</td>
            <td class="n">
                {age === null ? '-' : <span title={moment(contents!.changedAt)}>{age < 60 ? 'just now' : `${duration(age)} ago`}</span>}
            </td>
        </>
    );
}
