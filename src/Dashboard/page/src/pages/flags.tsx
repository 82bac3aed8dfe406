// The flags of a keyspace: who has each, and the two changes that are made most often.
import { useRef, useState } from 'preact/hooks';
import { idOfBase64, type KeyId } from '../bytes';
import { refreshSeconds, useDraft } from '../flags/draft';
import { OnSwitch, Percent } from '../flags/fields';
import { KillButton, type Killed, KilledNotice } from '../flags/kill';
import { NewFlag, NewSegment } from '../flags/new';
import { hasReview, Review, Words } from '../flags/review';
import { type Listed, listFlags, listSegments, shortName, type User } from '../flags/routes';
import { nameOf, Outcome, prefixesOf, UserForm } from '../flags/user';
import { count, many, zone } from '../format';
import { Heading, NoRight } from '../frame';
import { GitBadge, GitNotice } from '../keys/git';
import { editableOf, mayEdit, type OpenKeyspace, readableIn } from '../keyspace';
import { caveatOf, copiesOf, ringsOf, RingState, standingsOf } from '../live';
import { useKept } from '../kept';
import { hasSettled, useLoaded } from '../load';
import { Failure } from '../parts';
import { useRemembered } from '../returning';
import { go, keyIn, route, textIn, to } from '../router';
import { plainKey, Shown, ShownKey, tidyName } from '../shown';
import { LastChange, type Summary, useSummaries } from '../summaries';

