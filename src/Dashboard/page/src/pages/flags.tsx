// The flags of a keyspace: who has each, and the two changes that are made most often.
import { useEffect, useRef, useState } from 'preact/hooks';
import { me, type Problem } from '../api';
import { fromBase64, idOfBase64, idOfText, type KeyId } from '../bytes';
import { newAttempt, write } from '../data';
import { refreshSeconds, useDraft } from '../flags/draft';
import { OnSwitch, Percent } from '../flags/fields';
import { hasReview, Review, Words } from '../flags/review';
import { type Listed, listFlags, previewFlag, type User } from '../flags/routes';
import { nameOf, Outcome, prefixesOf, UserForm } from '../flags/user';
import { count, many, zone } from '../format';
import { useLoaded } from '../load';
import { asProblem, Failure } from '../parts';
import { StagedNotice, useStaged } from '../rollouts';
import { go, keyIn, route, textIn, to } from '../router';
import { plainKey, Shown, ShownKey } from '../shown';
import { LastChange, type Summary, useSummaries } from '../summaries';

export function FlagsPage({ keyspace }: { keyspace: string }) {
    const prefix = keyIn(route.value, 'prefix');
    const find = textIn(route.value, 'find');
    const [user, setUser] = useState<User | null>(null);
    const [isCreating, setCreating] = useState(false);

    // Where each page after the first starts, for one search.
    const [pages, setPages] = useState<{ of: string; starts: string[] }>({ of: '', starts: [] });
    const search = JSON.stringify([prefix, find]);
    const starts = pages.of === search ? pages.starts : [];
    const turn = (next: string[]) => {
        setPages({ of: search, starts: next });
        scrollTo(0, 0);
    };

    // Also without a change: a time window opens. A search scans many keys, so it waits for the next letter, and is repeated less often.
    const loaded = useLoaded(async stop => {
        await new Promise(resolve => setTimeout(resolve, find === '' ? 0 : 150));
        return { user, ...await listFlags(keyspace, prefix, find, starts.at(-1) ?? '', user, stop) };
    }, [keyspace, search, starts, user], find === '' ? refreshSeconds : 5 * refreshSeconds);

    // The rows stay while the next ones are read, and with them what is being edited.
    const last = useRef(loaded.value);
    const page = last.current = loaded.value ?? last.current;
    const rows = page?.flags.map(flag => ({ ...flag, id: idOfBase64(flag.key) })) ?? [];
    const summaryOf = useSummaries(keyspace, rows);
    const tried = page?.user ?? null;
    const staged = useStaged(keyspace);
    return (
        <main>
            <nav class="crumbs" aria-label="Where this is"><a href="#/flags">All keyspaces</a></nav>
            <h1>
                Flags in <a href={to.keys(keyspace)}>{keyspace}</a>{prefix !== '' && <> <span class="soft">›</span> <ShownKey id={prefix} /></>}
            </h1>
            <StagedNotice keyspace={keyspace} staged={staged} same={other => to.flags(other, prefix)} />
            <div class="bar">
                <input type="search" aria-label="Find flags" placeholder="Any part of a name" value={find}
                    spellcheck={false} autocapitalize="off"
                    onInput={event => go(to.flags(keyspace, prefix, event.currentTarget.value), true)} />
                {me.value?.mayWrite && <button type="button" class="main" onClick={() => setCreating(true)}>New flag</button>}
                <span class="grow" />
                <span class="soft">Times are in {zone}</span>
            </div>
            <details class="try" open={innerWidth > 640}>
                <summary>Try a user</summary>
                <UserForm prefixes={prefixesOf(rows.map(row => plainKey(row.id)))} tryUser={setUser} />
            </details>
            <Failure problem={loaded.problem} />
            {page === null ? loaded.problem === null && <p class="none">Reading …</p> : rows.length > 0 && (
                <table class="flags" aria-busy={loaded.value === null}>
                    <thead>
                        <tr>
                            <th>Flag</th><th>State</th><th>Rollout</th><th>Who has it</th><th>Last change</th>
                            {tried !== null && <th class="outcome">For <Shown of={nameOf(tried)} /></th>}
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
                        : find === '' ? 'There are no flags here yet.' : 'No name contains that.'}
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
            {isCreating && <NewFlag keyspace={keyspace} proposal={plainKey(prefix) + find} close={() => setCreating(false)} />}
        </main>
    );
}

interface RowProps {
    keyspace: string;
    flag: Listed & { id: KeyId };
    summary: Summary | null;
    user: User | null;
    refresh: () => void;
}

function FlagRow({ keyspace, flag, summary, user, refresh }: RowProps) {
    const draft = useDraft(keyspace, flag.id, flag.revision, refresh);
    const { view } = flag;
    const percent = draft.fields.audience?.percent ?? view.percent;
    const name = plainKey(flag.id);
    const mayWrite = me.value?.mayWrite;
    return (
        <>
            <tr class={hasReview(draft) ? 'open' : undefined}>
                <th scope="row" class="long">
                    <a href={to.flag(keyspace, flag.id)}><ShownKey id={flag.id} /></a>
                    {view.description && <small><Shown of={view.description} /></small>}
                </th>
                <td class="state">
                    {mayWrite ? <OnSwitch draft={draft} view={view} name={name} /> : view.isOn !== null && (view.isOn ? 'on' : 'off')}
                </td>
                <td class="rollout">
                    {percent !== null && (mayWrite
                        ? <Percent name={`Percentage of ${name}`} value={percent}
                            change={text => draft.set({ audience: { percent: text } })} />
                        : `${percent} %`)}
                </td>
                <td>
                    <Words of={view} />
                    {view.warnings.length > 0 &&
                        <a class="warned" href={to.flag(keyspace, flag.id)}>{many(view.warnings.length, 'warning')}</a>}
                </td>
                <td class="change"><LastChange of={summary} /></td>
                {user !== null && <td class="outcome">
                    {flag.result === null ? <span class="soft">another prefix</span> : <Outcome of={flag.result} />}
                </td>}
            </tr>
            {(hasReview(draft) || draft.problem !== null) && (
                <tr class="inside"><td colSpan={user === null ? 5 : 6}><Failure problem={draft.problem} /><Review draft={draft} /></td></tr>
            )}
        </>
    );
}

function NewFlag({ keyspace, proposal, close }: { keyspace: string; proposal: string; close: () => void }) {
    const dialog = useRef<HTMLDialogElement>(null);
    const [name, setName] = useState(proposal);
    const [description, setDescription] = useState('');
    const [busy, setBusy] = useState(false);
    const [problem, setProblem] = useState<Pick<Problem, 'message'> | null>(null);
    useEffect(() => dialog.current!.showModal(), []);
    const create = async () => {
        const id = idOfText(name.trim());
        setBusy(true);
        setProblem(null);
        try {
            const preview = await previewFlag(keyspace, id, { value: null, fields: { description: description.trim() }, isOn: null });
            const refusal = preview.entry === null ? preview.refusal : 'A flag with this name exists already.';
            if (refusal !== null) {
                setProblem({ message: refusal });
                return;
            }

            await write(keyspace, id, fromBase64(preview.value), null, newAttempt(null));
            go(to.flag(keyspace, id));
        } catch (error) {
            setProblem(asProblem(error));
        } finally {
            setBusy(false);
        }
    };
    return (
        <dialog ref={dialog} onClose={close} aria-labelledby="question">
            <form onSubmit={event => {
                event.preventDefault();
                void create();
            }}>
                <h2 id="question">New flag</h2>
                <label>
                    Name
                    <input value={name} onInput={event => setName(event.currentTarget.value)} autocomplete="off"
                        spellcheck={false} autocapitalize="off" />
                </label>
                <label>
                    Description
                    <input value={description} onInput={event => setDescription(event.currentTarget.value)} autocomplete="off" />
                </label>
                <p class="soft">Use the name that the application asks for. The flag is off until you switch it on.</p>
                {problem !== null && <p class="notice failed" role="alert"><Shown of={problem.message} /></p>}
                <div class="buttons">
                    <button type="button" onClick={() => dialog.current!.close()}>Cancel</button>
                    <button class="main" disabled={busy || name.trim() === ''}>Create</button>
                </div>
            </form>
        </dialog>
    );
}
