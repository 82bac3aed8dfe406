// A write from a dialog, which can be repeated after an unknown outcome, or against a guard.
import { useRef, useState } from 'preact/hooks';
import { Problem } from '../api';
import { type Attempt, isConflict, isGuarded, newAttempt } from '../data';

/** @param conflict What to say if somebody else was faster. */
export function useGuardedWrite(conflict: string) {
    const attempt = useRef<Attempt | null>(null);
    const [overridesGuard, setOverridesGuard] = useState(false);
    const run = async (write: (attempt: Attempt) => Promise<unknown>, onConflict: () => void) => {
        attempt.current ??= { ...newAttempt(null), overridesGuard };
        try {
            await write(attempt.current);
        } catch (error) {
            if (!(error instanceof Problem) || !(isGuarded(error) || isConflict(error))) {
                throw error;
            }

            attempt.current = null;
            setOverridesGuard(isGuarded(error));
            if (isConflict(error)) {
                onConflict();
            }

            throw new Problem(error.status, error.title, isConflict(error) ? conflict : error.message);
        }
    };
    const reset = () => {
        attempt.current = null;
        setOverridesGuard(false);
    };
    return { overridesGuard, run, reset };
}
