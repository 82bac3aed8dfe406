import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Problem } from '../api';
import { beginningOf, fitsPath, isEqual, type KeyId, toText } from '../bytes';
import { type Attempt, download, type Entry, fileNameOf, isConflict, isGuarded, isUncertain, newAttempt, putBack, write } from '../data';
import { Difference } from '../diff';
import { begin, type Draft, finish, type Form, formsOf, isOn, opposite, recognised } from '../draft';
import { count, size } from '../format';
import { checkJson, looksLikeJson, turn } from '../json';
import { mayReplace, useKept, useUnsaved } from '../kept';
import { CodeField } from '../keys/code';
import { GitNotice } from '../keys/git';
import { Highlighted } from '../keys/highlighted';
import { asProblem, Failure, Switch } from '../parts';
import { plainKey, Shown } from '../shown';
import { Extras } from './history';

/** More is not shown, and what is not shown cannot be edited. */
const maxShown = 64 * 1024;

const lengthOf = (entry: Entry | null) => entry?.large ?? entry?.value.length ?? 0;

const isLarge = (entry: Entry | null) => lengthOf(entry) > maxShown;

const formNames: Record<Form, string> = { switch: 'Switch', json: 'JSON', text: 'Text', hex: 'Hex' };

interface EditorProps {
    keyspace: string;
    id: KeyId;

    /** As the key is now; null for none. */
    latest: Entry | null;

    /** An earlier version that the user wants back. Each wish is a new object. */
    restored: Entry | null;
    mayWrite: boolean;

    /** The page of the flag or segment that the key is, which deletes it; null for another key. */
    flagPage: string | null;

    /** Says what happens to a write. */
    outlook: (revision: number) => ComponentChildren;
    refresh: () => void;
    done: (written: Entry | null, revision: number) => void;
}

/** What a user makes of a key. With neither a draft nor an earlier version, it deletes the key. */
interface Edit {
    of: Entry | null;
    draft: Draft | null;

    /** The version that is put back. It has no draft if it is too large to edit. */
    earlier?: Entry;
}

const isSame = (one: Entry | null, other: Entry | null) => one === other || (one !== null && other !== null && one.expiresAt === other.expiresAt
    && (one.revision === other.revision || (one.large === null && other.large === null))
    && isEqual(one.value, other.value) && isEqual(one.metadata ?? new Uint8Array(), other.metadata ?? new Uint8Array()));

const revisionOf = (entry: Entry | null) => entry?.revision ?? 0;

