import { useEffect, useRef, useState } from 'preact/hooks';
import { get, me, type Problem } from '../api';
import {
    type AuditRow, type Change, type Filter, keyOf, maxChanges, type Origin, originOf, readAudit, readMoreRows, type Rows, useWords,
} from '../audit';
import { exportAudit } from '../auditFile';
import { type ChangeWords, Described, Parts } from '../changes';
import { count, localTime, many, moment, zone } from '../format';
import { may } from '../keyspace';
import { hasSettled, useLoaded } from '../load';
import { Badge } from '../look';
import { asProblem, Failure } from '../parts';
import type { Rollout } from '../rollouts';
import { useRemembered } from '../returning';
import { go, route, textIn, to } from '../router';
import { Shown, ShownKey, ShownWriter, tidyName } from '../shown';
import { UndoDialog } from '../undo/dialog';
import { type Outcome, UndoOutcome } from '../undo/outcome';
import type { UndoTarget } from '../undo/routes';

const pageSize = 50;

/** Of one row that is opened. The export has all. */
const maxOpened = 2_000;
const maxOpenedRevisions = 500;

/** Who changed what, the newest first. */
export function AuditPage() {
    const [keyspace, by, key, from, until] = ['keyspace', 'principal', 'key', 'from', 'until'].map(name => textIn(route.value, name));
    const filter = { keyspace, by, key, from, until } as Filter;
    const search = JSON.stringify(filter);
    const [withSteps, setWithSteps] = useState(false);
    const [turn, setTurn] = useState(0);
    const { found, isReading, problem, setProblem, readOlder } = useRows(filter, withSteps, turn);
    const staged = useLoaded(stop => get<{ rollouts: Rollout[] }>('api/rollouts', stop), []);
    const isReady = found !== null && hasSettled(staged);
    const all = isReady ? found.rows.map(made => ({ made, origin: originOf(made, staged.value?.rollouts ?? []) })) : [];
    const { wordsOf, isAwaited } = useWords(all.filter(row => !row.origin.isCopy).map(row => row.made));

    // A row appears together with its words, which would otherwise move the buttons below it.
    const awaited = all.findIndex(row => !row.origin.isCopy && isAwaited(row.made));
    const rows = awaited < 0 ? all : all.slice(0, awaited);
    const isComplete = isReady && !isReading && awaited < 0;
    const [chosen, setChosen] = useState<UndoTarget | null>(null);
    const [outcome, setOutcome] = useState<Outcome | null>(null);
    const undoing = chosen ?? linkedUndo(filter.keyspace);
    const closeUndo = () => chosen === null ? go(to.audit(filter.keyspace), true) : setChosen(null);
    const report = (next: Outcome) => {
        setOutcome(next);
        setTurn(old => next.state === 'running' ? old : old + 1);
    };
    const find = (event: Event) => {
        event.preventDefault();
        const fields = new FormData(event.currentTarget as HTMLFormElement);
        const field = (name: string) => tidyName(String(fields.get(name)));
        const time = (name: string, moreMs = 0) => field(name) && new Date(Date.parse(field(name)) + moreMs).toISOString();

        // The period includes its last minute.
        const address = to.audit(field('keyspace'), field('principal'), { key: field('key'), from: time('from'), until: time('until', 59_999) });
        if (address === location.hash) {
            setTurn(turn + 1);
        } else {
            go(address);
        }
    };
    return (
        <main>
            <h1>Audit</h1>
            {!may('ReadAudit') && <p>These are the changes of the keys that you may change.</p>}
            <form class="bar fields" onSubmit={find} key={search}>
                <Field label="By" name="principal" value={filter.by} hint="Any part of a name" />
                <Field label="Key" name="key" value={filter.key} hint="Any part of a name" />
                <Field label="Keyspace" name="keyspace" value={filter.keyspace} hint="Its whole name" />
                <Time label="From" name="from" value={filter.from} />
                <Time label="Until" name="until" value={filter.until} />
                <button>Search</button>
                <Export filter={filter} fail={setProblem} />
                <span class="grow" />
                <button type="button" class="chip" aria-pressed={withSteps} onClick={() => setWithSteps(!withSteps)}>Steps of rollouts</button>
            </form>
            {problem?.status === 403 ? <p class="none">You may change no key here.</p>
                : problem?.title === 'KeyspaceNotFound' ? <p class="none">There is no such keyspace. Give its whole name.</p> : <Failure problem={problem} />}
            {outcome !== null && undoing === null && <UndoOutcome of={outcome} preview={setChosen} />}
            {rows.length > 0 && (
                <section class="card">
                    <table class="audit">
                        <thead>
                            <tr>
                                <th>Time</th><th>By</th><th>Change</th><th class="more">Keyspace</th><th class="n more">Revision</th>
                                <th><span class="unseen">Actions</span></th>
                            </tr>
                        </thead>
                        <tbody>
                            {rows.map(row => <Row key={row.made.revision} {...row} part={filter.key} words={wordsOf(row.made)} undo={setChosen} />)}
                        </tbody>
                    </table>
                </section>
            )}
            {!isComplete && problem === null
                && <p class="none" role="status">{found?.before ? `Searching before revision ${count(found.before)} …` : 'Reading …'}</p>}
            {found?.rows.length === 0 && found.before === null && <p class="none">{Date.parse(filter.from) > Date.parse(filter.until) ? 'The period ends before it starts.' : 'No change matches.'}</p>}
            {isComplete && found.before !== null && <button type="button" class="quiet" onClick={readOlder}>Older changes</button>}
            {found?.retainedFrom != null && <p class="none">The change log begins at revision {count(found.retainedFrom)}.</p>}
            {undoing !== null && <UndoDialog key={undoing.revision} of={undoing} report={report} close={closeUndo} />}
        </main>
    );
}

