// What pages are made of.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Level, me, Problem } from './api';
import { count, duration, shellWord } from './format';
import { now, oldSeconds } from './state';

const words: Record<Level, string> = { ok: 'OK', attention: 'Needs attention', silent: 'Silent', failed: 'Failed', unspecified: 'Not known' };

/** Each level has a form of its own beside its colour. */
const forms: Record<Level, ComponentChildren> = {
    ok: <><circle cx="8" cy="8" r="7" /><path class="mark" d="M4.7 8.3l2.3 2.3 4.3-4.8" /></>,
    attention: <><path d="M8 1.2l7.2 13.3H.8z" /><path class="mark" d="M8 6v4M8 11.9v.8" /></>,
    silent: <><circle class="hollow" cx="8" cy="8" r="6.2" /><path class="line" d="M3.8 12.2l8.4-8.4" /></>,
    failed: <><path d="M4.9.8h6.2l4.1 4.1v6.2l-4.1 4.1H4.9L.8 11.1V4.9z" /><path class="mark" d="M5.4 5.4l5.2 5.2M10.6 5.4l-5.2 5.2" /></>,
    unspecified: <circle class="hollow" cx="8" cy="8" r="6.2" />,
};

export const LevelMark = ({ level }: { level: Level }) => (
    <svg class={`level ${level}`} viewBox="0 0 16 16" role="img" aria-label={words[level]}>{forms[level]}</svg>
);

/** Says how old a figure is, once it is old. */
export function Old({ seconds, since }: { seconds: number; since?: number }) {
    const age = seconds + (since === undefined ? 0 : Math.max(0, now.value - since) / 1000);
    return age > oldSeconds ? <span class="old">{duration(age)} old</span> : null;
}

/** The lag in seconds, or null if it is not known. The few seconds of an idle copy are only the age of its last heartbeat. */
export function shownLag(revisions: number | null, seconds: number | null): number | null {
    if (seconds === null) {
        return null;
    }

    return revisions === 0 && seconds <= 10 ? 0 : seconds;
}

/** How far a copy is behind. */
export function Behind({ revisions, seconds }: { revisions: number | null; seconds: number | null }) {
    const lag = shownLag(revisions, seconds);
    return lag === null ? <>not known</> : <>{duration(lag)}{revisions !== null && revisions > 0 && <small class="more"> {count(revisions)} rev.</small>}</>;
}

/** Longer names may take more than one line. */
const maxName = 24;

/** First cell of a row: what it is about, and how that is. */
export const NameCell = ({ name, level, address, depth = 0, children }: { name: string; level?: Level; address?: string | undefined; depth?: number; children?: ComponentChildren }) => (
    <th scope="row" class={`${name.length > maxName ? 'long' : ''} in${Math.min(depth, 5)}`}>{children}{level && <LevelMark level={level} />}{address === undefined ? name : <a href={address}>{name}</a>}</th>
);

/** Copies a text, also where the page came without TLS and has no clipboard. */
async function copy(text: string, shown: HTMLElement): Promise<void> {
    try {
        await navigator.clipboard.writeText(text);
    } catch {
        getSelection()!.selectAllChildren(shown);
        document.execCommand('copy');
    }
}

const defaultGateway = '127.0.0.1:30000';

/** Makes a command of `qs` reach this cluster as the user. With a token, any node shows the status of all. */
function forUser(command: string): string {
    const { connection, usesToken } = me.value ?? { connection: {}, usesToken: false };
    const line = usesToken ? command.replace(/^qs status --gateway \S+$/, 'qs status') : command;
    const options = Object.entries(connection).filter(([option, value]) => !line.includes(` ${option} `) && value !== defaultGateway);
    return line.startsWith('qs ') ? line + options.map(([option, value]) => ` ${option} ${shellWord(value)}`).join('') : line;
}

/** A command line that can be copied. */
export function Command({ line: command }: { line: string }) {
    const line = forUser(command);
    const shown = useRef<HTMLElement>(null);
    const [copied, setCopied] = useState(false);
    useEffect(() => {
        const timer = setTimeout(() => setCopied(false), 2000);
        return () => clearTimeout(timer);
    }, [copied]);
    return (
        <span class="command">
            <code ref={shown}>{line}</code>
            <button type="button" class="quiet" aria-label={`Copy ${line}`} onClick={() => void copy(line, shown.current!).then(() => setCopied(true))}>{copied ? 'Copied' : 'Copy'}</button>
        </span>
    );
}

/** What went wrong, in the place where it matters. */
export const Failure = ({ problem, children }: { problem: Problem | undefined | null; children?: ComponentChildren }) =>
    problem ? <div class="notice failed" role="alert"><LevelMark level="failed" /><div>{problem.message}{children}</div></div> : null;

export const Fact = ({ name, children, wide = false }: { name: string; children: ComponentChildren; wide?: boolean }) => (
    <div class={wide ? 'wide' : undefined}><dt>{name}</dt><dd>{children}</dd></div>
);

/** @param name For a screen reader, if the label does not say what is switched. */
export const Switch = ({ on, label, name, change }: { on: boolean; label: ComponentChildren; name?: string; change: (on: boolean) => void }) => (
    <label class="switch">
        <input type="checkbox" role="switch" aria-label={name} checked={on} onChange={event => change(event.currentTarget.checked)} />
        <span class="track" aria-hidden="true" />
        <span>{label}</span>
    </label>
);

/** Words of a hub operation or of a change that cannot be taken back; done only after the word, if any, was typed. */
export function Confirm({ title, children, word, action, act, close, isHarmless = false, isReady = true }: {
    isReady?: boolean;
    isHarmless?: boolean;
    title: string;
    children: ComponentChildren;
    word: string;
    action: string;
    act: () => Promise<unknown>;
    close: () => void;
}) {
    const dialog = useRef<HTMLDialogElement>(null);
    const [typed, setTyped] = useState('');
    const [busy, setBusy] = useState(false);
    const [problem, setProblem] = useState<Problem | null>(null);
    useEffect(() => dialog.current!.showModal(), []);
    const submit = async (event: Event) => {
        event.preventDefault();
        if (typed !== word || busy || !isReady) {
            return;
        }

        setBusy(true);
        setProblem(null);
        try {
            await act();
            close();
        } catch (error) {
            setProblem(asProblem(error));
            setBusy(false);
        }
    };
    return (
        <dialog ref={dialog} onClose={close} aria-labelledby="question">
            <form onSubmit={event => void submit(event)}>
                <h2 id="question">{title}</h2>
                {children}
                {word !== '' && <label><span>Type <b>{word}</b> to confirm</span><input class="word" value={typed} onInput={event => setTyped(event.currentTarget.value)} autocomplete="off" spellcheck={false} /></label>}
                <Failure problem={problem} />
                <div class="buttons">
                    <button type="button" onClick={() => dialog.current!.close()}>Cancel</button>
                    <button class={isHarmless ? 'main' : 'danger'} disabled={typed !== word || busy || !isReady}>{busy ? 'Under way …' : action}</button>
                </div>
            </form>
        </dialog>
    );
}

/** Whatever was thrown; a mistake in this page must not look like an answer. */
export function asProblem(error: unknown): Problem {
    if (error instanceof Problem) {
        return error;
    }

    throw error;
}
