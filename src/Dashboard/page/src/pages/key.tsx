import { useEffect, useState } from 'preact/hooks';
import { isForeign } from '../api';
import { bytesOf, field, idOf, idOfText, isEqual, type KeyId, toBase64, toText } from '../bytes';
import { type Entry, entryOf, read } from '../data';
import { isFlagDefinition } from '../flags/routes';
import { follow } from '../events';
import { count, duration, shellWord, size } from '../format';
import { Notices } from '../frame';
import { markOf } from '../keys/git';
import { may, mayEdit, type OpenKeyspace } from '../keyspace';
import { copiesOf, Outlook, type Standing, useStandings } from '../live';
import { type Loaded, useLoaded } from '../load';
import { Badge, Stat } from '../look';
import { Command, Fact, Failure } from '../parts';
import { asLeft } from '../returning';
import { to } from '../router';
import { now } from '../state';
import { Shown, ShownKey, tidyName } from '../shown';
import { Editor } from './editor';
import { Everywhere } from './everywhere';
import { History } from './history';

interface Latest {
    entry: Entry | null;
}

type Change = Record<string, unknown>;

/** What a change did to one key; undefined for nothing. */
function effectOf(change: Change, key: Uint8Array): Latest | undefined {
    const put = field(change, 'put');
    const deleted = field(change, 'delete');
    const prefix = field(change, 'deletePrefix');
    return put !== null && isEqual(put, key) ? { entry: entryOf(change) }
        : (deleted !== null && isEqual(deleted, key)) || (prefix !== null && isEqual(prefix, key.subarray(0, prefix.length))) ? { entry: null }
        : undefined;
}

interface Key extends Loaded<Latest> {
    /** Told of what this page has written itself. */
    tell: (entry: Entry | null) => void;
}

/** The key as it is now, also while somebody else changes it. */
function useKey(keyspace: string, id: KeyId): Key {
    const loaded = useLoaded(async (stop): Promise<Latest> => ({ entry: await read(keyspace, id, stop) }), [keyspace, id]);
    const [heard, setHeard] = useState<Latest & { at: number } | null>(null);
    const tell = (entry: Entry | null) => setHeard({ entry, at: Date.now() });
    useEffect(() => {
        let cursor = '';
        return follow(
            () => `v1/${keyspace}?watch&prefix=${id}${cursor === '' ? '' : `&cursor=${cursor}`}`,
            event => {
                const told = JSON.parse(event.data) as { cursor: string; changes?: Change[]; end?: string };
                cursor = told.end === undefined ? told.cursor : '';
                const latest = told.changes?.map(change => effectOf(change, bytesOf(id))).findLast(effect => effect !== undefined);
                if (latest !== undefined) {
                    tell(latest.entry);
                }
            },
            // The page is right without it: what is saved has a condition.
            problem => {
                if (isForeign(problem)) {
                    cursor = '';
                    setHeard(null);
                    loaded.again();
                }
            },
            60);
    }, [keyspace, id]);

    // Revisions only grow, but a deleted key has none: what came last counts then.
    const known = loaded.value?.entry ?? null;
    const isNewer = heard !== null && (heard.entry !== null && known !== null ? heard.entry.revision > known.revision : heard.at > loaded.at);
    return { ...loaded, value: loaded.value !== null && isNewer ? heard : loaded.value, tell };
}

