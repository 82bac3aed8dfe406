import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { get, Problem } from '../api';
import { field, fitsPath, type KeyId } from '../bytes';
import { type Entry, entryOf, hasPassed } from '../data';
import { Difference } from '../diff';
import { count, moment, size } from '../format';
import { markOf } from '../keys/git';
import { useLoaded } from '../load';
import { Badge } from '../look';
import { asProblem, Failure } from '../parts';
import { to } from '../router';
import { Shown, ShownWriter } from '../shown';

const pageSize = 20;
const maxQuestions = 10;
const refreshSeconds = 5;

interface Version {
    revision: number;
    committedAt?: string;
    principal?: string;
    deleted?: boolean;
    expiresAt?: string;

    /** How far it got. Only a staged keyspace has it. */
    rollout?: string;

    /** Bytes of a large value, which is not part of answers. */
    length?: number;
}

interface Part {
    versions: Version[];
    before?: number;
    retainedFrom?: number;
}

const valueOf = (version: Version | undefined): Uint8Array | null => version === undefined ? null : field(version as unknown as Record<string, unknown>, 'value');

/** The name and the meaning of each outcome that is not known to have reached all readers. */
const marks: Record<string, [string, string] | undefined> = {
    pending: ['Not served yet', 'It has not passed all rings.'],
    takenBack: ['Taken back', 'It reached a ring, and was stopped before it had passed all rings.'],
    neverServed: ['Never served', 'It was replaced or discarded before any ring had it.'],
    unknown: ['Not known', 'The history does not show whether it was served.'],
};

function Mark({ of }: { of: Version }) {
    const mark = marks[of.rollout ?? ''];
    const isStopped = of.rollout === 'takenBack' || of.rollout === 'neverServed';
    return mark === undefined ? null : <p><Badge tone={isStopped ? 'attention' : 'plain'}>{mark[0]}</Badge> <small>{mark[1]}</small></p>;
}

const entryIn = (version: Version): Entry => entryOf(version as unknown as Record<string, unknown>);

/** What a version has beside its value. A mark of `qs apply` says nothing to people. */
export function Extras({ of: { expiresAt, metadata } }: { of: Entry }) {
    return (
        <>
            {expiresAt !== null && <p class="soft">{hasPassed(expiresAt) ? 'Expired' : 'Expires'} at {moment(expiresAt)}</p>}
            {metadata !== null && markOf(metadata) === null && <p class="soft extra">Metadata: <Shown of={metadata} /></p>}
        </>
    );
}

/** Whether an expired version comes back is the user's decision, which the name of the button states. */
function PutBack({ version, restore }: { version: Version; restore: (earlier: Entry) => void }) {
    const hasExpired = version.expiresAt !== undefined && hasPassed(version.expiresAt);
    const click = () => {
        restore({ ...entryIn(version), ...hasExpired && { expiresAt: null } });
        scrollTo({ top: 0 });
    };
    return (
        <button type="button" class="quiet" onClick={click}>
            Put this back{marks[version.rollout ?? ''] !== undefined && ' anyway'}{hasExpired && ' without its expiry'}
        </button>
    );
}

/** Whether the version before a revision is known to have been served. A key that did not exist before counts as served. */
export async function wasServedBefore(keyspace: string, id: KeyId, revision: number, stop: AbortSignal): Promise<boolean> {
    let before: number | undefined = revision;
    for (let question = 0; question < maxQuestions && before !== undefined; question++) {
        const part: Part = await get<Part>(`v1/${keyspace}/${id}?history&limit=1&before=${before}`, stop);
        if (part.versions.length > 0) {
            return marks[part.versions[0]!.rollout ?? ''] === undefined;
        }

        before = part.before;
    }

    return before === undefined;
}

interface HistoryProps {
    keyspace: string;
    id: KeyId;
    revision: number;

    /** Null where nothing may be changed. */
    restore: ((earlier: Entry) => void) | null;

    /** A version in words. Its difference is then folded. */
    describe?: (value: Uint8Array) => ComponentChildren;
}