export function Editor({ keyspace, id, latest, restored, mayWrite, flagPage, outlook, refresh, done }: EditorProps) {
    const name = `key ${keyspace} ${id}`;
    const [edit, setEdit] = useKept<Edit | null>(name, null);
    const [form, setForm] = useState<Form | null>(null);
    const [busy, setBusy] = useState(false);
    const [problem, setProblem] = useState<Problem | null>(null);
    const [saved, setSaved] = useState(0);

    // Kept while the outcome is uncertain, so that a second try cannot write twice.
    const attempt = useRef<Attempt | null>(null);
    useEffect(() => {
        if (restored !== null) {
            replace({ of: latest, draft: isLarge(restored) ? null : begin(restored.value, formsOf(restored.value)[0]!), earlier: restored });
        }
    }, [restored]);

    // The button that had the focus is gone after a save.
    const notice = useRef<HTMLParagraphElement>(null);
    useEffect(() => {
        if (document.activeElement === document.body) {
            notice.current?.focus({ preventScroll: true });
        }
    }, [saved]);

    const change = (next: Edit | null) => {
        attempt.current = null;
        setProblem(null);
        setSaved(0);
        setEdit(next);
    };

    const discard = () => {
        setForm(null);
        change(null);
    };

    const replace = (next: Edit) => {
        if (edit?.draft == null || mayReplace(name)) {
            setForm(null);
            change(next);
        }
    };

    // Without an edit, and where somebody wrote the same again, the base is whatever the key is now.
    const base = edit === null || isSame(edit.of, latest) ? latest : edit.of;
    const value = base?.value ?? new Uint8Array();
    const earlier = edit?.earlier;
    const isDeleting = edit?.draft === null && earlier === undefined;
    const start = (from: Uint8Array) => begin(from, form !== null && formsOf(from).includes(form) ? form : formsOf(from)[0]!);
    const typed = edit?.draft ?? start(isLarge(base) ? new Uint8Array() : value);
    const draft = form === null ? recognised(typed, earlier?.value ?? value) : typed;
    const result = edit?.draft === null ? { value: null, problem: null } : finish(draft);
    const isChanged = edit !== null && (edit.draft === null || earlier !== undefined || result.problem !== null || base === null
        || !isEqual(result.value!, value));
    const isOvertaken = isChanged && !busy && revisionOf(latest) !== revisionOf(base);
    useUnsaved(name, isChanged ? plainKey(id) : null);

    // Also where a save got no answer, and has taken effect. An equal value does not show that of a version with its expiry and metadata.
    const isThere = isOvertaken && result.problem === null && earlier === undefined
        && (latest === null || result.value === null ? latest === null && result.value === null : isEqual(latest.value, result.value));
    const hasConflict = isOvertaken && !isThere;
    useEffect(() => {
        if (isThere) {
            change(null);
            setSaved(revisionOf(latest));
        }
    }, [isThere]);

    const send = async (tried: Attempt): Promise<[Entry | null, number]> => {
        if (earlier !== undefined) {
            const written = await putBack(keyspace, id, earlier, result.value, base, tried);
            return [written, written.revision];
        }

        const revision = await write(keyspace, id, result.value, base, tried);
        return [result.value && { metadata: null, expiresAt: null, ...base, value: result.value, large: null, revision }, revision];
    };
    const save = async (overridesGuard = false) => {
        setBusy(true);
        setProblem(null);
        attempt.current = overridesGuard ? { ...newAttempt(base), overridesGuard } : attempt.current ?? newAttempt(base);
        try {
            const [written, revision] = await send(attempt.current);
            attempt.current = null;

            // What the user has typed meanwhile is the next draft.
            setEdit(now => now === edit || now === null ? null : { ...now, of: written, earlier: now.earlier === earlier ? undefined : now.earlier });
            setSaved(revision);
            done(written, revision);
        } catch (error) {
            const failure = asProblem(error);
            if (isConflict(failure)) {
                refresh();
            } else {
                setProblem(failure);
            }
        } finally {
            setBusy(false);
        }
    };
    const show = (next: Form) => {
        setForm(next);
        if (edit?.draft) {
            // What is no JSON can still be text.
            setEdit({ ...edit, draft: result.value === null ? { ...edit.draft, form: next } : begin(result.value, next) });
        }
    };
    const hasInput = edit === null ? !isLarge(base) : edit.draft !== null;
    const choices: Form[] = !hasInput ? [] : result.value !== null ? formsOf(result.value) : draft.form === 'json' ? ['json', 'text'] : [draft.form];
    const mine = result.value === null ? earlier ?? null : { metadata: null, expiresAt: null, large: null, revision: 0, value: result.value };
    return (
        <section class="editor card" aria-label="Value">
            <GitNotice metadata={latest?.metadata} isDeleting={isDeleting} />
            <div class="bar">
                {choices.length > 1 && choices.map(choice => <button key={choice} type="button" class="chip" aria-pressed={choice === draft.form} onClick={() => show(choice)}>{formNames[choice]}</button>)}
                <span class="grow" />
                {latest?.large === null && <button type="button" class="quiet" onClick={() => download(id, latest.value)}>Download</button>}
                {mayWrite && latest !== null && (flagPage === null
                    ? <button type="button" class="quiet" disabled={busy} onClick={() => replace({ of: latest, draft: null })}>Delete</button>
                    : <a href={flagPage}>Delete it on its own page</a>)}
            </div>
            {hasInput && (
                <Input mayWrite={mayWrite} draft={draft} value={result.value ?? value}
                    change={text => change({ of: base, draft: { ...typed, text }, earlier })} />
            )}
            {edit === null && !hasInput && <Large keyspace={keyspace} id={id} of={base!} />}
            {result.problem !== null && draft.form === 'hex' && <p class="notice attention" role="status">{result.problem}</p>}
            {result.problem !== null && draft.form === 'json' && <p class="soft">To save it as it is, choose Text.</p>}
            {saved > 0 && !isChanged && revisionOf(latest) <= saved && (
                <p class="notice ok" role="status" tabIndex={-1} ref={notice}>
                    <span>{latest === null ? 'The key is deleted.' : `Saved as revision ${count(saved)}.`}{outlook(saved)}</span>
                </p>
            )}
            {hasConflict
                ? <Conflict base={base} latest={latest} mine={mine} keep={() => change({ ...edit, of: latest })} drop={discard} />
                : isChanged && result.problem === null && (
                    <div class="preview">
                        <h2>
                            {earlier !== undefined ? `This puts revision ${count(earlier.revision)} back`
                                : isDeleting ? 'This deletes the key' : base === null ? 'This creates the key' : 'This changes'}
                        </h2>
                        <Change old={base} next={mine} />
                        {earlier !== undefined && <Restored earlier={earlier} base={base} />}
                    </div>
                )}
            <Failure problem={problem}>
                {problem !== null && isUncertain(problem) && ' The change may have happened. Save again: it takes effect only once.'}
                {problem !== null && isGuarded(problem) && isChanged && !hasConflict && <> <button type="button" disabled={busy} onClick={() => void save(true)}>Override the guard</button></>}
            </Failure>
            {isChanged && !hasConflict && (
                <div class="buttons">
                    <button type="button" disabled={busy} onClick={discard}>Discard</button>
                    <button type="button" class={isDeleting ? 'danger' : 'main'} disabled={busy || result.problem !== null} onClick={() => void save()}>{busy ? 'Saving …' : isDeleting ? 'Delete' : 'Save'}</button>
                </div>
            )}
        </section>
    );
}