export function KeyPage({ keyspace: open, id }: { keyspace: OpenKeyspace; id: KeyId }) {
    const { name, source: keyspace } = open;
    const { value: latest, problem, again, tell } = useKey(keyspace, id);
    const [restored, setRestored] = useState<Entry | null>(null);
    const [saved, setSaved] = useState(0);
    const entry = latest?.entry ?? null;
    const folders = foldersOf(id);
    const mayWrite = mayEdit(open, id);
    const tidy = idOfText(tidyName(toText(bytesOf(id)) ?? ''));
    return (
        <>
            <nav class="crumbs" aria-label="Where this is">
                <a href="#/keyspaces">Keyspaces</a><a href={asLeft(to.keys(name))}>{name}</a>
                {folders.map((folder, i) => <a key={folder} href={asLeft(to.keys(name, folder))}><ShownKey id={folder.slice(folders[i - 1]?.length ?? 0)} /></a>)}
            </nav>
            <h1 class="key"><ShownKey id={id} /></h1>
            <Notices of={open} />
            <Failure problem={problem}> <button type="button" onClick={again}>Try again</button></Failure>
            {latest === null ? problem === null && <p class="none">Reading …</p> : (
                <div class="columns one key-page">
                    <div>
                        {entry === null && tidy !== '' && tidy !== id && (
                            <div class="notice attention" role="alert">
                                <p>
                                    This name has a space at an end, or an invisible character.
                                    Did you mean <a href={to.key(name, tidy)}><ShownKey id={tidy} /></a>?
                                </p>
                            </div>
                        )}
                        {entry === null && <p>This key does not exist{mayWrite ? '. Write a value to create it.' : '.'}</p>}
                        {(entry !== null || mayWrite) && (
                            <Editor key={`${keyspace}/${id}`} keyspace={keyspace} id={id} latest={entry} restored={restored} refresh={again} done={(written, revision) => {
                                setRestored(null);
                                setSaved(revision);
                                tell(written);
                            }} flagPage={entry !== null && isFlagDefinition(entry.value) ? to.flag(open.name, id) : null}
                            mayWrite={mayWrite} outlook={revision => <Outlook keyspace={open} id={id} revision={revision} />} />
                        )}
                    </div>
                    <aside>
                        {entry !== null && <Facts entry={entry} />}
                        <section class="card"><h2>On the command line</h2><Command line={commandFor(keyspace, id)} /></section>
                        {open.seesRings && <InRings keyspace={open} id={id} revision={entry?.revision ?? 0} />}
                        {!open.isStaged && may('SeeCluster')
                            && <Everywhere keyspace={keyspace} id={id} revision={entry?.revision ?? 0} saved={saved} />}
                    </aside>
                    <History keyspace={keyspace} id={id} revision={entry?.revision ?? 0} restore={mayWrite ? setRestored : null} />
                </div>
            )}
        </>
    );
}

function InRings({ keyspace, id, revision }: { keyspace: OpenKeyspace; id: KeyId; revision: number }) {
    const { standings, isSettled, problem } = useStandings(keyspace, id, revision);
    return (
        <section class="card" aria-labelledby="rings">
            <h2 id="rings">What readers have</h2>
            <Failure problem={problem} />
            <dl class="facts">
                {!isSettled && copiesOf(keyspace).map(one => (
                    <Fact key={one.name} name={`${one.name}: ${one.regions}`} wide><div class="ring-state">Reading …</div></Fact>
                ))}
                {standings.map(one => (
                    <Fact key={one.name} name={`${one.name}: ${one.regions}`} wide>
                        <div class="ring-state">
                            <RingBadge of={one} />
                            {one.lack !== null && <small class="late">{one.lack}</small>}
                            {one.due !== null && <small>Changes {one.due}</small>}
                        </div>
                    </Fact>
                ))}
            </dl>
        </section>
    );
}

function RingBadge({ of }: { of: Standing }) {
    if (of.view === null) {
        return <Badge>No such key</Badge>;
    }

    if (!of.isLatest) {
        return <Badge tone="active">An earlier value</Badge>;
    }

    return of.lack === null ? <Badge tone="ok">This value</Badge> : <Badge tone="attention">Replicating</Badge>;
}

function Facts({ entry }: { entry: Entry }) {
    const left = entry.expiresAt === null ? null : (Date.parse(entry.expiresAt) - now.value) / 1000;
    return (
        <>
            <dl class="stats">
                <Stat name="Revision">{count(entry.revision)}</Stat>
                <Stat name="Size">{size(entry.large ?? entry.value.length)}</Stat>
                {left !== null && <Stat name="Expires" tone="attention">{left <= 0 ? 'now' : `in ${duration(left)}`}</Stat>}
            </dl>
            {entry.metadata !== null && (
                <details class="card metadata" open={markOf(entry.metadata) === null}>
                    <summary>Metadata</summary><Shown of={entry.metadata} />
                </details>
            )}
        </>
    );
}

/** The prefixes up to each slash. */
function foldersOf(id: KeyId): KeyId[] {
    const parts = id.split('/');
    return parts.slice(0, -1).map((_, i) => `${parts.slice(0, i + 1).join('/')}/`);
}

function commandFor(keyspace: string, id: KeyId): string {
    const text = toText(bytesOf(id));
    return text !== null && idOf(bytesOf(id)).match(/%[01]/) === null ? `qs get ${keyspace} ${shellWord(text)}` : `qs get ${keyspace} ${toBase64(bytesOf(id))} --key-base64`;
}
