// Shows the preview of an undo, and starts it.
import { useRef, useState } from 'preact/hooks';
import type { Problem } from '../api';
import { isGuarded, isUncertain } from '../data';
import { count, many, moment } from '../format';
import { useLoaded } from '../load';
import { asProblem, Confirm, Failure } from '../parts';
import { Author } from './list';
import type { Outcome } from './outcome';
import { leftOf, PreviewKeys } from './preview';
import { followUndo, type Preview, type Progress, readPreview, startUndo, type UndoTarget } from './routes';

export function UndoDialog({ of: target, report, close }: { of: UndoTarget; report: (outcome: Outcome) => void; close: () => void }) {
    const [overwrites, setOverwrites] = useState(false);
    const [refusals, setRefusals] = useState<Problem[]>([]);
    const { value: preview, problem } = useLoaded(stop => readPreview(target, overwrites, stop), [overwrites, refusals.length]);

    // The choices keep their place and the focus while the next preview is read.
    const latest = useRef(preview);
    const known = latest.current = preview ?? latest.current;

    // An override counts only for the plan that the guard has refused.
    const [guarded, setGuarded] = useState('');
    const overridesGuard = preview?.digest === guarded;
    const [accepted, setAccepted] = useState('');
    const acceptsUnserved = preview?.digest === accepted;
    const unserved = preview?.unserved.length ?? 0;
    const act = async (seen: Preview) => {
        const tell = (progress: Progress) =>
            report({ ...progress, target, all: seen.steps.length, left: leftOf(seen, overwrites), isStaged: seen.isStaged, wasHeld: seen.isHeld });
        try {
            void followUndo(await startUndo(target, { overwrites, digest: seen.digest, overridesGuard, acceptsUnserved }), tell);
        } catch (error) {
            const refusal = asProblem(error);

            // The error page of a proxy has no title, and does not say what the dashboard did.
            if (isUncertain(refusal) || (refusal.status >= 500 && refusal.title === '')) {
                tell({ state: 'unknown', keys: 0 });
                return;
            }

            setGuarded(isGuarded(refusal) ? seen.digest : '');
            setRefusals([...refusals, refusal]);
            throw refusal;
        }
    };

    // After a refusal the dialog is a new one, so that the name must be typed again for the new preview.
    return (
        <Confirm key={refusals.length} title={`Undo a change of ${target.keyspace}`} word={target.keyspace} close={close}
            action={overridesGuard ? 'Override the guard and undo' : 'Undo the change'}
            isReady={preview !== null && preview.steps.length > 0 && (unserved === 0 || acceptsUnserved)}
            act={() => act(preview!)}>
            <div class="sheet">
                <Failure problem={refusals.at(-1)} />
                {known !== null && <Extent of={known} />}
                {known !== null && known.contested.length > 0 && (
                    <label class="check">
                        <input type="checkbox" checked={overwrites} onChange={event => setOverwrites(event.currentTarget.checked)} />
                        Also undo {many(known.contested.length, 'key')} that other writes have changed
                    </label>
                )}
                {unserved > 0 && (
                    <label class="check late">
                        <input type="checkbox" checked={acceptsUnserved}
                            onChange={event => setAccepted(event.currentTarget.checked ? preview!.digest : '')} />
                        Send out {many(unserved, 'earlier value')} that may not have passed all rings
                    </label>
                )}
                <Failure problem={problem} />
                {preview === null && problem === null && <p class="none" role="status">Reading the change log …</p>}
                {preview !== null && <PreviewKeys of={preview} overwrites={overwrites} />}
            </div>
        </Confirm>
    );
}

function Extent({ of }: { of: Preview }) {
    const { first, last, from, writes } = of.change;
    return (
        <>
            <p>
                <b>{many(writes, 'write')}</b> by <Author of={of.by} /> at {moment(from)},{' '}
                {first === last ? `revision ${count(first)}` : `revisions ${count(first)} to ${count(last)}`}.
            </p>
            {!of.hasAllKeys && <p class="late">Only the keys that you may edit are listed and undone.</p>}
            {!of.seesPushes && <p class="late">Your rights do not show kill switches. Check that no key below must stay as it is.</p>}
            {of.isHeld && <p class="late">The keyspace is held, so readers get nothing until the hold ends.</p>}
            {of.isStaged && <p class="soft">The undo passes the rings like any other change.</p>}
        </>
    );
}
