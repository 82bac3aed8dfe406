// Lists all pending keys, and discards or sends them if the hub finds the same ones.
import { useMemo, useState } from 'preact/hooks';
import { get, post, Problem } from '../api';
import { isUncertain } from '../data';
import { many } from '../format';
import { mayRead, type OpenKeyspace } from '../keyspace';
import { useLoaded } from '../load';
import { Badge } from '../look';
import { asProblem, Command, Confirm, Failure } from '../parts';
import type { HoldOrder, Rollout } from '../rollouts';
import { Author, KeyCell, KeyList } from '../undo/list';

interface Pending {
    keys: { key: string; kind: 'created' | 'changed' | 'deleted'; by: string | null; earlierBy: string | null }[];

    /** Identifies the list for the hub. */
    listed: string;
}

export const holdOrders: Record<HoldOrder, { button: string; title: string; action: string; text: string; command: string }> = {
    'discard': {
        button: 'Discard the change', title: 'Discard all pending keys of', action: 'Discard these keys', command: 'discard',
        text: 'These keys go back to the stable copy, and the hold ends. Their histories keep the discarded values.',
    },
    'resume': {
        button: 'Resume and send it out again', title: 'Resume', action: 'Send these keys', command: 'resume',
        text: 'The hold ends, and all these keys go to ring 1. Resume only if the change was corrected, or was not at fault.',
    },
    'accept-collapse': {
        button: 'Accept the effects', title: 'Accept the effects of the change of', action: 'Accept it, and send these keys', command: 'accept',
        text: 'The hold ends, and all these keys go to ring 1. This one change is not stopped for callers that it turns away, or for '
            + 'new exceptions. Failed requests still stop it, and what you accept stays in its result as a doubt.',
    },
};

export const commandOf = (order: HoldOrder, of: Rollout): string =>
    `qs rollout ${holdOrders[order].command} ${of.name}${order === 'accept-collapse' ? ` --change ${of.change}` : ''}`;

const unknown = 'The answer was lost, so it is not known whether the hub has carried this out. The list shows what is pending now.';

interface ListedProps {
    keyspace: OpenKeyspace;
    of: Rollout;
    order: HoldOrder;
    done: (keys: number) => void;
    close: () => void;
}

export function ListedDialog({ keyspace, of, order, done, close }: ListedProps) {
    const { name } = keyspace;
    const words = holdOrders[order];
    const [refusals, setRefusals] = useState<Problem[]>([]);
    const { value, problem } = useLoaded(stop => get<Pending>(`api/rollouts/${name}/pending`, stop), [refusals.length]);
    const act = async ({ listed, keys }: Pending) => {
        try {
            await post(`api/orders/${name}/${order}`, { confirm: name, listed });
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
        <Confirm key={refusals.length} title={`${words.title} ${name}`} word={name} action={words.action}
            isReady={value !== null} act={() => act(value!)} close={close}>
            <div class="sheet">
                <Failure problem={refusals.at(-1)} />
                {refusals.length > 1 && mayRead(keyspace, '') && (
                    <p>If the keys keep changing, do this without a list: <Command line={commandOf(order, of)} /></p>
                )}
                <p>{words.text}</p>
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
    const authors = useMemo(() => [...Map.groupBy(of, one => one.earlierBy ?? one.by)].toSorted((one, other) => one[1].length - other[1].length), [of]);
    const rows = useMemo(() => authors.flatMap(([, keys]) => keys), [authors]);
    return (
        <>
            <div class="bar">
                <b>{many(of.length, 'pending key')}</b>
                {authors.map(([by, keys]) => <Badge key={by}><span>{many(keys.length, 'key')} by <Author of={by} /></span></Badge>)}
            </div>
            <KeyList rows={rows} columns={['Key', 'Change', 'Author']}>
                {page => page.map(({ key, kind, by, earlierBy }) => (
                    <tr key={key}>
                        <KeyCell of={key} /><td><Badge>{kind}</Badge></td>
                        <td>{earlierBy !== null && <><Author of={earlierBy} />, then </>}<Author of={by} /></td>
                    </tr>
                ))}
            </KeyList>
        </>
    );
}
