// The editor. It is a chunk of its own, so it imports only types from the page: shared code would be a third file to load.
import { deleteCharBackwardStrict, history, historyKeymap, standardKeymap } from '@codemirror/commands';
import { Compartment, EditorState, StateField, Transaction } from '@codemirror/state';
import { Decoration, EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import type { JsonToken } from '../json';

export interface Content {
    text: string;
    label: string;
    tokens: JsonToken[];

    /** The offset of a syntax error; null for none. */
    errorAt: number | null;
}

const theme = EditorView.theme({
    '&': { height: '100%' },
    '&.cm-focused': { outline: 'none' },
    '.cm-scroller': { font: 'inherit', overflow: 'auto' },
    '.cm-scroller .cm-content': { padding: '8px 0', caretColor: 'var(--ink)' },
    '.cm-line': { padding: '0 10px' },
    '.cm-scroller .cm-gutters': { border: 'none', background: 'var(--page)', color: 'var(--soft)' },
    '.cm-lineNumbers .cm-gutterElement': { minWidth: '40px', padding: '0 8px' },
    '.cm-specialChar': { padding: '0 3px', background: 'var(--silent-wash)', color: 'var(--silent)', fontSize: '11px' },
    '.json-name': { color: 'var(--accent)' },
    '.json-string': { color: 'var(--ok)' },
    '.json-number': { color: 'var(--attention)' },
    '.json-literal': { color: 'var(--silent)' },
    '.json-comment': { color: 'var(--soft)', fontStyle: 'italic' },
    '.error': { textDecoration: 'underline wavy var(--failed)', textUnderlineOffset: '3px' },
    '.error-line': { background: 'var(--failed-wash)', boxShadow: 'inset 3px 0 var(--failed)' },
});

/** The standard command also removes the white space around the cursor, and replaces tabs with spaces. */
function insertLine(view: EditorView): boolean {
    const { state } = view;
    const { from } = state.selection.main;
    const indentation = /^[ \t]*/.exec(state.sliceDoc(state.doc.lineAt(from).from, from))![0];
    view.dispatch(state.replaceSelection(`\n${indentation}`), { scrollIntoView: true, userEvent: 'input' });
    return true;
}

function drawInvisible(code: number): HTMLElement {
    const textContent = `U+${code.toString(16).toUpperCase().padStart(4, '0')}`;
    return Object.assign(document.createElement('span'), { className: 'cm-specialChar', textContent });
}

function decorate({ text, tokens, errorAt }: Content) {
    const ranges = tokens.map(({ kind, start, end }) => Decoration.mark({ class: `json-${kind}` }).range(start, end));
    if (errorAt !== null) {
        ranges.push(Decoration.line({ class: 'error-line' }).range(text.slice(0, errorAt).lastIndexOf('\n') + 1));
        const word = /^\S[^\s,:\]}]*/.exec(text.slice(errorAt))?.[0];
        if (word !== undefined) {
            ranges.push(Decoration.mark({ class: 'error' }).range(errorAt, errorAt + word.length));
        }
    }

    // The marks follow an edit until the page sends new ones.
    return StateField.define({
        create: () => Decoration.set(ranges, true),
        update: (marks, transaction) => marks.map(transaction.changes),
        provide: field => EditorView.decorations.from(field),
    });
}

export class CodeEditor {
    private readonly appearance = new Compartment();
    private readonly undoable = new Compartment();
    private readonly view: EditorView;
    private shown: Content | null = null;

    /** In a shadow root CodeMirror adopts its style sheets. Elsewhere it adds a `<style>`, which the page's policy forbids. */
    constructor(root: ShadowRoot, change: (text: string) => void) {
        this.view = new EditorView({
            root,
            parent: root,
            extensions: [
                // Invariant: a carriage return is an ordinary character. By default it would become a line feed.
                EditorState.lineSeparator.of('\n'),
                EditorView.clipboardInputFilter.of(text => text.replaceAll('\r\n', '\n')),
                highlightSpecialChars({ addSpecialChars: /[\p{Cf}\p{Co}\p{Cn}]/u, render: drawInvisible }),

                // Tab is not bound, so it leaves the editor.
                keymap.of([
                    { key: 'Enter', run: insertLine, shift: insertLine },
                    { key: 'Backspace', run: deleteCharBackwardStrict, shift: deleteCharBackwardStrict },
                    ...standardKeymap, ...historyKeymap,
                ]),
                this.undoable.of(history()), lineNumbers(), EditorView.lineWrapping, theme, this.appearance.of([]),
                EditorView.updateListener.of(({ transactions, state }) => {
                    if (transactions.some(one => one.docChanged && !one.annotation(Transaction.remote))) {
                        change(state.doc.toString());
                    }
                }),
            ],
        });
    }

    show(content: Content): void {
        const { doc } = this.view.state;
        if (doc.toString() !== content.text) {
            // The history starts again. Its steps belong to the former text, and would make a value that never existed of this one.
            this.view.dispatch({
                changes: { from: 0, to: doc.length, insert: content.text },
                annotations: Transaction.remote.of(true),
                effects: this.undoable.reconfigure([]),
            });
            this.view.dispatch({ effects: this.undoable.reconfigure(history()) });
        } else if (content === this.shown) {
            return;
        }

        this.shown = content;
        const attributes = { 'aria-label': content.label, 'aria-invalid': String(content.errorAt !== null), tabindex: '0' };
        this.view.dispatch({
            effects: this.appearance.reconfigure([decorate(content), EditorView.contentAttributes.of(attributes)]),
        });
    }

    focus(anchor: number, head: number): void {
        this.view.dispatch({ selection: { anchor, head }, scrollIntoView: true });
        this.view.focus();
    }

    destroy(): void {
        this.view.destroy();
    }
}