/** The change that a link from the history of a key names. */
function linkedUndo(keyspace: string): UndoTarget | null {
    const revision = Number(textIn(route.value, 'undo'));
    return me.value?.mayWrite && revision > 0 && /^\w[\w.-]*$/.test(keyspace) ? { keyspace, revision } : null;
}

/** Searches until the page is full or the log ends. A user who returns gets as many rows as they had. */
function useRows(filter: Filter, withSteps: boolean, turn: number) {
    const search = JSON.stringify([filter, withSteps]);
    const [remembered, remember] = useRemembered(`audit ${search}`, pageSize);
    const [found, setFound] = useState<Rows | null>(null);
    const [isReading, setReading] = useState(true);
    const [problem, setProblem] = useState<Problem | null>(null);
    const owner = useRef<AbortController | null>(null);
    const load = async (known: Rows | null, wanted: number) => {
        owner.current?.abort();
        const { signal } = owner.current = new AbortController();
        remember(wanted);
        setFound(known);
        setReading(true);
        setProblem(null);
        try {
            do {
                known = await readMoreRows(filter, withSteps, known, pageSize, signal);
                setFound(known);
            } while (known.rows.length < wanted && known.before !== null);
        } catch (error) {
            if (signal.aborted) {
                return;
            }

            setProblem(asProblem(error));
        }

        setReading(false);
    };
    useEffect(() => {
        void load(null, remembered);
        return () => owner.current?.abort();
    }, [search, turn]);
    return { found, isReading, problem, setProblem, readOlder: () => void load(found, found!.rows.length + pageSize) };
}

const Field = ({ label, name, value, hint }: { label: string; name: string; value: string; hint: string }) =>
    <label>{label}<input type="search" name={name} placeholder={hint} defaultValue={value} spellcheck={false} autocapitalize="off" /></label>;

const Time = ({ label, name, value }: { label: string; name: string; value: string }) => (
    <label>
        {label}
        <input type="datetime-local" name={name} title={zone} max="9999-01-01T00:00" defaultValue={Date.parse(value) ? localTime(value) : ''} />
    </label>
);

function Export({ filter, fail }: { filter: Filter; fail: (problem: Problem) => void }) {
    const [rows, setRows] = useState<number | null>(null);
    const owner = useRef(new AbortController()).current;
    useEffect(() => () => owner.abort(), []);
    const start = () => {
        setRows(0);
        void exportAudit(filter, setRows, owner.signal).catch(error => owner.signal.aborted || fail(asProblem(error))).finally(() => setRows(null));
    };
    return <button type="button" disabled={rows !== null} onClick={start}>{rows === null ? 'Export as CSV' : `${many(rows, 'change')} …`}</button>;
}

