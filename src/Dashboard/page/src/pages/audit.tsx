import { useEffect, useRef, useState } from 'preact/hooks';
import { get, type Problem } from '../api';
import { type Change, keyOf, type Made, maxChanges, type Origin, originOf, useWords } from '../audit';
import { type ChangeWords, Described, Parts } from '../changes';
import { count, moment } from '../format';
import { may } from '../keyspace';
import { useLoaded } from '../load';
import { asProblem, Failure } from '../parts';
import type { Rollout } from '../rollouts';
import { go, route, to } from '../router';
import { Shown, ShownKey, ShownWriter } from '../shown';

const pageSize = 50;

/** Each searches for a bounded time, and may find nothing in it. */
const maxQuestions = 10;

interface Part {
    revisions: Made[];
    before?: number;
    retainedFrom?: number;
}

/** Who changed what, the newest first. */
export function AuditPage() {
    const [keyspace, principal] = ['keyspace', 'principal'].map(name => decodeURIComponent(route.value.query.get(name) ?? '')) as [string, string];
    const [made, setMade] = useState<Made[] | null>(null);
    const [last, setLast] = useState<Part | null>(null);
    const [problem, setProblem] = useState<Problem | null>(null);
    const [turn, setTurn] = useState(0);
    const owner = useRef<AbortController | null>(null);
    const load = async (before: number | null) => {
        owner.current?.abort();
        const mine = owner.current = new AbortController();
        try {
            let part: Part = { revisions: [] };
            let next = before;
            for (let question = 0; question < maxQuestions && part.revisions.length === 0 && (question === 0 || next !== null); question++) {
                const filters = Object.entries({ keyspace, principal, before: next === null ? '' : String(next) }).filter(([, value]) => value !== '');
                part = await get<Part>(`v1?history&limit=${pageSize}${filters.map(([name, value]) => `&${name}=${encodeURIComponent(value)}`).join('')}`, mine.signal);
                next = part.before ?? null;
            }

            setMade(old => before === null ? part.revisions : [...old ?? [], ...part.revisions]);
            setLast(part);
            setProblem(null);
        } catch (error) {
            if (!mine.signal.aborted) {
                setProblem(asProblem(error));
            }
        }
    };
    useEffect(() => {
        setMade(null);
        setLast(null);
        void load(null);
        return () => owner.current?.abort();
    }, [keyspace, principal, turn]);
    const [withSteps, setWithSteps] = useState(false);
    const staged = useLoaded(stop => get<{ rollouts: Rollout[] }>('api/rollouts', stop), []);
    const isReady = made !== null && (staged.value ?? staged.problem) !== null;
    const all = isReady ? made.map(one => ({ made: one, origin: originOf(one, staged.value?.rollouts ?? []) })) : [];
    const rows = all.filter(row => withSteps || !row.origin.isStep);
    const steps = all.filter(row => row.origin.isStep).length;
    const wordsOf = useWords(rows.filter(row => !row.origin.isCopy).map(row => row.made));
    const filter = (event: Event) => {
        event.preventDefault();
        const fields = new FormData(event.currentTarget as HTMLFormElement);
        const address = to.audit(String(fields.get('keyspace')).trim(), String(fields.get('principal')).trim());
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
            <form class="bar" onSubmit={filter} key={`${keyspace}/${principal}`}>
                <input type="search" name="keyspace" aria-label="Keyspace" placeholder="Of all keyspaces" defaultValue={keyspace} spellcheck={false} autocapitalize="off" />
                <input type="search" name="principal" aria-label="By" placeholder="By everybody" defaultValue={principal} spellcheck={false} autocapitalize="off" />
                <button>Show the newest</button>
                <span class="grow" />
                {steps > 0 && (
                    <button type="button" class="chip" aria-pressed={withSteps} onClick={() => setWithSteps(!withSteps)}>
                        Steps of rollouts ({count(steps)})
                    </button>
                )}
            </form>
            {problem?.status === 403 ? <p class="none">You may change no key here.</p> : <Failure problem={problem} />}
            {!isReady ? problem === null && <p class="none">Reading …</p> : made.length > 0 && (
                <table class="audit">
                    <thead><tr><th>Time</th><th>By</th><th>Change</th><th class="more">Keyspace</th><th class="n more">Revision</th></tr></thead>
                    <tbody>{rows.map(row => <Row key={row.made.revision} {...row} words={wordsOf(row.made)} />)}</tbody>
                </table>
            )}
            {made?.length === 0 && last?.before === undefined && <p class="none">No such change is retained.</p>}
            {last?.before !== undefined && (
                <button type="button" class="quiet" onClick={() => void load(last.before!)}>
                    {last.revisions.length === 0 ? `Nothing found back to revision ${count(last.before)}: look further` : 'Older changes'}
                </button>
            )}
            {last?.retainedFrom !== undefined && <p class="none">The change log begins at revision {count(last.retainedFrom)}.</p>}
        </main>
    );
}

function Row({ made, origin, words }: { made: Made; origin: Origin; words: (ChangeWords | null)[] }) {
    return (
        <tr>
            <td><time dateTime={made.committedAt}>{moment(made.committedAt)}</time></td>
            <td>{origin.isStep ? <span class="soft">the hub</span>
                : made.principal === undefined ? <span class="soft" title="No name was recorded: an expiry, a cluster without certificates, or a certificate with version 0.1 or before qs hub upgrade">-</span> : <a href={to.audit('', made.principal)}><ShownWriter of={made.principal} /></a>}</td>
            <td>
                {made.changes.slice(0, maxChanges).map((change, i) =>
                    <div key={i}><What change={change} origin={origin} words={words[i] ?? null} /></div>)}
                {made.changeCount > maxChanges && <div class="soft">and {count(made.changeCount - maxChanges)} more</div>}
                {made.overriddenGuards !== undefined && <div class="bad">overrode the guard {made.overriddenGuards}</div>}
                {made.keyspace !== undefined
                    && <small class="less">{origin.name}{origin.note && ` (${origin.note})`}, revision {count(made.revision)}</small>}
            </td>
            <td class="more">
                {origin.name === undefined ? <span class="soft">deleted since</span> : <a href={to.audit(origin.name)}>{origin.name}</a>}
                {origin.note && <div><small>{origin.note}</small></div>}
            </td>
            <td class="n more">{count(made.revision)}</td>
        </tr>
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
