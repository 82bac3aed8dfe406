// What an undo would do to each key, and what it would leave.
import { useMemo } from 'preact/hooks';
import { Parts } from '../changes';
import { count, many } from '../format';
import { useLoaded } from '../load';
import { Badge, Stat } from '../look';
import { Author, KeyCell, KeyList } from './list';
import { type Preview, readValues, type Step } from './routes';

interface Row {
    key: string;

    /** Missing if the key stays as it is. */
    step?: Step | undefined;
    other?: { by: string | null };
    note?: string;
}

/** The keys that need attention come first. */
function rowsOf({ steps, contested, lost, lostPrefixes }: Preview): Row[] {
    const stepOf = new Map(steps.map(step => [step.key, step]));
    const contestedKeys = new Set(contested.map(one => one.key));
    return [
        ...contested.map(other => ({ key: other.key, step: stepOf.get(other.key), other })),
        ...lostPrefixes.map(key => ({ key, note: 'Keys with this prefix come back only if they are listed here.' })),
        ...lost.map(key => ({ key, note: 'Its earlier value is no longer retained, or is from before you got your rights.' })),
        ...steps.filter(step => !contestedKeys.has(step.key)).map(step => ({ key: step.key, step })),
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
            <dl class="stats">
                <Stat name="To restore">{count(of.steps.length - deleted)}</Stat>
                <Stat name="To delete" tone={deleted > 0 ? 'failed' : 'plain'}>{count(deleted)}</Stat>
                <Stat name="Not undone" tone={left > 0 ? 'attention' : 'plain'}>{count(left)}</Stat>
            </dl>
            {rows.length === 0 ? <p class="none">Nothing is left to undo.</p> : (
                <KeyList rows={rows} columns={['Key', 'Undo', 'Value']}>{page => <Rows keyspace={of.name} rows={page} />}</KeyList>
            )}
            {of.steps.length > 1_000 && !of.isStaged
                && <p class="soft">{many(of.steps.length, 'key')} need several transactions, and readers see each of them.</p>}
        </>
    );
}

function Action({ step }: Row) {
    if (step === undefined) {
        return <Badge tone="attention">stays</Badge>;
    }

    return step.version === null ? <Badge>delete</Badge> : <Badge tone="active">restore</Badge>;
}

function Rows({ keyspace, rows }: { keyspace: string; rows: Row[] }) {
    const steps = rows.flatMap(row => row.step ?? []);
    const { value, problem } = useLoaded(stop => readValues(keyspace, steps, stop), [steps]);
    return (
        <>
            {rows.map((row, i) => {
                const words = row.step && value?.words[steps.indexOf(row.step)];
                return (
                    <tr key={i}>
                        <KeyCell of={row.key} />
                        <td><Action {...row} /></td>
                        <td>
                            {row.other && <p>Also changed by <Author of={row.other.by} /></p>}
                            {row.note}
                            {words && <Parts of={words} />}
                            {row.step && problem && <span class="soft">{problem.message}</span>}
                        </td>
                    </tr>
                );
            })}
        </>
    );
}
