// A flag in words, and what a change does to it before and after it is saved.
import { useEffect, useRef } from 'preact/hooks';
import type { KeyId } from '../bytes';
import { isConflict, isGuarded, isUncertain } from '../data';
import { Difference } from '../diff';
import { count } from '../format';
import type { OpenKeyspace } from '../keyspace';
import { Outlook } from '../live';
import { useLoaded } from '../load';
import { wasServedBefore } from '../pages/history';
import { Failure } from '../parts';
import { Shown } from '../shown';
import type { Draft } from './draft';
import { Receipt } from './receipt';
import type { View } from './routes';

const lowered = (sentence: string) => sentence[0]!.toLowerCase() + sentence.slice(1);

/** @param caveat Says that not all readers have this version. */
export const Words = ({ of, caveat = null }: { of: View; caveat?: string | null }) => (
    <div class="words">
        {of.problem !== null && <p><span class="badge failed">Invalid</span> <Shown of={of.problem} /></p>}
        {of.sentences.map((sentence, i) => i === 0 && caveat !== null
            ? <p key={i}><span class="late">{caveat}:</span> <span class="whole"><Shown of={lowered(sentence)} /></span></p>
            : <p key={i}><Shown of={sentence} /></p>)}
    </div>
);

export const Warnings = ({ of }: { of: View }) =>
    <>{of.warnings.map(warning => <p key={warning} class="notice attention"><Shown of={warning} /></p>)}</>;

export const hasReview = (draft: Draft): boolean => draft.isOpen || draft.written !== null || draft.failure !== null;

interface ReviewProps {
    keyspace: OpenKeyspace;
    id: KeyId;
    draft: Draft;
}

export function Review(props: ReviewProps) {
    const { draft } = props;
    const { entry, failure } = draft;
    const retry = failure?.isUndo ? draft.undo : draft.save;
    const canRetry = failure?.isUndo ? !draft.busy : draft.canSave;
    return (
        <div class="preview">
            {draft.isOpen ? <Unsaved {...props} /> : draft.written !== null && <Saved {...props} />}
            {!draft.isOpen && draft.written?.previous != null && !props.keyspace.isStaged && draft.preview?.saved?.isOn === false
                && <Receipt key={draft.written.revision} keyspace={props.keyspace.name} id={props.id} />}
            {failure !== null && isConflict(failure.problem)
                ? <p class="notice attention" role="alert">
                    The flag was changed again after your change, so nothing was undone. Its history has all versions.
                </p>
                : (
                    <Failure problem={failure?.problem}>
                        {failure !== null && isUncertain(failure.problem)
                            && ' The change may have happened. Try again: it takes effect only once.'}
                        {failure !== null && isGuarded(failure.problem) && !draft.hasConflict
                            && <> <button type="button" disabled={!canRetry} onClick={() => retry(true)}>Override the guard</button></>}
                    </Failure>
                )}
            {draft.isOpen && (
                <div class="buttons left">
                    {draft.hasConflict ? (
                        <button key="rebase" type="button" onClick={draft.rebase}>
                            {draft.replacesAll ? 'Overwrite the other change' : 'Keep my changes'}
                        </button>
                    ) : (
                        <button key="save" type="button" class="main" disabled={!draft.canSave} onClick={() => draft.save()}>
                            {draft.busy ? 'Saving …' : 'Save'}
                        </button>
                    )}
                    <button type="button" disabled={draft.busy} onClick={draft.discard}>Discard</button>
                </div>
            )}
            {draft.isOpen && draft.mistake === null && (
                <details open={draft.hasConflict && draft.replacesAll}>
                    <summary>Difference in the definition</summary>
                    <Difference old={entry?.value ?? null} next={draft.value} />
                </details>
            )}
        </div>
    );
}

function Unsaved({ keyspace, draft }: ReviewProps) {
    const { preview, mistake } = draft;
    if (mistake !== null || preview === null) {
        return <p class="notice attention" role="status"><Shown of={mistake ?? ''} /></p>;
    }

    const addedSegments = preview.segments.filter(text => !preview.savedSegments.includes(text));
    return (
        <>
            {draft.hasConflict && (
                <p class="notice attention" role="alert">
                    This flag was {preview.saved === null ? 'deleted' : 'changed'} meanwhile, so your change was not saved.
                    {draft.replacesAll
                        ? ' Your definition replaces the whole flag, so saving it would remove the other change.'
                        : ' Below it is applied to the flag as it is now. Check it before you save.'}
                </p>
            )}
            <div class="sides" role="status">
                {preview.saved !== null &&
                    <div class={draft.hasConflict ? undefined : 'now'}>
                        <h2>{keyspace.isStaged ? 'As saved' : 'Now'}</h2><Words of={preview.saved} />
                    </div>}
                <div><h2>With your change</h2><Words of={preview.draft} /></div>
            </div>
            {addedSegments.map(text => <p key={text} class="soft"><Shown of={text} /></p>)}
            <Warnings of={preview.draft} />
            {keyspace.isStaged && <p class="soft">Readers get this with a rollout, not when you save.</p>}
        </>
    );
}

function Saved({ keyspace, id, draft }: ReviewProps) {
    const { revision, change, previous, entry } = draft.written!;
    const isUndo = change === null;
    const notice = useRef<HTMLDivElement>(null);

    // The undo of a correction would bring back the version that a rollout has rejected.
    const end = previous === null ? revision : previous.revision + 1;
    const served = useLoaded(
        async stop => !keyspace.isStaged || isUndo || await wasServedBefore(keyspace.source, id, end, stop),
        [keyspace.source, id, revision]);
    const mayUndo = !isUndo && previous?.large == null && (!keyspace.isStaged || served.value === true);

    // The button that had the focus is gone.
    useEffect(() => {
        if (document.activeElement === document.body) {
            notice.current!.focus({ preventScroll: true });
        }
    }, [revision]);
    return (
        <div class={`notice saved ${keyspace.isStaged ? 'staged' : 'ok'}`} role="status" tabIndex={-1} ref={notice}>
            <p>
                {isUndo ? entry === null ? 'Undone: the flag is deleted.' : `Undone in revision ${count(revision)}.`
                    : `${previous === null ? 'Created' : 'Saved'} as revision ${count(revision)}.`}
                <Outlook keyspace={keyspace} id={id} revision={revision} />
                {served.value === false && ' The version before this one is not known to have been served. To go back, use the history.'}
            </p>
            {mayUndo && <button type="button" disabled={draft.busy} onClick={() => draft.undo()}>Undo</button>}
        </div>
    );
}
