// JSON with the places of its parts, so that it is checked while somebody types and a switch changes nothing but its own word.

export interface JsonSwitch {
    /** Names on the way to it. */
    path: string;
    value: boolean;
    start: number;
}

/** Readers of flags and settings are lenient: they accept comments and trailing commas. Other readers may not. */
export type Dialect = 'strict' | 'lenient';

export interface JsonCheck {
    /** Where and what is wrong; null for nothing. */
    problem: string | null;

    /** The offset of the problem. */
    errorAt: number | null;

    /** False if it has a comment or a trailing comma. */
    isStrict: boolean;

    /** All `true` and `false` that have a name. */
    switches: JsonSwitch[];
}

const maxDepth = 200;
const space = /[ \t\r\n]*/y;
const comment = /\/\/[^\r\n]*|\/\*[^]*?\*\//y;
const scalar = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|null/y;
const string = /"(?:[^"\\\u0000-\u001f]|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}))*"/y;

class Wrong extends Error {
    constructor(readonly at: number, text: string) {
        super(text);
    }
}

class Reader {
    readonly switches: JsonSwitch[] = [];
    isStrict = true;
    private at = 0;

    constructor(private readonly text: string, private readonly dialect: Dialect) {}

    read(): void {
        this.take('\ufeff');
        this.value('', 0);
        this.skip();
        if (this.at < this.text.length) {
            throw new Wrong(this.at, 'nothing more is expected');
        }
    }

    private match(expression: RegExp): string | null {
        expression.lastIndex = this.at;
        const found = expression.exec(this.text)?.[0] ?? null;
        this.at += found?.length ?? 0;
        return found;
    }

    private skip(): void {
        this.match(space);
        for (let start = this.at; this.match(comment) !== null; start = this.at) {
            this.tolerate(start, 'a comment');
            this.match(space);
        }
    }

    private tolerate(at: number, what: string): void {
        this.isStrict = false;
        if (this.dialect === 'strict') {
            throw new Wrong(at, `strict JSON does not allow ${what}`);
        }
    }

    /** Takes a comma, and returns whether another member or item follows it. */
    private continues(end: string): boolean {
        const start = this.at;
        if (!this.take(',')) {
            return false;
        }

        this.skip();
        if (this.text[this.at] !== end) {
            return true;
        }

        this.tolerate(start, 'a trailing comma');
        return false;
    }

    private take(token: string): boolean {
        const isThere = this.text.startsWith(token, this.at);
        this.at += isThere ? token.length : 0;
        return isThere;
    }

    private value(path: string, depth: number): void {
        this.skip();
        const start = this.at;
        if (depth > maxDepth) {
            throw new Wrong(start, `it is nested deeper than ${maxDepth} levels`);
        } else if (this.take('{')) {
            this.members(path, depth);
        } else if (this.take('[')) {
            this.items(path, depth);
        } else if (this.take('true') || this.take('false')) {
            if (path !== '') {
                this.switches.push({ path, value: this.text[start] === 't', start });
            }
        } else if (this.text[start] === '"' ? this.match(string) === null : !this.match(scalar)) {
            throw new Wrong(start, this.text[start] === '"' ? 'this text does not end, or has a character that needs a backslash' : 'a value is expected');
        }
    }

    private members(path: string, depth: number): void {
        this.skip();
        if (this.take('}')) {
            return;
        }

        const names = new Set<string>();
        do {
            this.skip();
            const start = this.at;
            const written = this.match(string);
            if (written === null) {
                throw new Wrong(start, 'a name in double quotes is expected');
            }

            const name = JSON.parse(written) as string;
            if (names.has(name)) {
                throw new Wrong(start, 'this name is there twice');
            }

            names.add(name);
            this.skip();
            if (!this.take(':')) {
                throw new Wrong(this.at, "':' is expected");
            }

            this.value(path === '' ? name : `${path}.${name}`, depth + 1);
            this.skip();
        } while (this.continues('}'));
        if (!this.take('}')) {
            throw new Wrong(this.at, "',' or '}' is expected");
        }
    }