/** @param part Of the names of the keys that were searched for. */
function Row({ made, origin, words, part, undo }: {
    made: AuditRow;
    origin: Origin;
    words: (ChangeWords | null)[];
    part: string;
    undo: (target: UndoTarget) => void;
}) {
    const [isOpen, setOpen] = useState(false);
    const isBatched = made.revisions.length > 1;
    const span = Math.min(made.revisions.length, maxOpenedRevisions);
    const filter = { key: part, by: made.principal ?? '', batch: made.batch ?? '' };
    const whole = useLoaded(async stop => isOpen ? readAudit(filter, made.revision + 1, span, maxOpened, stop) : null, [isOpen]);
    const changes = whole.value?.revisions.filter(one => made.revisions.includes(one.revision)).flatMap(one => one.changes).slice(0, maxOpened)
        ?? made.changes.slice(0, maxChanges);
    return (
        <tr>
            <td><time dateTime={made.committedAt}>{moment(made.committedAt)}</time></td>
            <td>{made.isStep ? <span class="soft">the hub</span>
                : made.principal === undefined ? <span class="soft" title="No name was recorded: an expiry, a cluster without certificates, or a change from before the hub recorded names">-</span> : <a href={to.audit('', made.principal)}><ShownWriter of={made.principal} /></a>}</td>
            <td>
                {(isBatched || made.changeCount > maxChanges) && <Extent of={made} />}
                {changes.map((change, i) =>
                    <div key={i}><What change={change} origin={origin} words={words[i] ?? null} /></div>)}
                {whole.value !== null && changes.length < made.changeCount
                    && <div class="soft"><code>qs audit --keys</code> lists all {count(made.changeCount)}.</div>}
                {(isOpen || made.changeCount > changes.length) && (
                    <button type="button" class="quiet" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
                        {isOpen ? 'Show fewer' : `and ${count(made.changeCount - changes.length)} more`}
                    </button>
                )}
                <Failure problem={whole.problem} />
                {made.overriddenGuards !== undefined && <div class="bad">overrode the guard {made.overriddenGuards}</div>}
                {made.keyspace !== undefined
                    && <small class="less">{origin.name}{origin.note && ` (${origin.note})`}, revision {count(made.revision)}</small>}
            </td>
            <td class="more">
                {origin.name === undefined ? <span class="soft">deleted since</span> : <a href={to.audit(origin.name)}>{origin.name}</a>}
                {origin.note && <div><small>{origin.note}</small></div>}
            </td>
            <td class="n more">{isBatched && `${count(made.revisions.at(-1)!)}–`}{count(made.revision)}</td>
            <td class="actions">
                {made.mayUndo && (
                    <button type="button" aria-label={`Undo the change of revision ${made.revision}`}
                        onClick={() => undo({ keyspace: origin.name!, revision: made.revision })}>Undo</button>
                )}
            </td>
        </tr>
    );
}

function Extent({ of: { changeCount, putCount, deleteCount, revisions } }: { of: AuditRow }) {
    const prefixes = changeCount - (putCount ?? changeCount) - (deleteCount ?? 0);
    return (
        <div class="extent">
            {putCount == null && <Badge tone="active">{many(changeCount, 'key')}</Badge>}
            {!!putCount && <Badge tone="active">{count(putCount)} put</Badge>}
            {!!deleteCount && <Badge tone="attention">{count(deleteCount)} deleted</Badge>}
            {prefixes > 0 && <Badge tone="attention">{count(prefixes)} {prefixes === 1 ? 'prefix' : 'prefixes'} deleted</Badge>}
            {revisions.length > 1 && <Badge>{count(revisions.length)} transactions</Badge>}
        </div>
    );
}

/** A key that the user may read leads to its history. */
function What({ change, origin, words }: { change: Change; origin: Origin; words: ChangeWords | null }) {
    const key = keyOf(change);
    if (key === null) {
        return <>keyspace {change.keyspace}</>;
    }

    if (origin.isOfRollout) {
        const what = key.id.endsWith('/state') ? 'rollout' : key.verb === 'set' ? 'steered the rollout' : 'took the order';
        return <>{what}{words?.parts[0] && <>: <Shown of={words.parts[0].after!} /></>}</>;
    }

    const name = <code><ShownKey id={key.id} />{key.isPrefix && '…'}</code>;
    return (
        <>
            {words?.verb ?? key.verb}{' '}
            {words === null || origin.name === undefined ? name
                : <a href={(words.isFlag ? to.flag : to.key)(origin.name, key.id)}>{name}</a>}
            <Described of={words} />
            {words !== null && <Parts of={words} />}
        </>
    );
}
