// Which instances of applications have a flag that was just switched off.
import { useRef } from 'preact/hooks';
import { get } from '../api';
import { bytesOf, type KeyId, toText } from '../bytes';
import { many } from '../format';
import { useLoaded } from '../load';
import { Shown } from '../shown';

interface Answer {
    isComplete: boolean;
    summary: string;
    details: string[];
    notAskedCount: number;

    /** The revisions that the answer waits for, or null if they are not known yet. */
    goals: string | null;
}

/** Each question goes to all nodes, so it is asked only until all instances have the change, and for about a minute at most. */
const maxQuestions = 30;

export function Receipt({ keyspace, id }: { keyspace: string; id: KeyId }) {
    const asked = useRef<{ count: number; last: Answer | null; goals: string }>({ count: 0, last: null, goals: '' }).current;
    const address = `api/receipt/${keyspace}?key=${encodeURIComponent(toText(bytesOf(id)) ?? '')}`;
    const ask = async (stop: AbortSignal) => {
        if (!asked.last?.isComplete && ++asked.count <= maxQuestions) {
            asked.last = await get<Answer>(`${address}&goals=${encodeURIComponent(asked.goals)}`, stop);
            asked.goals = asked.last.goals ?? asked.goals;
        }

        return asked.last;
    };
    const { value, problem } = useLoaded(ask, [address], 2);
    return (
        <div class={`notice ${value?.isComplete ? 'ok' : value === null && problem === null ? 'staged' : 'attention'}`} role="status">
            <div>
                <p>
                    <Shown of={value?.summary ?? (problem === null
                        ? 'Asking which instances have the change …' : `It is not known which instances have the change. ${problem.message}`)} />
                    {value !== null && value.notAskedCount > 0 && ` ${many(value.notAskedCount, 'node')} could not be asked.`}
                </p>
                {value?.details.map(line => <p key={line}><Shown of={line} /></p>)}
            </div>
        </div>
    );
}