    private items(path: string, depth: number): void {
        this.skip();
        if (this.take(']')) {
            return;
        }

        let i = 0;
        do {
            this.value(`${path}[${i++}]`, depth + 1);
            this.skip();
        } while (this.continues(']'));
        if (!this.take(']')) {
            throw new Wrong(this.at, "',' or ']' is expected");
        }
    }
}

export function checkJson(text: string, dialect: Dialect): JsonCheck {
    const reader = new Reader(text, dialect);
    try {
        reader.read();
        return { problem: null, errorAt: null, isStrict: reader.isStrict, switches: reader.switches };
    } catch (error) {
        if (!(error instanceof Wrong)) {
            throw error;
        }

        const before = text.slice(0, error.at).split('\n');
        const problem = `Line ${before.length}, column ${before.at(-1)!.length + 1}: ${error.message}.`;
        return { problem, errorAt: error.at, isStrict: reader.isStrict, switches: [] };
    }
}

export interface JsonToken {
    kind: 'name' | 'string' | 'number' | 'literal' | 'comment';
    start: number;
    end: number;
}

/** An unfinished string or comment matches too, so that no text is scanned twice. */
const coloured = new RegExp([
    /(?<string>"(?:[^"\\\n]|\\[^\n])*"?)(?<name>\s*:)?/, /(?<comment>\/\/[^\r\n]*|\/\*[^]*?(?:\*\/|$))/,
    /(?<number>-?\b\d[\d.eE+-]*)/, /(?<literal>\b(?:true|false|null)\b)/,
].map(part => part.source).join('|'), 'g');

const kinds = ['name', 'string', 'number', 'literal', 'comment'] as const;

/** The parts that have a colour. The text does not have to be valid. */
export const tokensOf = (text: string): JsonToken[] => Array.from(text.matchAll(coloured), found => ({
    kind: kinds.find(kind => found.groups![kind] !== undefined)!,
    start: found.index,
    end: found.index + (found.groups!.string ?? found[0]).length,
}));

/** Whether a text starts as an object or an array does, unlike the template `{name}` or the heading `[section]`. */
export function looksLikeJson(text: string): boolean {
    const bare = text.replace(coloured, part => part.startsWith('/') ? '' : part);
    return /^\s*(\{\s*["}]|\[\s*(["[\]{]|(-?\d[\d.eE+-]*|true|false|null)\s*[,\]]))/.test(bare);
}

/** The text with one switch turned and all else as it was. */
export const turn = (text: string, { start, value }: JsonSwitch): string => text.slice(0, start) + String(!value) + text.slice(start + String(value).length);

const token = /\s*("(?:[^"\\\n]|\\.)*"|\/\/[^\r\n]*|\/\*[^]*?\*\/|[{}[\],:]|true|false|null|-?\d[\d.eE+-]*)/y;

/** An object or array with one value a line; null for other text. Numbers, escapes and comments stay as they are written. */
export function indented(text: string): string | null {
    const tokens: string[] = [];
    const end = text.trimEnd().length;
    for (token.lastIndex = 0; token.lastIndex < end;) {
        const found = token.exec(text);
        if (found === null) {
            return null;
        }

        tokens.push(found[1]!);
    }

    const opens = (one: string | undefined) => one === '{' || one === '[';
    const closes = (one: string | undefined) => one === '}' || one === ']';
    const isComment = (one: string | undefined) => one?.startsWith('/') === true;
    let [result, depth] = ['', 0];
    for (const [i, one] of tokens.entries()) {
        const before = tokens[i - 1];
        depth -= closes(one) ? 1 : 0;
        if (depth < 0 || depth > maxDepth || (depth === 0 && !opens(one) && !closes(one) && !isComment(one))) {
            return null;
        }

        const startsLine = isComment(before) || isComment(one) || before === ',' || opens(before) !== closes(one);
        const isValue = one !== ',' && one !== ':' && !closes(one);
        result += (i === 0 ? '' : startsLine ? `\n${'  '.repeat(depth)}` : isValue ? ' ' : '') + one;
        depth += opens(one) ? 1 : 0;
    }

    return depth === 0 && tokens.some(opens) ? result : null;
}
