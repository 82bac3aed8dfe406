// A value while somebody edits it. Whatever the form, bytes that were not touched stay as they are.
import { fromHex, toBytes, toHexLines, toText } from './bytes';
import { isFlagDefinition } from './flags/routes';
import { checkJson, type Dialect, looksLikeJson } from './json';

export type Form = 'switch' | 'json' | 'text' | 'hex';

export interface Draft {
    form: Form;
    text: string;

    /** Strict JSON stays strict, because its readers may accept nothing else. */
    dialect: Dialect;
}

const pairs = [['true', 'false'], ['on', 'off'], ['yes', 'no'], ['enabled', 'disabled']] as const;

/** The word that turns a switch, written as the one that is there; null for what is no switch. */
export function opposite(text: string): string | null {
    const word = text.trim();
    const lower = word.toLowerCase();
    const pair = pairs.find(([on, off]) => lower === on || lower === off);
    if (pair === undefined) {
        return null;
    }

    const other = lower === pair[0] ? pair[1] : pair[0];
    const written = word === lower ? other : word === word.toUpperCase() ? other.toUpperCase() : other[0]!.toUpperCase() + other.slice(1);
    return text.replace(word, written);
}

export const isOn = (text: string): boolean => pairs.some(([on]) => on === text.trim().toLowerCase());

/** The forms that can show these bytes without a loss, the one that fits best first. */
export function formsOf(value: Uint8Array): Form[] {
    const text = toText(value);

    // The editor uses U+FFFF internally for a line break.
    if (text === null || text.includes('\uffff')) {
        return ['hex'];
    }

    if (looksLikeJson(text) && checkJson(text, 'lenient').problem === null) {
        return ['json', 'text', 'hex'];
    }

    // Control characters suggest a binary format that happens to be valid UTF-8.
    if (/(?![\t\r\n])\p{Cc}/u.test(text)) {
        return ['hex', 'text'];
    }

    return opposite(text) === null ? ['text', 'hex'] : ['switch', 'text', 'hex'];
}

export function begin(value: Uint8Array, form: Form): Draft {
    const text = form === 'hex' ? toHexLines(value) : toText(value) ?? '';
    const isStrict = form === 'json' && checkJson(text, 'lenient').isStrict && !isFlagDefinition(value);
    return { form, text, dialect: isStrict ? 'strict' : 'lenient' };
}

const isMeantAsJson = (text: string) => /^\s*\{/.test(text) || looksLikeJson(text);

/**
 * Text that a user starts as JSON is checked as JSON, as in a new key.
 * @param before The value that the user started with. If that was such text, it stays text.
 */
export function recognised(draft: Draft, before: Uint8Array): Draft {
    return draft.form === 'text' && isMeantAsJson(draft.text) && !isMeantAsJson(toText(before) ?? '')
        ? { ...draft, form: 'json', dialect: isFlagDefinition(toBytes(draft.text)) ? 'lenient' : 'strict' }
        : draft;
}

/** What would be saved, or why it cannot be. */
export function finish({ form, text, dialect }: Draft): { value: Uint8Array | null; problem: string | null } {
    if (form === 'hex') {
        const value = fromHex(text);
        return { value, problem: value === null ? 'These are not pairs of hexadecimal digits.' : null };
    }

    const problem = form === 'json' ? checkJson(text, dialect).problem : null;
    return { value: problem === null ? toBytes(text) : null, problem };
}