/** One value in one form: a switch, an area for text, or only to read. */
function Input({ mayWrite, draft, value, change }: { mayWrite: boolean; draft: Draft; value: Uint8Array; change: (text: string) => void }) {
    if (!mayWrite) {
        return <pre class="value" tabIndex={0}>{draft.form === 'hex' ? draft.text : <Highlighted of={value} lines />}</pre>;
    }

    if (draft.form === 'switch') {
        return <Switch on={isOn(draft.text)} label={<b>{draft.text.trim()}</b>} change={() => change(opposite(draft.text)!)} />;
    }

    if (draft.form === 'hex') {
        return (
            <>
                {toText(value) !== null && value.length > 0 && <pre class="value" aria-label="As text" tabIndex={0}><Shown of={value} lines /></pre>}
                <textarea aria-label="Value as Hex" value={draft.text} rows={Math.min(24, Math.max(3, draft.text.split('\n').length + 1))}
                    spellcheck={false} autocapitalize="off" onInput={event => change(event.currentTarget.value)} />
            </>
        );
    }

    // The switches are below the field, because they come and go while the user types.
    const switches = draft.form === 'json' ? checkJson(draft.text, draft.dialect).switches.slice(0, 40) : [];
    const dialect = draft.form === 'json' || looksLikeJson(draft.text) ? draft.dialect : null;
    return (
        <>
            <CodeField label={`Value as ${formNames[draft.form]}`} text={draft.text} dialect={dialect} change={change} />
            {switches.length > 0 && <div class="switches">{switches.map(one => <Switch key={one.path} on={one.value} label={<Shown of={one.path} />} change={() => change(turn(draft.text, one))} />)}</div>}
        </>
    );
}

/** The difference of two values, or their sizes if one is too large to show. */
function Change({ old, next }: { old: Entry | null; next: Entry | null }) {
    const words = (entry: Entry | null) => entry === null ? 'no key' : size(lengthOf(entry));
    return isLarge(old) || isLarge(next)
        ? <p>From {words(old)} to {words(next)}. That is too much to compare here.</p>
        : <Difference old={old?.value ?? null} next={next?.value ?? null} />;
}

/** What a version brings back beside its value, and what the key loses by that. */
const Restored = ({ earlier, base }: { earlier: Entry; base: Entry | null }) => (
    <>
        <Extras of={earlier} />
        {earlier.expiresAt === null && base?.expiresAt != null && <p class="soft">The key will no longer expire.</p>}
        {earlier.metadata === null && base?.metadata != null && <p class="soft">This version has no metadata.</p>}
    </>
);

function Conflict({ base, latest, mine, keep, drop }: { base: Entry | null; latest: Entry | null; mine: Entry | null; keep: () => void; drop: () => void }) {
    return (
        <div class="conflict" role="alert">
            <h2>Somebody else {latest === null ? 'deleted' : 'changed'} this key meanwhile</h2>
            <div class="sides">
                <div><h3>Now{latest !== null && `, at revision ${count(latest.revision)}`}</h3><Change old={base} next={latest} /></div>
                <div><h3>Yours, not saved</h3><Change old={base} next={mine} /></div>
            </div>
            <div class="buttons">
                <button type="button" onClick={drop}>Drop mine</button>
                <button type="button" class="main" onClick={keep}>Put mine over it …</button>
            </div>
        </div>
    );
}

function Large({ keyspace, id, of: { value, large } }: { keyspace: string; id: KeyId; of: Entry }) {
    if (large !== null) {
        return (
            <p class="notice attention">
                The value has {size(large)}, too much to show. {fitsPath(id) ? <a href={`v1/${keyspace}/${id}`} download={fileNameOf(id)}>Download it</a> : 'Read it on the command line.'}
            </p>
        );
    }

    return (
        <>
            <p class="notice attention">These are the first 64 KiB of {size(value.length)}.</p>
            <pre class="value" tabIndex={0}><Shown of={beginningOf(value, maxShown)} lines /></pre>
        </>
    );
}