export function History({ keyspace, id, revision, restore, describe }: HistoryProps) {
    const [versions, setVersions] = useState<Version[]>([]);
    const [last, setLast] = useState<Part | null>(null);
    const [problem, setProblem] = useState<Problem | null>(null);
    const load = async (before: number | null, stop?: AbortSignal) => {
        try {
            // Each searches for a bounded time, and may find nothing in it. It also ends at a large value.
            let part: Part = { versions: [] };
            let next = before;
            const found: Version[] = [];
            const isShort = () => found.length === 0 || found.at(-1)!.length !== undefined;
            for (let question = 0; question < maxQuestions && isShort() && (question === 0 || next !== null); question++) {
                part = await get<Part>(`v1/${keyspace}/${id}?history&limit=${pageSize}${next === null ? '' : `&before=${next}`}`, stop);
                found.push(...part.versions);
                next = part.before ?? null;
            }

            setVersions(old => before === null ? found : [...old, ...found]);
            setLast(part);
            setProblem(null);
        } catch (error) {
            if (!stop?.aborted) {
                setProblem(asProblem(error));
            }
        }
    };
    useEffect(() => {
        const owner = new AbortController();
        if (fitsPath(id)) {
            void load(null, owner.signal);
        }

        return () => owner.abort();
    }, [keyspace, id, revision]);

    // A rollout changes the marks without a new revision of the key. One page is read again, and older pages stay as they are.
    const isMoving = versions.slice(0, pageSize).some(version => version.rollout === 'pending') || versions[0]?.rollout === 'takenBack';
    const fresh = useLoaded(
        async stop => isMoving ? await get<Part>(`v1/${keyspace}/${id}?history&limit=${pageSize}`, stop) : null,
        [keyspace, id, revision, isMoving], isMoving ? refreshSeconds : 0).value;
    useEffect(() => {
        setVersions(old => old.map(version => fresh?.versions.find(one => one.revision === version.revision) ?? version));
    }, [fresh]);

    // What the last one changed is known with the next part.
    return (
        <section class="history card" aria-labelledby="history">
            <h2 id="history">History of saved versions</h2>
            <Failure problem={problem} />
            {!fitsPath(id) && <p class="none">Browsers cannot ask for the history of a key with this name.</p>}
            <ol>
                {versions.slice(0, last?.before === undefined || versions.length < 2 ? undefined : -1).map((version, i) => {
                    const value = valueOf(version);

                    // Only the page of a key can put back a value that is too large to describe.
                    const isBack = version.revision !== revision && (value !== null || (version.length !== undefined && !describe));
                    const replaced = versions[i + 1]?.length;
                    const difference = replaced !== undefined && value === null
                        ? <p class="none">Deleted a value of {size(replaced)}.</p>
                        : <Difference old={valueOf(versions[i + 1])} next={value} limit={describe ? undefined : 12} />;
                    const body = describe === undefined ? difference
                        : <>
                            {value === null ? <p>Deleted.</p> : describe(value)}
                            <details><summary>Difference</summary>{difference}</details>
                        </>;
                    return (
                        <li key={version.revision}>
                            <div class="bar">
                                <b>Revision {count(version.revision)}</b>
                                <span>{version.committedAt && <time dateTime={version.committedAt}>{moment(version.committedAt)}</time>}{version.principal && <> by <ShownWriter of={version.principal} /></>}</span>
                                <span class="grow" />
                                {restore !== null && isBack && <PutBack version={version} restore={restore} />}
                                {restore !== null && version.committedAt !== undefined && (
                                    <a href={to.audit(version.rollout ? keyspace.replace(/\.next$/, '') : keyspace, '', { undo: `${version.revision}` })}
                                        aria-label={`Undo the whole change of revision ${version.revision}`}>Undo the whole change</a>
                                )}
                            </div>
                            <Mark of={version} />
                            {version.length === undefined ? body : <p class="none">{size(version.length)}, too much to show.</p>}
                            <Extras of={entryIn(version)} />
                        </li>
                    );
                })}
            </ol>
            {last?.before !== undefined && <button type="button" class="quiet" onClick={() => void load(last.before!)}>Older changes</button>}
            {last !== null && last.before === undefined && (last.retainedFrom ?? 0) > 1 && (
                <p class="none">{versions.length === 0 ? 'No change of this key is retained' : 'Older ones are not retained'}: the change log begins at revision {count(last.retainedFrom!)}.</p>
            )}
        </section>
    );
}
