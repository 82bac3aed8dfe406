import { useState } from 'preact/hooks';
import { toBase64, toBytes, toText } from '../bytes';
import type { Draft } from '../flags/draft';
import { indented, looksLikeJson } from '../json';
import { CodeField } from './code';
import { Highlighted } from './highlighted';

/** The stored text of a flag, for what its form has no field for. The editor loads only when this is opened. */
export function Definition({ draft, isNeeded, mayWrite }: { draft: Draft; isNeeded: boolean; mayWrite: boolean }) {
    const [isOpen, setOpen] = useState(isNeeded);
    const text = draft.text ?? toText(draft.value ?? new Uint8Array()) ?? draft.preview?.text ?? '';
    return (
        <details open={isOpen} onToggle={event => setOpen(event.currentTarget.open)}>
            <summary>Definition as JSON</summary>
            {isOpen && mayWrite && draft.isIncomplete && <p class="none">Correct the form first.</p>}
            {isOpen && mayWrite && !draft.isIncomplete && (
                <CodeField label="Definition" text={text} dialect={looksLikeJson(text) ? 'lenient' : null}
                    change={next => draft.replace(toBase64(toBytes(next)), next)} />
            )}
            {isOpen && !mayWrite && <pre class="value" tabIndex={0}><Highlighted of={toBytes(indented(text) ?? text)} lines /></pre>}
        </details>
    );
}
