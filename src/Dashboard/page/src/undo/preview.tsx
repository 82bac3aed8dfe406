// What an undo would do to each key, and what it would leave.
import { useMemo } from 'preact/hooks';
import { Parts } from '../changes';
import { count, many } from '../format';
import { GitBadge } from '../keys/git';
import { useLoaded } from '../load';
import { Badge, Stat } from '../look';
import { Shown } from '../shown';
import { Author, KeyCell, KeyList } from './list';
import { type Preview, readValues, type Step } from './routes';

interface Row {
    key: string;

    /** Missing if the key stays as it is. */
    step?: Step | undefined;
    other?: { by: string | null };
    note?: string;
}

const unservedNote = 'This earlier state may not have passed all rings: it was still waiting, or a rollout took it back.';

/** The keys that need attention come first. */
function rowsOf({ steps, contested, unserved, lost, lostPrefixes }: Preview): Row[] {
    const stepOf = new Map(steps.map(step => [step.key, step]));
    const contestedKeys = new Set(contested.map(one => one.key));
    const unservedKeys = new Set(unserved);

    // The rarer action comes first, so that a few restored keys do not hide among thousands of deleted ones.
    const usual = steps.filter(step => !contestedKeys.has(step.key) && !unservedKeys.has(step.key));
    const byAction = [...Map.groupBy(usual, step => step.version === null).values()].toSorted((one, other) => one.length - other.length);
    return [
        ...unserved.filter(key => !contestedKeys.has(key)).map(key => ({ key, step: stepOf.get(key), note: unservedNote })),
        ...contested.map(other => ({ key: other.key, step: stepOf.get(other.key), other, note: unservedKeys.has(other.key) ? unservedNote : '' })),
        ...lostPrefixes.map(key => ({ key, note: 'Keys with this prefix come back only if they are listed here.' })),
        ...lost.map(key => ({ key, note: 'Its earlier value is no longer retained, or is from before you got your rights. An administrator may still see it.' })),
        ...byAction.flat().map(step => ({ key: step.key, step })),
    ];
}

/** The number of keys and prefixes that the undo leaves. */
export const leftOf = (preview: Preview, overwrites: boolean): number =>
    preview.lost.length + preview.lostPrefixes.length + (overwrites ? 0 : preview.contested.length);

export function PreviewKeys({ of, overwrites }: { of: Preview; overwrites: boolean }) {
    const rows = useMemo(() => rowsOf(of), [of]);
    const deleted = of.steps.filter(step => step.version === null).length;
    const left = leftOf(of, overwrites);
    return (
        <>
            {of.warnings.map(warning => (
                <p key={warning} class="notice attention" role="alert"><span><b>Warning:</b> <Shown of={warning} /></span></p>
            ))}
            <dl class="stats">
                <Stat name="To restore">{count(of.steps.length - deleted)}</Stat>
                <Stat name="To delete" tone={deleted > 0 ? 'failed' : 'plain'}>{count(deleted)}</Stat>
                <Stat name="Not undone" tone={left > 0 ? 'attention' : 'plain'}>{count(left)}</Stat>
            </dl>
            {rows.length === 0 ? <p class="none">Nothing is left to undo.</p> : (
                <KeyList rows={rows} columns={['Key', 'Undo', 'Value']}>
                    {page => <Rows keyspace={of.name} isStaged={of.isStaged} rows={page} />}
                </KeyList>
            )}
            {of.isInBatches && !of.isStaged
                && <p class="soft">The hub is below feature level 10, so {many(of.steps.length, 'key')} need several transactions,
                    and readers see each of them. A key whose earlier value has expired is deleted.</p>}
        </>
    );
}

function Action({ step, hasExpired }: { step: Step | undefined; hasExpired: boolean }) {
    if (step === undefined) {
        return <Badge tone="attention">stays</Badge>;
    }

    return step.version === null || hasExpired ? <Badge>delete</Badge> : <Badge tone="active">restore</Badge>;
}

function Rows({ keyspace, isStaged, rows }: { keyspace: string; isStaged: boolean; rows: Row[] }) {
    const steps = rows.flatMap(row => row.step ?? []);
    const { value, problem } = useLoaded(stop => readValues(keyspace, steps, stop), [steps]);
    return (
        <>
            {rows.map((row, i) => {
                const { words, isFromGit } = (row.step && value?.values[steps.indexOf(row.step)]) ?? {};
                return (
                    <tr key={i}>
                        <KeyCell of={row.key} />
                        <td><Action step={row.step} hasExpired={words?.verb === 'deleted'} /></td>
                        <td>
                            {row.other && <p>Also changed {isStaged && 'or pushed '}by <Author of={row.other.by} /></p>}
                            {row.note}
                            {words && <Parts of={words} />}
                            {isFromGit && <p><GitBadge /> Make the repository match, and run <code>qs apply</code> afterwards.</p>}
                            {row.step && problem && <span class="soft">{problem.message}</span>}
                        </td>
                    </tr>
                );
            })}
        </>
    );
}
