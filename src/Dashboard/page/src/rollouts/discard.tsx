// Lists all pending keys, and discards them if the hub finds the same ones.
import { useMemo, useState } from 'preact/hooks';
import { get, post, Problem } from '../api';
import { isUncertain } from '../data';
import { many } from '../format';
import { mayRead, type OpenKeyspace } from '../keyspace';
import { useLoaded } from '../load';
import { Badge } from '../look';
import { asProblem, Command, Confirm, Failure } from '../parts';
import { Author, KeyCell, KeyList } from '../undo/list';

interface Pending {
    keys: { key: string; kind: 'created' | 'changed' | 'deleted'; by: string | null }[];

    /** Identifies the list for the hub. */
    listed: string;
}

const unknown = 'The answer was lost, so it is not known whether the hub discards the keys. The list shows what is pending now.';

export function DiscardDialog({ keyspace, done, close }: { keyspace: OpenKeyspace; done: (keys: number) => void; close: () => void }) {
    const { name } = keyspace;
    const [refusals, setRefusals] = useState<Problem[]>([]);
    const { value, problem } = useLoaded(stop => get<Pending>(`api/rollouts/${name}/pending`, stop), [refusals.length]);
    const act = async ({ listed, keys }: Pending) => {
        try {
            await post(`api/orders/${name}/discard`, { confirm: name, listed });
            done(keys.length);
        } catch (error) {
            const refusal = asProblem(error);
            setRefusals([...refusals, isUncertain(refusal) ? new Problem(refusal.status, refusal.title, unknown) : refusal]);
            throw refusal;
        } finally {
            keyspace.refresh();
        }
    };

    // After a refusal the dialog is a new one, so that the name must be typed again for the new list.
    return (
        <Confirm key={refusals.length} title={`Discard all pending keys of ${name}`} word={name} action="Discard these keys"
            isReady={value !== null} act={() => act(value!)} close={close}>
            <div class="sheet">
                <Failure problem={refusals.at(-1)} />
                {refusals.length > 1 && mayRead(keyspace, '') && (
                    <p>If the keys keep changing, discard them without a list: <Command line={`qs rollout discard ${name}`} /></p>
                )}
                <p>These keys go back to the stable copy, and the hold ends. Their histories keep the discarded values.</p>
                {!mayRead(keyspace, '') && (
                    <p class="late">
                        You may read only a part of {name}. If other keys are pending too, the hub refuses, and a person who may read
                        them must decide.
                    </p>
                )}
                <Failure problem={problem} />
                {value === null && problem === null && <p class="none" role="status">Comparing …</p>}
                {value !== null && <Keys of={value.keys} />}
            </div>
        </Confirm>
    );
}

function Keys({ of }: { of: Pending['keys'] }) {
    // The author with the fewest keys comes first, so that an import does not hide a colleague's key.
    const authors = useMemo(() => [...Map.groupBy(of, one => one.by)].toSorted((one, other) => one[1].length - other[1].length), [of]);
    const rows = useMemo(() => authors.flatMap(([, keys]) => keys), [authors]);
    return (
        <>
            <div class="bar">
                <b>{many(of.length, 'pending key')}</b>
                {authors.map(([by, keys]) => <Badge key={by}><span>{many(keys.length, 'key')} by <Author of={by} /></span></Badge>)}
            </div>
            <KeyList rows={rows} columns={['Key', 'Change', 'Author']}>
                {page => page.map(({ key, kind, by }) =>
                    <tr key={key}><KeyCell of={key} /><td><Badge>{kind}</Badge></td><td><Author of={by} /></td></tr>)}
            </KeyList>
        </>
    );
}
