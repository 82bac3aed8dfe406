// A field for text or JSON. It is a text area of the same size until the editor has loaded, and stays one if that fails.
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { checkJson, type Dialect, indented, tokensOf } from '../json';
import { Badge } from '../look';
import type { CodeEditor, Content } from './codemirror';
import './code.css';

const minRows = 5;
const maxRows = 24;
const charactersPerRow = 80;

/** Longer text, which can only have been pasted, is not highlighted. */
const maxHighlighted = 128 * 1024;

interface CodeProps {
    label: string;
    text: string;

    /** Null for text that is not meant to be JSON. */
    dialect: Dialect | null;
    change: (text: string) => void;
}

/** If all lines end with CRLF, the field gets line feeds, and new lines get CRLF too. Any other text is passed as it is. */
function useLineFeeds(text: string, change: (text: string) => void): [string, (shown: string) => void] {
    const state = useRef({ text: '', shown: '', lineEnd: '\n' });
    if (state.current.text !== text) {
        const lineEnd = text.includes('\r\n') && !/(?<!\r)\n/.test(text) ? '\r\n' : '\n';
        state.current = { text, shown: text.replaceAll(lineEnd, '\n'), lineEnd };
    }

    return [state.current.shown, shown => {
        const { lineEnd } = state.current;
        state.current = { text: shown.replaceAll('\n', lineEnd), shown, lineEnd };
        change(state.current.text);
    }];
}

export function CodeField({ label, text: stored, dialect, change }: CodeProps) {
    const [text, edit] = useLineFeeds(stored, change);
    const check = useMemo(() => dialect && checkJson(text, dialect), [text, dialect]);
    const content = useMemo(() => ({
        text, label, errorAt: check?.errorAt ?? null,
        tokens: check === null || text.length > maxHighlighted ? [] : tokensOf(text),
    }), [text, label, check]);
    const { host, area, state } = useEditor(content, edit);
    const rows = text.split('\n').reduce((sum, line) => sum + 1 + Math.floor(line.length / charactersPerRow), 1);
    const isValid = check?.problem === null;

    // A text area would turn each carriage return into a line feed.
    const needsEditor = text.includes('\r');
    const indent = () => edit(text.replace(/\S[^]*\S/, json => indented(json) ?? json));
    return (
        <div class="code">
            <div class="code-text" style={{ '--rows': String(Math.min(maxRows, Math.max(minRows, rows))) }}>
                <div class="code-host" ref={host} />
                {state !== 'ready' && (
                    <textarea ref={area} aria-label={label} value={text} readOnly={needsEditor} spellcheck={false}
                        autocapitalize="off" onInput={event => edit(event.currentTarget.value)} />
                )}
            </div>
            <div class="code-status">
                <span role="status" class="grow">
                    {check === null && <Badge>Plain text</Badge>}
                    {isValid && check.isStrict && <Badge tone="ok">Valid JSON</Badge>}
                    {isValid && !check.isStrict && <Badge>JSON with comments or trailing commas</Badge>}
                    {check?.problem && <><Badge tone="failed">Invalid JSON</Badge> {check.problem}</>}
                    {state === 'failed' && needsEditor && ' The editor did not load. Reload the page, or edit the key as Hex.'}
                    {state === 'failed' && !needsEditor && ' The editor did not load.'}
                </span>
                {check !== null && <button type="button" class="quiet" disabled={!isValid} onClick={indent}>Indent</button>}
            </div>
        </div>
    );
}

/** Loads the editor into `host`. It takes over the focus and the selection of `area`. */
function useEditor(content: Content, edit: (text: string) => void) {
    const host = useRef<HTMLDivElement>(null);
    const area = useRef<HTMLTextAreaElement>(null);
    const editor = useRef<CodeEditor | null>(null);
    const [state, setState] = useState<'loading' | 'ready' | 'failed'>('loading');
    const latest = useRef({ content, edit });
    latest.current = { content, edit };
    useEffect(() => {
        import('./codemirror').then(chunk => {
            if (host.current === null || area.current === null) {
                return;
            }

            editor.current = new chunk.CodeEditor(host.current.attachShadow({ mode: 'open' }), text => latest.current.edit(text));
            editor.current.show(latest.current.content);
            if (document.activeElement === area.current) {
                editor.current.focus(area.current.selectionStart, area.current.selectionEnd);
            }

            setState('ready');
        }, () => setState('failed'));
        return () => editor.current?.destroy();
    }, []);

    // This also takes back an edit that the page did not accept.
    useLayoutEffect(() => editor.current?.show(content));
    return { host, area, state };
}
