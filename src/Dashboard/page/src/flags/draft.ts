// A flag while a user changes it. The state is only the changed fields, so after a conflict they apply to the newer flag: no input is
// lost, and no other field is overwritten.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Problem } from '../api';
import { fromBase64, isEqual, type KeyId, toBase64 } from '../bytes';
import { type Attempt, type Entry, entryOf, isConflict, newAttempt, putBack, write } from '../data';
import { mayReplace, useKept, useUnsaved } from '../kept';
import { useLoaded } from '../load';
import { asProblem } from '../parts';
import { plainKey } from '../shown';
import { cleaned, type Fields, merge } from './form';
import { type Preview, previewFlag } from './routes';

export const refreshSeconds = 3;

interface Change {
    /** That the user saw at the first edit, 0 for no key: the condition of the write. */
    revision: number;

    /** Replaces the saved value, as base64. */
    value: string | null;

    /** That value, if it was typed. */
    text: string | null;
    fields: Fields;
    isOn: boolean | null;

    /** The version that is put back, whose expiry and metadata the flag gets. */
    earlier?: Entry;
}

/** A write of this page. */
interface Written {
    /** Null if it deleted the key. */
    entry: Entry | null;

    /** Null if it created the key. */
    previous: Entry | null;
    revision: number;

    /** Null for an undo. */
    change: Change | null;
}

export type Draft = ReturnType<typeof useDraft>;

