// Text of users. It is only ever a text node, and what could not be seen or would turn the text around is shown by its number.
import { bytesOf, type KeyId, toHex, toText } from './bytes';

const unseen = /([\p{Cc}\p{Cf}\p{Co}\p{Cn}\p{Cs}\p{Zl}\p{Zp}])/u;

/** In a name, also what looks like a space or like nothing, and each space that is not between two words. */
const unseenInNames = /([\p{Cc}\p{Cf}\p{Co}\p{Cn}\p{Cs}\p{DI}\u2800]|(?! )\p{Z}|(?<=^|[ /]) | (?=$|[ /]))/u;
const unseenInLines = /((?![\n\t])[\p{Cc}\p{Cf}\p{Co}\p{Cn}\p{Cs}\p{Zl}\p{Zp}])/u;

const numberOf = (character: string): string => `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`;

interface Piece {
    text: string;
    isNumber: boolean;
}

function pieces(text: string, hidden: RegExp): Piece[] {
    // What the expression captures is at the odd places.
    return text.split(hidden).map((part, i) => ({ text: i % 2 === 1 ? numberOf(part) : part, isNumber: i % 2 === 1 })).filter(piece => piece.text !== '');
}

/** Text as far as it is some; other bytes by number. */
function piecesOfBytes(bytes: Uint8Array, hidden: RegExp): Piece[] {
    const whole = toText(bytes);
    if (whole !== null) {
        return pieces(whole, hidden);
    }

    const found: Piece[] = [];
    for (let at = 0; at < bytes.length;) {
        const first = bytes[at]!;
        const length = first < 0x80 ? 1 : first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
        const character = toText(bytes.subarray(at, at + length));
        found.push(...character === null ? [{ text: toHex(first), isNumber: true }] : pieces(character, hidden));
        at += character === null ? 1 : length;
    }

    return found;
}

/** @param lines Whether line ends and tabs stay what they are, as in a value. */
export function Shown({ of, lines = false, isName = false }: { of: string | Uint8Array; lines?: boolean; isName?: boolean }) {
    const hidden = isName ? unseenInNames : lines ? unseenInLines : unseen;
    const found = typeof of === 'string' ? pieces(of, hidden) : piecesOfBytes(of, hidden);
    return <bdi>{found.map(piece => piece.isNumber ? <span class="number" title="A character that cannot be seen, or a byte that is no text">{piece.text}</span> : piece.text)}</bdi>;
}

/** As `Shown`, for thousands of small texts: printable ASCII needs no element of its own. */
export const shownText = (text: string, lines = false) => /^[ -~]*$/.test(text) ? text : <Shown of={text} lines={lines} />;

/** The name of a writer, which the log has with escapes. One that was truncated within a character keeps its end. */
export const plainWriter = (name: string): string =>
    name.replace(/(%[0-9A-F]{2})+/g, run => toText(Uint8Array.from(run.slice(1).split('%'), hex => parseInt(hex, 16))) ?? run);

export const ShownWriter = ({ of }: { of: string }) => <Shown of={plainWriter(of)} />;

/** A pasted name without the spaces at its ends, and without characters that take no room. */
export const tidyName = (name: string): string => name.replace(/[\p{Cc}\p{Cf}]/gu, '').trim();

export const ShownKey = ({ id }: { id: KeyId }) => <Shown of={bytesOf(id)} isName />;

/** A key for titles and questions, where there is only text. */
export const plainKey = (id: KeyId): string => piecesOfBytes(bytesOf(id), unseenInNames).map(piece => piece.isNumber ? `<${piece.text}>` : piece.text).join('');
