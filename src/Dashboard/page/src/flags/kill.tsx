// The kill switch of a flag in a staged keyspace.
import { useEffect, useRef, useState } from 'preact/hooks';
import { me, post, Problem } from '../api';
import { bytesOf, type KeyId, toText } from '../bytes';
import { isGuarded, isUncertain } from '../data';
import { shellWord } from '../format';
import { GitNotice, type Metadata } from '../keys/git';
import { mayEdit, type OpenKeyspace } from '../keyspace';
import { regionsOf, type Standing } from '../live';
import { asProblem, Command, Confirm } from '../parts';
import { plainKey } from '../shown';
import { Receipt } from './receipt';

export interface Killed {
    /** What became of its other edits. */
    note: string | null;
}

const isOff = ({ view }: Standing) => view === null || view.isOn === false;

interface KillProps {
    keyspace: OpenKeyspace;
    id: KeyId;
    metadata: Metadata;
    standings: Standing[];
    done: (killed: Killed) => void;
}

export function KillButton({ keyspace, id, metadata, standings, done }: KillProps) {
    const [step, setStep] = useState<'closed' | 'asked' | 'guarded'>('closed');
    const mayBeDone = useRef(false);
    const name = toText(bytesOf(id));
    const delayed = keyspace.reach?.flatMap(ring => ring.delayed) ?? [];
    const isOffered = mayEdit(keyspace, id) && name !== null && standings.some(one => !isOff(one) && one.view!.canSwitchOff);
    if (!keyspace.maySteer) {
        return isOffered ? <AskForRight keyspace={keyspace.name} flag={plainKey(id)} /> : null;
    }

    const kill = async () => {
        try {
            done(await (await post(`api/now/${keyspace.name}/off`, { name, overridesGuard: step === 'guarded' })).json() as Killed);
            mayBeDone.current = false;
        } catch (error) {
            const problem = asProblem(error);
            if (isGuarded(problem)) {
                setStep('guarded');
            }

            // Another error of a server, such as a proxy's, may have come after the push. A later attempt does not undo that.
            mayBeDone.current ||= isUncertain(problem) || (problem.status >= 500 && problem.outcome === null && problem.title !== 'Unavailable');
            const outcome = mayBeDone.current
                ? 'It is not known whether the flag was switched off. Trying again does no harm.' : 'Nothing was switched off.';
            throw new Problem(problem.status, problem.title, `${outcome} ${problem.message}`);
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
                    <GitNotice metadata={metadata} />
                    {delayed.length > 0 && <p class="notice attention">This does not reach {regionsOf(delayed, true)} at the moment.</p>}
                </Confirm>
            )}
        </>
    );
}

function AskForRight({ keyspace, flag }: { keyspace: string; flag: string }) {
    const dialog = useRef<HTMLDialogElement>(null);
    const rows = `quicksilver.rollouts/${keyspace}/`;
    const { principals } = me.value!;
    const principal = principals.length === 1 ? principals[0] : 'PRINCIPAL';
    return (
        <>
            <button type="button" class="quiet" onClick={() => dialog.current!.showModal()}>If it is urgent</button>
            <dialog ref={dialog} aria-label={`Switch ${flag} off without a rollout`}>
                <section>
                    <h2>Switch {flag} off without a rollout</h2>
                    <p>That takes the right to steer the rollouts of {keyspace}, which you do not have. Ask an operator to run:</p>
                    <Command line={`qs flag off ${keyspace} ${shellWord(flag)} --now`} />
                    <p>Or ask an administrator for the right:</p>
                    <Command line={`qs access grant ${principal} --read ${rows} --write ${rows}`} />
                    <div class="buttons"><button type="button" onClick={() => dialog.current!.close()}>Close</button></div>
                </section>
            </dialog>
        </>
    );
}

/** It goes by what the rings have and the regions report, not by the answer to the click. Only the receipt can be green. */
export function KilledNotice({ keyspace, id, of, standings }: { keyspace: string; id: KeyId; of: Killed; standings: Standing[] }) {
    const lacks = [...new Set(standings.map(one => one.lack).filter(lack => lack !== null))];
    const isDone = standings.length > 0 && standings.every(isOff);
    const notice = useRef<HTMLParagraphElement>(null);

    // The button that had the focus is gone.
    useEffect(() => {
        if (document.activeElement === document.body) {
            notice.current?.focus();
        }
    }, [isDone]);
    return !isDone ? null : (
        <>
            <p class={`notice ${lacks.length > 0 ? 'attention' : 'staged'}`} role="status" tabIndex={-1} ref={notice}>
                {lacks.length > 0 ? `Switched off in all rings, but ${lacks.join(', and ')}.` : 'Switched off in all rings.'} {of.note}
            </p>
            <Receipt keyspace={keyspace} id={id} />
        </>
    );
}