/** @param listed The revision in a list, whose rows ask for a preview only while they are edited. */
export function useDraft(keyspace: string, id: KeyId, listed: number | null, onWrite?: () => void) {
    const name = `flag ${keyspace} ${id}`;
    const [change, setChange] = useKept<Change | null>(name, null);
    const [written, setWritten] = useState<Written | null>(null);
    const [busy, setBusy] = useState(false);
    const [failure, setFailure] = useState<{ problem: Problem; isUndo: boolean } | null>(null);

    // Why the text of a control is not a value yet, by control.
    const [marks, setMarks] = useState<Record<string, string | null>>({});
    const [resets, setResets] = useState(0);

    // Kept while the outcome is unknown, so that a retry cannot write twice.
    const attempts = useRef<{ save?: Attempt; undo?: Attempt }>({});
    const fields = cleaned(change?.fields ?? {});
    const edits = { value: change?.value ?? null, fields: fields ?? {}, isOn: change?.isOn ?? null };
    const isActive = listed === null || change !== null;
    const loaded = useLoaded(
        async stop => isActive ? previewFlag(keyspace, id, edits, stop) : null,
        [keyspace, id, isActive, edits, written?.revision], isActive ? refreshSeconds : 0);

    // The previous preview stays until the next one is there.
    const last = useRef<Preview | null>(null);
    const preview = last.current = isActive ? loaded.value ?? last.current : null;
    const [entry, value] = useMemo(
        () => [preview?.entry ? entryOf(preview.entry) : null, preview && fromBase64(preview.value)] as const, [preview]);
    const isCurrent = loaded.value !== null;
    const revision = entry?.revision ?? 0;
    const seen = listed ?? revision;
    const incomplete = fields === null ? 'A percentage is a number from 0 to 100.' : Object.values(marks).find(mark => mark !== null);
    const mistake = incomplete ?? (change === null ? null : preview?.refusal ?? null);
    const isChanged = change !== null && value !== null && (entry === null || !isEqual(value, entry.value)
        || (change.earlier !== undefined && change.revision === revision));
    const isOpen = isChanged || mistake !== null;
    const isOvertaken = change !== null && isCurrent && !busy && change.revision !== revision;
    useUnsaved(name, isOpen || (change !== null && !isCurrent) ? plainKey(id) : null);

    // What was saved stays in the controls until it is read back.
    const isSettling = written?.change != null && seen === (written.previous?.revision ?? 0);
    const shown = change ?? (isSettling ? written.change : null);

    const resetDates = () => {
        setMarks({});
        setResets(count => count + 1);
    };
    const update = (next: (old: Change) => Partial<Change> | null) => {
        attempts.current = {};
        setFailure(null);
        setChange(old => {
            const base = old ?? { revision: isSettling ? written.revision : seen, value: null, text: null, fields: {}, isOn: null };
            const changed = next(base);
            return changed && { ...base, ...changed };
        });
    };
    const discard = () => {
        update(() => null);
        resetDates();
    };

    // Edits that change nothing must not hide what others save. That is also so after a save that took effect without an answer.
    useEffect(() => isOvertaken && !isOpen ? discard() : undefined, [isOvertaken, isOpen]);

    const run = async (isUndo: boolean, next: Uint8Array | null, base: Entry | null, overridesGuard: boolean) => {
        const kind = isUndo ? 'undo' : 'save';
        const attempt = attempts.current[kind] =
            overridesGuard ? { ...newAttempt(base), overridesGuard } : attempts.current[kind] ?? newAttempt(base);
        setBusy(true);
        setFailure(null);
        try {
            const earlier = isUndo ? undefined : change?.earlier;
            const back = earlier && await putBack(keyspace, id, earlier, next, base, attempt);
            const at = back?.revision ?? await write(keyspace, id, next, base, attempt);
            const made = back ?? (next && { metadata: null, expiresAt: null, ...base, value: next, large: null, revision: at });
            attempts.current = {};
            setWritten({ entry: made, previous: base, revision: at, change: isUndo ? null : change });

            // What the user has typed meanwhile is the next draft.
            setChange(now => now === change || now === null ? null
                : { ...now, revision: at, earlier: now.earlier === earlier ? undefined : now.earlier });
        } catch (error) {
            const problem = asProblem(error);
            attempts.current = isConflict(problem) ? {} : attempts.current;

            // The next preview shows the conflict of a save.
            setFailure(isConflict(problem) && !isUndo ? null : { problem, isUndo });
            loaded.again();
        } finally {
            setBusy(false);
            onWrite?.();
        }
    };
    return {
        preview, entry, value, written, busy, failure, mistake, isOpen, discard, resetDates,
        problem: loaded.problem,
        fields: shown?.fields ?? {},
        isOn: shown?.isOn ?? null,

        /** The typed definition, until a field changes it further. */
        text: change?.text ?? null,
        hasConflict: isOvertaken && isChanged,

        /** A whole definition cannot be applied to a newer flag: it overwrites that flag. */
        replacesAll: change?.value != null,

        /** True while the preview lacks the edits of the form, because one of them is not a value yet. */
        isIncomplete: fields === null,

        /** Only what the user has seen the preview of is saved. */
        canSave: isCurrent && isChanged && !busy && mistake === null && !isOvertaken,

        /** Changes when controls that keep their own text must show the flag again. */
        round: `${resets} ${preview?.form?.start} ${preview?.form?.end}`,
        set: (more: Fields) => update(old => ({ fields: merge(old.fields, more), text: null })),
        turn: (isOn: boolean | null) => update(() => ({ isOn, text: null })),
        mark: (control: string, problem: string | null) => setMarks(old => ({ ...old, [control]: problem })),

        /** Replaces the whole value, and with it all other edits. */
        replace(base64: string, text: string | null = null) {
            update(() => ({ value: base64, text, fields: {}, isOn: null }));
            resetDates();
        },

        putBack(earlier: Entry) {
            if (mayReplace(name)) {
                update(() => ({ value: toBase64(earlier.value), text: null, fields: {}, isOn: null, earlier }));
                resetDates();
            }
        },

        /** After a change that was made in another way, which Undo must not offer to take back. Of a draft, only the switch is dropped. */
        forget() {
            update(old => old.value === null && Object.keys(old.fields).length === 0 ? null : { isOn: null });
            resetDates();
            setWritten(null);
            loaded.again();
        },
        rebase: () => update(() => ({ revision })),
        save: (overridesGuard = false) => void run(false, value, entry, overridesGuard),
        undo(overridesGuard = false) {
            // The expiry and the metadata of a write come from its base, and a put-back has changed both.
            const { previous, entry: made } = written!;
            const base = made && previous ? { ...made, metadata: previous.metadata, expiresAt: previous.expiresAt } : made;
            void run(true, previous?.value ?? null, base, overridesGuard);
        },
    };
}
