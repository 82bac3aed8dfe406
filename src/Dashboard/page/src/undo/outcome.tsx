// The progress of an undo, and how it ended.
import { useEffect, useRef } from 'preact/hooks';
import { count, many } from '../format';
import { Badge, type Tone } from '../look';
import { to } from '../router';
import { Shown } from '../shown';
import type { Progress, UndoTarget } from './routes';

export interface Outcome extends Progress {
    target: UndoTarget;
    all: number;

    /** The keys that the preview showed as not undone. */
    left: number;
    isStaged: boolean;
    wasHeld: boolean;
}

function wordsOf({ state, keys, all, left, isStaged }: Outcome): [Tone, string, string] {
    const part = `${count(keys)} of ${many(all, 'key')}`;
    const rest = left > 0 ? ` Left ${many(left, 'key')} unchanged.` : '';
    switch (state) {
        case 'running': return ['active', 'Undoing', `${part}. The undo continues if you close this page.`];
        case 'stopped': return ['failed', 'Stopped', `Only ${part} were undone.`];
        case 'unknown': return ['silent', 'Outcome unknown', `The answer was lost after ${part}. The undo may still be running.`];
        default: return ['ok', 'Done', `${isStaged ? 'Saved the undo of' : 'Undid the change of'} ${many(keys, 'key')}.${rest}`];
    }
}

export function UndoOutcome({ of, preview }: { of: Outcome; preview: (target: UndoTarget) => void }) {
    const place = useRef<HTMLDivElement>(null);
    useEffect(() => place.current!.focus(), [of.target]);
    const [tone, label, text] = wordsOf(of);
    return (
        <div ref={place} class="card bar undo-outcome" role="status" tabIndex={-1}>
            <Badge tone={tone}>{label}</Badge>
            {of.state === 'running' && <progress aria-label="Undo" max={of.all} value={of.keys} />}
            <p>
                {text} <Shown of={of.problem ?? ''} />
                {of.state === 'done' && of.isStaged && <>Readers get it with <a href={to.rollout(of.target.keyspace)}>the rollout</a>.</>}
                {of.state === 'done' && of.wasHeld && <b> The keyspace was held: check there whether it must be resumed.</b>}
            </p>
            {(of.state === 'stopped' || of.state === 'unknown')
                && <button type="button" onClick={() => preview(of.target)}>Preview what is left</button>}
        </div>
    );
}
