// Which instances of applications have a flag that was just switched off.
import { useRef } from 'preact/hooks';
import { get } from '../api';
import { bytesOf, type KeyId, toText } from '../bytes';
import { moment } from '../format';
import { useLoaded } from '../load';
import { Shown } from '../shown';

interface Answer {
    isComplete: boolean;
    summary: string;
    details: string[];

    /** The changes that the answer waits for, or null if they are not known yet. */
    goals: string | null;
}

/** Nodes forget a silent instance after an hour, so a later answer could be complete without it. */
const maxMinutes = 55;

/** Each question goes to all nodes, so it is asked until the receipt is complete, and less often after the first minute. */
export function Receipt({ keyspace, id }: { keyspace: string; id: KeyId }) {
    const asked = useRef({ since: Date.now(), last: null as Answer | null, at: 0 }).current;
    const minutes = () => (Date.now() - asked.since) / 60_000;
    const address = `api/receipt/${keyspace}?key=${encodeURIComponent(toText(bytesOf(id)) ?? '')}`;
    const ask = async (stop: AbortSignal) => {
        if (!asked.last?.isComplete && minutes() < maxMinutes) {
            asked.last = await get<Answer>(`${address}&goals=${encodeURIComponent(asked.last?.goals ?? '')}`, stop);
            asked.at = Date.now();
        }

        return asked.last;
    };
    const { value, problem } = useLoaded(ask, [address], minutes() < 1 ? 2 : 5);
    const stale = problem?.message ?? (!value?.isComplete && minutes() >= maxMinutes ? 'It is not checked any more.' : null);
    return (
        <div class={`notice receipt ${value?.isComplete ? 'ok' : value === null && stale === null ? 'staged' : 'attention'}`} role="status">
            <div>
                <p>
                    <Shown of={value?.summary
                        ?? (stale === null ? 'Asking which instances have the change …' : 'It is not known which instances have the change.')} />
                    {stale !== null && <> {value !== null && `That was at ${moment(asked.at)}. `}<Shown of={stale} /></>}
                </p>
                {value?.details.map(line => <p key={line}><Shown of={line} /></p>)}
            </div>
        </div>
    );
}
