import { useCallback, useEffect, useState } from 'preact/hooks';
import { Problem } from './api';
import { visible } from './events';

export interface Loaded<T> {
    value: T | null;

    /** When the value came, in milliseconds. */
    at: number;

    /** Of the last try. */
    problem: Problem | null;
    again: () => void;
}

/**
 * What a request answered. The value stays while later tries fail, and goes when the inputs change.
 * @param every Seconds until it is asked again, for as long as the tab is visible; 0 for never.
 */
export function useLoaded<T>(load: (stop: AbortSignal) => Promise<T>, inputs: readonly unknown[], every = 0): Loaded<T> {
    const [state, setState] = useState<{ key: string; value: T | null; at: number; problem: Problem | null }>({ key: '', value: null, at: 0, problem: null });
    const [turn, setTurn] = useState(0);
    const key = JSON.stringify(inputs);
    useEffect(() => {
        const owner = new AbortController();
        let timer: ReturnType<typeof setTimeout> | undefined;
        const run = async () => {
            await visible(owner.signal);
            if (owner.signal.aborted) {
                return;
            }

            try {
                const value = await load(owner.signal);
                if (!owner.signal.aborted) {
                    setState({ key, value, at: Date.now(), problem: null });
                }
            } catch (error) {
                if (owner.signal.aborted) {
                    return;
                }

                if (!(error instanceof Problem)) {
                    throw error;
                }

                setState(old => ({ key, value: old.key === key ? old.value : null, at: old.key === key ? old.at : 0, problem: error }));
            }

            if (every > 0 && !owner.signal.aborted) {
                timer = setTimeout(() => void run(), every * 1000);
            }
        };
        void run();
        return () => {
            owner.abort();
            clearTimeout(timer);
        };
    }, [key, every, turn]);
    const again = useCallback(() => setTurn(value => value + 1), []);
    return state.key === key ? { ...state, again } : { value: null, at: 0, problem: null, again };
}

/** Whether the request has been answered or has failed. Controls whose place depends on its answer wait for that. */
export const hasSettled = (loaded: Loaded<unknown>): boolean => loaded.value !== null || loaded.problem !== null;
