import { useRef, useState } from 'preact/hooks';
import { get, me, post, type Problem } from '../api';
import { bytesOf, field, idOf, idOfText, isEqual, type KeyId, toText } from '../bytes';
import { type Attempt, type Entry, entryOf, isConflict, isUncertain, newAttempt, write } from '../data';
import { Difference } from '../diff';
import { flagOf, switched, withPercent } from '../flag';
import { count } from '../format';
import { useLoaded } from '../load';
import { asProblem, Failure, Switch } from '../parts';
import { go, keyIn, route, to } from '../router';
import { plainKey, Shown, ShownKey } from '../shown';

const pageSize = 200;
const refreshSeconds = 3;

/** What OFREP says of one flag. */
interface Evaluation {
    key: string;
    value?: unknown;
    variant?: string;
    reason?: string;
    errorCode?: string;
    errorDetails?: string;
    metadata?: { enabled?: boolean };
}

interface User {
    targetingKey: string;
    groups: string[];
}

async function readFlags(keyspace: string, prefix: KeyId, stop: AbortSignal) {
    const page = await get<{ entries: Record<string, unknown>[]; cursor?: string }>(`v1/${keyspace}?limit=${pageSize}&prefix=${prefix}`, stop);
    return { rows: page.entries.map(json => ({ id: idOf(field(json, 'key')!), entry: entryOf(json) })), hasMore: page.cursor !== undefined };
}

async function evaluate(keyspace: string, user: User): Promise<Map<string, Evaluation>> {
    const { flags } = await (await post(`flags/${keyspace}/ofrep/v1/evaluate/flags`, { context: user })).json() as { flags: Evaluation[] };
    return new Map(flags.map(flag => [idOfText(flag.key), flag]));
}

export function FlagsPage({ keyspace }: { keyspace: string }) {
    const prefix = keyIn(route.value, 'prefix');
    const [user, setUser] = useState<User | null>(null);
    const flags = useLoaded(stop => readFlags(keyspace, prefix, stop), [keyspace, prefix], refreshSeconds);

    // Also without a change: a time window opens, or the node that evaluates catches up.
    const tried = useLoaded(async () => user === null ? null : evaluate(keyspace, user), [keyspace, user], user === null ? 0 : refreshSeconds);
    const refresh = () => {
        flags.again();
        tried.again();
    };
    const rows = flags.value?.rows;
    return (
        <main>
            <nav class="crumbs" aria-label="Where this is"><a href="#/keyspaces">Keyspaces</a><a href={to.keys(keyspace)}>{keyspace}</a></nav>
            <h1>Flags</h1>
            <div class="bar">
                <input type="search" aria-label="Flags that begin with" placeholder="Flags that begin with …" value={toText(bytesOf(prefix)) ?? plainKey(prefix)} spellcheck={false} autocapitalize="off"
                    onInput={event => go(to.flags(keyspace, idOfText(event.currentTarget.value)), true)} />
                <span class="grow" />
                <UserForm tryUser={setUser} />
            </div>
            <Failure problem={flags.problem} />
            <Failure problem={tried.problem} />
            {rows === undefined ? flags.problem === null && <p class="none">Reading …</p> : rows.length > 0 && (
                <table class="flags">
                    <thead><tr><th>Flag</th><th>State</th><th>Users</th><th class="more">Other rules</th>{user !== null && <th>For <Shown of={user.targetingKey} /></th>}</tr></thead>
                    <tbody>
                        {rows.map(({ id, entry }) => <FlagRow key={id} keyspace={keyspace} id={id} latest={entry} refresh={refresh} result={user === null ? undefined : tried.value?.get(id) ?? null} />)}
                    </tbody>
                </table>
            )}
            {rows?.length === 0 && <p class="none">{prefix === '' ? 'This keyspace is empty. A flag is a key with the value on or off, or with a definition in JSON.' : 'No flag begins like that.'}</p>}
            {flags.value?.hasMore && <p class="none">There are more flags. Type the beginning of a name to see them.</p>}
        </main>
    );
}

function UserForm({ tryUser }: { tryUser: (user: User) => void }) {
    const [name, setName] = useState('');
    const [groups, setGroups] = useState('');
    return (
        <form class="bar" onSubmit={event => {
            event.preventDefault();
            tryUser({ targetingKey: name, groups: groups.split(',').map(group => group.trim()).filter(group => group !== '') });
        }}>
            <input aria-label="User" placeholder="User" value={name} onInput={event => setName(event.currentTarget.value)} spellcheck={false} autocapitalize="off" />
            <input aria-label="Groups" placeholder="Groups, with commas" value={groups} onInput={event => setGroups(event.currentTarget.value)} spellcheck={false} autocapitalize="off" />
            <button disabled={name === ''}>Try this user</button>
        </form>
    );
}

/** A change that is not saved yet, with the entry that it was made from: that revision is the condition of the write. */
interface Edit {
    of: Entry;
    isTurned: boolean;

    /** As typed; null if it was not. */
    percent: string | null;
}

const isPercent = (text: string): boolean => /^\d+(\.\d+)?$/.test(text) && Number(text) <= 100;

function valueOf({ of, isTurned, percent }: Edit, id: KeyId): Uint8Array {
    const value = isTurned ? switched(of.value) : of.value;
    return percent === null || !isPercent(percent) || Number(percent) === flagOf(value)!.percent ? value : withPercent(value, toText(bytesOf(id)) ?? plainKey(id), Number(percent));
}