export function FlagsPage({ keyspace }: { keyspace: OpenKeyspace }) {
    const { name, source } = keyspace;
    const prefix = keyIn(route.value, 'prefix');
    const find = textIn(route.value, 'find');
    const only = { state: textIn(route.value, 'state'), segment: textIn(route.value, 'segment'), sort: textIn(route.value, 'sort') };
    const isFiltered = find !== '' || Object.values(only).some(choice => choice !== '');
    const listed = useLoaded(stop => listSegments(source, plainKey(readableIn(keyspace, prefix)[0] ?? prefix), stop), [source, prefix]);
    const segments = listed.value ?? [];
    const [isSegmenting, setSegmenting] = useState(false);
    const within = readableIn(keyspace, prefix);
    const [rings, copies] = [ringsOf(keyspace), copiesOf(keyspace)];
    const [user, setUser] = useState<User | null>(null);
    const [isCreating, setCreating] = useKept(`new flag ${keyspace.name}`, false);

    // Where each page after the first starts, for one search.
    const search = JSON.stringify([prefix, find, only]);
    const [starts, setStarts] = useRemembered<string[]>(`flags ${name} ${search}`, []);
    const turn = (next: string[]) => {
        setStarts(next);
        scrollTo(0, 0);
    };

    // Also without a change: a time window opens. A search scans many keys, so it waits for the next letter, and is repeated less often.
    const loaded = useLoaded(async stop => {
        await new Promise(resolve => setTimeout(resolve, find === '' ? 0 : 150));
        const selection = { state: only.state, segment: only.segment, newestFirst: only.sort === 'newest' };
        return { user, ...await listFlags(source, { prefix, within, find: tidyName(find), start: starts.at(-1) ?? '' }, selection, user, rings, stop) };
    }, [source, within, rings, search, starts, user], isFiltered ? 5 * refreshSeconds : refreshSeconds);

    // The rows stay while the next ones are read, and with them what is being edited.
    const last = useRef(loaded.value);
    const page = last.current = loaded.value ?? last.current;
    const rows = page?.flags.map(flag => ({ ...flag, id: idOfBase64(flag.key) })) ?? [];
    const summaryOf = useSummaries(source, rows);
    const tried = page?.user ?? null;
    const newPrefix = mayEdit(keyspace, prefix) ? prefix : editableOf(keyspace)[0];
    const choice = (field: keyof typeof only, label: string, options: string[][]) => (
        <select aria-label={label} value={only[field]}
            onChange={event => go(to.flags(name, prefix, find, { ...only, [field]: event.currentTarget.value }), true)}>
            {options.map(([value, text]) => <option key={value} value={value}>{text}</option>)}
        </select>
    );
    if (within.length === 0) {
        return <><Heading of={keyspace} tab="Flags" prefix={prefix} /><NoRight of={keyspace} /></>;
    }

    return (
        <>
            <Heading of={keyspace} tab="Flags" prefix={prefix} />
            <div class="bar find">
                <input type="search" aria-label="Find flags" placeholder="Name or description" value={find}
                    spellcheck={false} autocapitalize="off"
                    onInput={event => go(to.flags(name, prefix, event.currentTarget.value, only), true)} />
                {newPrefix !== undefined && <button type="button" class="main" onClick={() => setCreating(true)}>New flag</button>}
                <span class="grow" />
                <span class="soft more">Times are in {zone}</span>
            </div>
            <div class="bar choices">
                {choice('state', 'State', [['', 'All'], ['on', 'On'], ['off', 'Off'], ['invalid', 'Invalid'], ['segment', 'Segments']])}
                {(segments.length > 0 || only.segment !== '') && choice('segment', 'Targeted segment', [
                    ['', 'Any segment'], ...[...new Set([...segments, only.segment])].filter(one => one !== '').map(one => [one, shortName(one)]),
                ])}
                {hasSettled(listed) && choice('sort', 'Order', [['', 'By name'], ['newest', 'Last changed first']])}
                {hasSettled(listed) && newPrefix !== undefined
                    && <button type="button" class="quiet" onClick={() => setSegmenting(true)}>New segment</button>}
            </div>
            <details class="try">
                <summary>Try a user</summary>
                <UserForm prefixes={prefixesOf(rows.map(row => plainKey(row.id)))} tryUser={setUser} />
            </details>
            <Failure problem={loaded.problem} />
            {!isFiltered && 2 * rows.filter(row => row.view?.isDefinition === false).length > rows.length && (
                <div class="notice staged">
                    <p>Most of these values are not flags. If they are settings, <a href={to.keys(name, prefix)}>open them as keys</a>.</p>
                </div>
            )}
            {page === null ? loaded.problem === null && <p class="none">Reading …</p> : rows.length > 0 && (
                <table class={copies.length > 0 ? 'flags ringed' : 'flags'} aria-busy={loaded.value === null}>
                    <thead>
                        <tr>
                            <th>Flag</th><th>Switch</th><th>Users</th><th>Who has it</th>
                            {copies.map(copy => <th key={copy.name} class="ring"><b>{copy.name}</b>{copy.regions}</th>)}
                            {copies.length > 0
                                ? <th class="urgent"><span class="unseen">Actions</span></th>
                                : <th class="last">Last change</th>}
                            {tried !== null
                                && <th class="outcome">{keyspace.isStaged ? 'As saved, for' : 'For'} <Shown of={nameOf(tried)} /></th>}
                        </tr>
                    </thead>
                    <tbody>
                        {rows.map(row =>
                            <FlagRow key={row.id} keyspace={keyspace} flag={row} summary={summaryOf(row)} user={tried} refresh={loaded.again} />)}
                    </tbody>
                </table>
            )}
            {page !== null && rows.length === 0 && (
                <p class="none" role="status">
                    {page.next !== null ? 'No match so far. There are more keys to search.'
                        : isFiltered ? 'No flag matches.' : 'There are no flags here yet.'}
                </p>
            )}
            {page !== null && (starts.length > 0 || page.next !== null) && (
                <div class="bar">
                    <button type="button" disabled={starts.length === 0} onClick={() => turn(starts.slice(0, -1))}>Previous page</button>
                    <button type="button" disabled={page.next === null || loaded.value === null} onClick={() => turn([...starts, page.next!])}>
                        Next page
                    </button>
                    <span class="soft">Page {count(starts.length + 1)}, {many(rows.length, 'flag')}</span>
                </div>
            )}
            {isSegmenting && <NewSegment keyspace={name} folder={newPrefix!} close={() => setSegmenting(false)} />}
            {isCreating && <NewFlag keyspace={keyspace} proposal={plainKey(newPrefix ?? '') + find} close={() => setCreating(false)} />}
        </>
    );
}

