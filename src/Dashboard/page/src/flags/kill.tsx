// The kill switch of a flag in a staged keyspace.
import { useState } from 'preact/hooks';
import { post, Problem } from '../api';
import { bytesOf, type KeyId, toText } from '../bytes';
import { isGuarded, overrideAdvice } from '../data';
import { mayEdit, type OpenKeyspace } from '../keyspace';
import { regionsOf, type Standing } from '../live';
import { Confirm } from '../parts';
import { plainKey } from '../shown';

export interface Killed {
    /** What became of its other edits. */
    note: string | null;
}

const isOff = ({ view }: Standing) => view === null || view.isOn === false;

interface KillProps {
    keyspace: OpenKeyspace;
    id: KeyId;
    standings: Standing[];
    done: (killed: Killed) => void;
}

export function KillButton({ keyspace, id, standings, done }: KillProps) {
    const [step, setStep] = useState<'closed' | 'asked' | 'guarded'>('closed');
    const name = toText(bytesOf(id));
    const delayed = keyspace.reach?.flatMap(ring => ring.delayed) ?? [];
    const isOffered = mayEdit(keyspace, id) && name !== null && standings.some(one => !isOff(one) && one.view!.canSwitchOff);
    if (!keyspace.maySteer) {
        const rows = `quicksilver.rollouts/${keyspace.name}/`;
        return !isOffered ? null : (
            <details class="ask">
                <summary>If it is urgent</summary>
                <small>
                    Switching it off without a rollout takes the right to steer. Ask an operator to do it, or an administrator for{' '}
                    <code>--read {rows} --write {rows}</code>
                </small>
            </details>
        );
    }

    const kill = async () => {
        try {
            done(await (await post(`api/now/${keyspace.name}/off`, { name, overridesGuard: step === 'guarded' })).json() as Killed);
        } catch (error) {
            if (error instanceof Problem && isGuarded(error)) {
                setStep('guarded');
                throw new Problem(error.status, error.title, error.message.split(overrideAdvice)[0]!);
            }

            throw error;
        }
    };
    return (
        <>
            {isOffered && (
                <button type="button" class="kill" aria-label={`Off everywhere now: ${plainKey(id)}`} onClick={() => setStep('asked')}>
                    Off everywhere now
                </button>
            )}
            {step !== 'closed' && (
                <Confirm title={`Switch ${plainKey(id)} off everywhere?`} word="" close={() => setStep('closed')} act={kill}
                    action={step === 'guarded' ? 'Override the guard' : 'Switch it off'}>
                    <p>All rings get this at once, without a bake. The flag keeps its rules. Switching it on again takes a rollout.</p>
                    {delayed.length > 0 && <p class="notice attention">This does not reach {regionsOf(delayed, true)} at the moment.</p>}
                </Confirm>
            )}
        </>
    );
}

/** It goes by what the rings have and the regions report, not by the answer to the click. */
export function KilledNotice({ of, standings }: { of: Killed; standings: Standing[] }) {
    const lacks = [...new Set(standings.map(one => one.lack).filter(lack => lack !== null))];
    return standings.length === 0 || !standings.every(isOff) ? null : (
        <p class={`notice ${lacks.length > 0 ? 'attention' : 'ok'}`} role="status">
            {lacks.length > 0 ? `Switched off in all rings, but ${lacks.join(', and ')}.` : 'Switched off in all rings.'} {of.note}
        </p>
    );
}
