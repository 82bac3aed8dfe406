// Keys and values are bytes, of which most are text.

/** A key as it stands in an address: all bytes but letters, digits and `-._~/` as `%XX`. Two keys are equal exactly if these are. */
export type KeyId = string;

const encoder = new TextEncoder();

/** Refuses what is not UTF-8, and keeps a byte-order mark. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const toBytes = (text: string): Uint8Array => encoder.encode(text);

/** Null for bytes that are not UTF-8. */
export function toText(bytes: Uint8Array): string | null {
    try {
        return decoder.decode(bytes);
    } catch {
        return null;
    }
}

export const toHex = (byte: number): string => byte.toString(16).toUpperCase().padStart(2, '0');

export function idOf(bytes: Uint8Array): KeyId {
    let id = '';
    for (const byte of bytes) {
        const character = String.fromCharCode(byte);
        id += /[A-Za-z0-9\-._~/]/.test(character) ? character : `%${toHex(byte)}`;
    }

    return id;
}

export const idOfText = (text: string): KeyId => idOf(toBytes(text));

/** Also reads what people and browsers write: characters that need no escape, or lack one. */
export function bytesOf(id: KeyId): Uint8Array {
    const bytes: number[] = [];
    for (const part of id.split(/(%[0-9A-Fa-f]{2})/)) {
        if (/^%[0-9A-Fa-f]{2}$/.test(part)) {
            bytes.push(parseInt(part.slice(1), 16));
        } else {
            bytes.push(...toBytes(part));
        }
    }

    return Uint8Array.from(bytes);
}

/** Whether a browser sends the key unchanged as part of a path: it removes dot segments, and no server takes a zero byte there. */
export const fitsPath = (id: KeyId): boolean => id !== '' && !id.includes('%00') && !id.split('/').some(part => part === '.' || part === '..');

export function fromBase64(text: string): Uint8Array {
    return Uint8Array.from(atob(text), character => character.charCodeAt(0));
}

export function toBase64(bytes: Uint8Array): string {
    let text = '';
    for (let at = 0; at < bytes.length; at += 0x8000) {
        text += String.fromCharCode(...bytes.subarray(at, at + 0x8000));
    }

    return btoa(text);
}

export const base64Of = (id: KeyId): string => toBase64(bytesOf(id));
export const idOfBase64 = (text: string): KeyId => idOf(fromBase64(text));

/** A field of the API that is text, or has `Base64` at the end of its name. Null where it is missing. */
export function field(of: Record<string, unknown>, name: string): Uint8Array | null {
    const text = of[name];
    const base64 = of[`${name}Base64`];
    return typeof text === 'string' ? toBytes(text) : typeof base64 === 'string' ? fromBase64(base64) : null;
}

export const isEqual = (one: Uint8Array, other: Uint8Array): boolean => one.length === other.length && one.every((byte, i) => byte === other[i]);

/** The beginning, without a part of a character at its end. */
export function beginningOf(bytes: Uint8Array, max: number): Uint8Array {
    let end = Math.min(max, bytes.length);
    while (end < bytes.length && end > max - 4 && (bytes[end]! & 0xc0) === 0x80) {
        end--;
    }

    return bytes.subarray(0, end);
}

/** The first key after all that begin with these bytes; null where there is none. */
export function after(prefix: Uint8Array): Uint8Array | null {
    let length = prefix.length;
    while (length > 0 && prefix[length - 1] === 0xff) {
        length--;
    }

    if (length === 0) {
        return null;
    }

    const next = prefix.slice(0, length);
    next[length - 1]!++;
    return next;
}

/** 16 bytes a line. */
export function toHexLines(bytes: Uint8Array): string {
    const lines: string[] = [];
    for (let at = 0; at < bytes.length; at += 16) {
        lines.push(Array.from(bytes.subarray(at, at + 16), toHex).join(' '));
    }

    return lines.join('\n');
}

/** Null for what is not pairs of hexadecimal digits. */
export function fromHex(text: string): Uint8Array | null {
    const digits = text.replace(/\s+/g, '');
    return /^([0-9A-Fa-f]{2})*$/.test(digits) ? Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16)) : null;
}