interface RowProps {
    keyspace: OpenKeyspace;
    flag: Listed & { id: KeyId };
    summary: Summary | null;
    user: User | null;
    refresh: () => void;
}

function FlagRow({ keyspace, flag, summary, user, refresh }: RowProps) {
    const { id, view } = flag;
    const draft = useDraft(keyspace.source, id, flag.revision, refresh);
    const [killed, setKilled] = useState<Killed | null>(null);
    const percent = draft.fields.audience?.percent ?? (view?.isDefinition ? view.percent : null);
    const [name, address, mayWrite] = [plainKey(id), to.flag(keyspace.name, id), mayEdit(keyspace, id)];
    const [copies, standings] = [copiesOf(keyspace), standingsOf(keyspace, flag.rings)];
    const isOpen = hasReview(draft) || draft.problem !== null || killed !== null;
    const onKilled = (result: Killed) => {
        setKilled(result);
        draft.forget();
        refresh();
    };
    return (
        <>
            <tr class={isOpen ? 'open' : undefined}>
                <th scope="row" class="long">
                    <a href={address}><ShownKey id={id} /></a>
                    {flag.mark && <> <GitBadge /></>}
                    {view?.description && <small><Shown of={view.description} /></small>}
                </th>
                <td class="state">
                    {view?.isSegment && <span class="tag">segment</span>}
                    {view !== null
                        && (mayWrite ? <OnSwitch draft={draft} view={view} name={name} />
                            : view.isOn !== null && (view.isOn ? 'on' : 'off'))}
                </td>
                <td class="rollout">
                    {percent !== null && (mayWrite
                        ? <Percent name={`Percentage of ${name}`} value={percent}
                            change={text => draft.set({ audience: { percent: text } })} />
                        : `${percent} %`)}
                </td>
                <td>
                    {view === null
                        ? <span class="late">Deleted, but readers still have it.</span>
                        : <Words of={view} caveat={caveatOf(keyspace, standings, view, flag.revision)} />}
                    {view !== null && view.warnings.length > 0
                        && <a class="warned" href={address}>{many(view.warnings.length, 'warning')}</a>}
                    {copies.length > 0 && summary?.committedAt !== null && <p><small><LastChange of={summary} /></small></p>}
                </td>
                {copies.map((copy, i) => (
                    <td key={copy.name} class="ring" data-name={i < copies.length - 1 ? `${copy.name}: ${copy.regions}` : copy.name}>
                        {standings[i] && <RingState of={standings[i]} saved={view} />}
                    </td>
                ))}
                {copies.length > 0
                    ? <td class="urgent"><KillButton keyspace={keyspace} id={id} metadata={flag.mark} standings={standings} done={onKilled} /></td>
                    : <td class="change"><LastChange of={summary} /></td>}
                {user !== null && <td class="outcome">
                    {view?.isSegment ? null : flag.result === null ? view && <span class="soft">another prefix</span> : <Outcome of={flag.result} />}
                </td>}
            </tr>
            {isOpen && (
                <tr class="inside">
                    <td colSpan={copies.length + (user === null ? 5 : 6)}>
                        <Failure problem={draft.problem} />
                        {draft.isOpen && <GitNotice metadata={flag.mark} />}
                        {hasReview(draft) && <Review keyspace={keyspace} id={id} draft={draft} />}
                        {killed !== null && <KilledNotice keyspace={keyspace.name} id={id} of={killed} standings={standings} />}
                    </td>
                </tr>
            )}
        </>
    );
}
