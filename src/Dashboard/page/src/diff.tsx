// What a change changes, line by line.
import { useMemo, useState } from 'preact/hooks';
import { toHexLines, toText } from './bytes';
import { many } from './format';
import { indented } from './json';
import { Shown } from './shown';

type Line = { kind: 'same' | 'old' | 'new'; text: string };

/** Above that many comparisons the middle is shown as replaced. */
const maxCells = 4_000_000;

export function differenceOf(old: string[], next: string[]): Line[] {
    let start = 0;
    while (start < old.length && start < next.length && old[start] === next[start]) {
        start++;
    }

    let end = 0;
    while (end < old.length - start && end < next.length - start && old[old.length - 1 - end] === next[next.length - 1 - end]) {
        end++;
    }

    const same = (lines: string[]): Line[] => lines.map(text => ({ kind: 'same', text }));
    return [...same(old.slice(0, start)), ...middle(old.slice(start, old.length - end), next.slice(start, next.length - end)), ...same(old.slice(old.length - end))];
}

/** By the longest common sequence of lines. */
function middle(old: string[], next: string[]): Line[] {
    const [rows, columns] = [old.length, next.length];
    const lines: Line[] = [];
    let [i, j] = [0, 0];
    if (rows * columns <= maxCells) {
        const width = columns + 1;
        const common = new Uint32Array((rows + 1) * width);
        for (let row = rows - 1; row >= 0; row--) {
            for (let column = columns - 1; column >= 0; column--) {
                common[row * width + column] = old[row] === next[column]
                    ? common[(row + 1) * width + column + 1]! + 1
                    : Math.max(common[(row + 1) * width + column]!, common[row * width + column + 1]!);
            }
        }

        while (i < rows && j < columns) {
            if (old[i] === next[j]) {
                lines.push({ kind: 'same', text: old[i]! });
                i++;
                j++;
            } else if (common[(i + 1) * width + j]! >= common[i * width + j + 1]!) {
                lines.push({ kind: 'old', text: old[i++]! });
            } else {
                lines.push({ kind: 'new', text: next[j++]! });
            }
        }
    }

    return [...lines, ...old.slice(i).map((text): Line => ({ kind: 'old', text })), ...next.slice(j).map((text): Line => ({ kind: 'new', text }))];
}

/** JSON is indented, unless that would hide the whole change. */
function linesOf(old: Uint8Array | null, next: Uint8Array | null): [string[], string[]] {
    const isText = [old, next].every(bytes => bytes === null || toText(bytes) !== null);
    const written = [old, next].map(bytes => bytes === null ? null : isText ? toText(bytes)! : toHexLines(bytes));
    const formatted = written.map(text => text === null ? null : indented(text) ?? text);
    const [one, other] = formatted[0] === formatted[1] ? written : formatted;
    return [one?.split('\n') ?? [], other?.split('\n') ?? []];
}

/** Equal lines around a change that are shown. */
const context = 2;

const maxLines = 400;

const signs = { same: ' ', old: '-', new: '+' };
const names = { same: '', old: 'removed: ', new: 'added: ' };

/**
 * @param old Null for a key that does not exist.
 * @param limit Lines that are shown at first.
 */
export function Difference({ old, next, limit: first = maxLines }: { old: Uint8Array | null; next: Uint8Array | null; limit?: number }) {
    const [limit, setLimit] = useState(first);
    const lines = useMemo(() => differenceOf(...linesOf(old, next)), [old, next]);
    const near = lines.map((_, i) => lines.slice(Math.max(0, i - context), i + context + 1).some(line => line.kind !== 'same'));
    const shown: (Line | number)[] = [];
    lines.forEach((line, i) => {
        const last = shown.at(-1);
        if (near[i]) {
            shown.push(line);
        } else if (typeof last === 'number') {
            shown[shown.length - 1] = last + 1;
        } else {
            shown.push(1);
        }
    });
    return (
        <div class="difference">
            {shown.slice(0, limit).map(line => typeof line === 'number'
                ? <div class="skipped">{many(line, 'equal line')}</div>
                : <div class={line.kind}><span aria-hidden="true">{signs[line.kind]}</span><span><span class="unseen">{names[line.kind]}</span><Shown of={line.text} /></span></div>)}
            {shown.length > limit && (
                <button type="button" class="quiet skipped" onClick={() => setLimit(limit + maxLines)}>
                    {many(shown.length - limit, 'more line')}
                </button>
            )}
        </div>
    );
}
