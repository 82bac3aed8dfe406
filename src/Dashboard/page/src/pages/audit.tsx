import { useEffect, useRef, useState } from 'preact/hooks';
import { get, type Problem } from '../api';
import { field, idOf } from '../bytes';
import { count, moment } from '../format';
import { asProblem, Failure } from '../parts';
import { go, route, to } from '../router';
import { ShownKey } from '../shown';

const pageSize = 50;

/** Each searches for a bounded time, and may find nothing in it. */
const maxQuestions = 10;

/** Of one revision. */
const maxChanges = 3;

type Change = Record<string, unknown> & { keyspace?: string };

interface Made {
    revision: number;
    committedAt: string;
    principal?: string;
    keyspace?: string;
    changes: Change[];
    changeCount: number;
    overriddenGuards?: string;
}

interface Part {
    revisions: Made[];
    before?: number;
    retainedFrom?: number;
}

const kinds = [['put', 'set'], ['delete', 'deleted'], ['deletePrefix', 'deleted all of']] as const;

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
            <form class="bar" onSubmit={filter} key={`${keyspace}/${principal}`}>
                <input type="search" name="keyspace" aria-label="Keyspace" placeholder="Of all keyspaces" defaultValue={keyspace} spellcheck={false} autocapitalize="off" />
                <input type="search" name="principal" aria-label="By" placeholder="By everybody" defaultValue={principal} spellcheck={false} autocapitalize="off" />
                <button>Show the newest</button>
            </form>
            <Failure problem={problem} />
            {made === null ? problem === null && <p class="none">Reading …</p> : made.length > 0 && (
                <table class="audit">
                    <thead><tr><th>Time</th><th>By</th><th>Change</th><th class="more">Keyspace</th><th class="n more">Revision</th></tr></thead>
                    <tbody>{made.map(one => <Row key={one.revision} made={one} />)}</tbody>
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

function Row({ made }: { made: Made }) {
    return (
        <tr>
            <td><time dateTime={made.committedAt}>{moment(made.committedAt)}</time></td>
            <td>{made.principal === undefined ? <span class="soft" title="No name was recorded: an expiry, a cluster without certificates, or a certificate with version 0.1 or before qs hub upgrade">-</span> : <a href={to.audit('', made.principal)}>{made.principal}</a>}</td>
            <td>
                {made.changes.slice(0, maxChanges).map((change, i) => <div key={i}><What change={change} keyspace={made.keyspace} /></div>)}
                {made.changeCount > maxChanges && <div class="soft">and {count(made.changeCount - maxChanges)} more</div>}
                {made.overriddenGuards !== undefined && <div class="bad">overrode the guard {made.overriddenGuards}</div>}
                {made.keyspace !== undefined && <small class="less">{made.keyspace}, revision {count(made.revision)}</small>}
            </td>
            <td class="more">{made.keyspace === undefined ? <span class="soft">deleted since</span> : <a href={to.audit(made.keyspace)}>{made.keyspace}</a>}</td>
            <td class="n more">{count(made.revision)}</td>
        </tr>
    );
}

/** A key leads to its history. */
function What({ change, keyspace }: { change: Change; keyspace: string | undefined }) {
    if (change.keyspace !== undefined) {
        return <>keyspace {change.keyspace}</>;
    }

    const [name, word] = kinds.find(([kind]) => field(change, kind) !== null)!;
    const id = idOf(field(change, name)!);
    return <>{word} {name === 'deletePrefix' ? <code><ShownKey id={id} />…</code> : keyspace === undefined ? <code><ShownKey id={id} /></code> : <a href={to.key(keyspace, id)}><code><ShownKey id={id} /></code></a>}</>;
}