interface RowProps {
    keyspace: string;
    id: KeyId;
    latest: Entry;

    /** Undefined while no user is tried; null without a result. */
    result: Evaluation | null | undefined;
    refresh: () => void;
}

function FlagRow({ keyspace, id, latest, result, refresh }: RowProps) {
    const [edit, setEdit] = useState<Edit | null>(null);
    const [written, setWritten] = useState<Entry | null>(null);
    const [busy, setBusy] = useState(false);
    const [problem, setProblem] = useState<Problem | null>(null);

    // Kept while the outcome is uncertain, so that a second try cannot write twice.
    const attempt = useRef<Attempt | null>(null);

    // The list has the entry from before a save until it is read again.
    const before = useRef(0);
    const current = written !== null && latest.revision === before.current ? written : latest;
    const value = edit === null ? current.value : valueOf(edit, id);
    const flag = flagOf(value);
    const name = plainKey(id);
    const change = (next: Partial<Edit> | null) => {
        if (!busy) {
            attempt.current = null;
            setProblem(null);
            setEdit(next === null ? null : { of: current, isTurned: false, percent: null, ...isOpen ? edit : {}, ...next });
        }
    };
    const isWrong = edit !== null && edit.percent !== null && !isPercent(edit.percent) && (edit.percent !== '' || flagOf(edit.of.value)!.percent !== null);
    const isOpen = edit !== null && (isWrong || !isEqual(value, edit.of.value));
    const save = async ({ of }: Edit) => {
        setBusy(true);
        setProblem(null);
        attempt.current ??= newAttempt(of);
        try {
            const revision = await write(keyspace, id, value, of, attempt.current);
            before.current = of.revision;
            setWritten({ ...of, value, revision });
            setEdit(null);
        } catch (error) {
            const failure = asProblem(error);
            setProblem(failure);
            if (isConflict(failure)) {
                setEdit(null);
            }
        } finally {
            setBusy(false);
            refresh();
        }
    };

    // An edit that changes nothing must not hide what others save.
    const shown = isOpen ? flag : flagOf(current.value);
    const typed = edit !== null && (isOpen || edit.of.revision === current.revision) ? edit.percent : null;
    const columns = result === undefined ? 4 : 5;
    return (
        <>
            <tr>
                <th scope="row" class="long"><a href={to.key(keyspace, id)}><ShownKey id={id} /></a>{shown?.description && <small><Shown of={shown.description} /></small>}</th>
                {shown === null ? <td colSpan={2} class="soft">{latest.large !== null || latest.value.length > 64 * 1024 ? 'too large to show' : 'not a flag'}</td> : me.value?.mayWrite ? (
                    <>
                        <td><Switch on={shown.isOn} name={`${name} is on`} label={shown.isOn ? 'on' : 'off'} change={() => change({ isTurned: !(isOpen && edit.isTurned) })} /></td>
                        <td>
                            <input inputMode="decimal" aria-label={`Percentage of ${name}`} placeholder={shown.rules.length === 0 ? 'all' : ''} value={typed ?? shown.percent ?? ''}
                                onInput={event => change({ percent: event.currentTarget.value })} /> %
                        </td>
                    </>
                ) : <><td>{shown.isOn ? 'on' : 'off'}</td><td>{shown.percent !== null ? `${shown.percent} %` : shown.rules.length === 0 && 'all'}</td></>}
                <td class="more soft"><Shown of={shown?.rules.join(', ') ?? ''} /></td>
                {result !== undefined && <td>{result !== null && <Result of={result} />}</td>}
            </tr>
            {(isOpen || problem !== null) && (
                <tr class="inside">
                    <td colSpan={columns}>
                        <div class="preview">
                            {isWrong ? <p class="notice attention" role="status">A percentage is a number from 0 to 100.</p> : isOpen && <Difference old={edit.of.value} next={value} />}
                            {problem !== null && isConflict(problem)
                                ? <p class="notice attention" role="alert">Somebody else changed this flag meanwhile, so your change was not saved. This is the flag at revision {count(current.revision)}.</p>
                                : <Failure problem={problem}>{problem !== null && isUncertain(problem) && ' The change may have happened. Save again: it takes effect only once.'}</Failure>}
                            {isOpen && (
                                <div class="buttons left">
                                    <button type="button" class="main" disabled={busy || isWrong} onClick={() => void save(edit)}>{busy ? 'Saving …' : 'Save'}</button>
                                    <button type="button" disabled={busy} onClick={() => change(null)}>Discard</button>
                                </div>
                            )}
                        </div>
                    </td>
                </tr>
            )}
        </>
    );
}

const reasons: Record<string, string> = { DISABLED: 'switched off', STATIC: 'for all', SPLIT: 'by percentage', TARGETING_MATCH: 'by its rules' };

function Result({ of }: { of: Evaluation }) {
    if (of.errorCode !== undefined) {
        return <span class="bad"><Shown of={of.errorDetails ?? of.errorCode} /></span>;
    }

    const isOn = of.metadata?.enabled ?? of.value === true;
    return <><b>{isOn ? 'on' : 'off'}{of.variant !== undefined && <>, variant <Shown of={of.variant} /></>}</b> <small>{reasons[of.reason ?? '']}</small></>;
}
