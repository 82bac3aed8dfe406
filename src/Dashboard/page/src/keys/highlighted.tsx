import type { ComponentChildren } from 'preact';
import { toText } from '../bytes';
import { looksLikeJson, tokensOf } from '../json';
import { Shown, shownText } from '../shown';
import './code.css';

/** A value that is only read. JSON, or the start of it, has the colours of the editor. */
export function Highlighted({ of, lines = false }: { of: Uint8Array; lines?: boolean }) {
    const written = toText(of);
    if (written === null || !looksLikeJson(written)) {
        return <Shown of={of} lines={lines} />;
    }

    const text = lines ? written.replaceAll('\r\n', '\n') : written.replace(/\r?\n[ \t]*/g, ' ');
    const parts: ComponentChildren[] = [];
    let at = 0;
    for (const { kind, start, end } of tokensOf(text)) {
        parts.push(
            shownText(text.slice(at, start), lines),
            <span class={`json-${kind}`}>{shownText(text.slice(start, end), lines)}</span>);
        at = end;
    }

    return <>{parts}<Shown of={text.slice(at)} lines={lines} /></>;
}
