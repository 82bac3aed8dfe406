// A feature flag as it is stored: a word, or an object of Microsoft's schema. An edit changes one field, and keeps all others.
import { toBytes, toText } from './bytes';
import { checkJson, turn } from './json';

type Json = Record<string, unknown>;

export interface Flag {
    isOn: boolean;
    description: string;

    /** Of the users that the targeting filter does not name; null without that filter. */
    percent: number | null;

    /** What else decides, in a few words each. */
    rules: string[];
}

const words: Record<string, string> = { on: 'off', off: 'on', true: 'false', false: 'true' };
const word = /^(\s*)(on|off|true|false)(\s*)$/i;
const tokens = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/** Larger values are edited elsewhere. */
const maxBytes = 64 * 1024;

const isObject = (value: unknown): value is Json => typeof value === 'object' && value !== null && !Array.isArray(value);

/** The name as the object spells it: the library that evaluates flags ignores case. */
const nameIn = (of: Json, name: string): string => Object.keys(of).find(other => other.toLowerCase() === name.toLowerCase()) ?? name;

const at = (of: unknown, ...names: string[]): unknown => names.reduce((value, name) => isObject(value) ? value[nameIn(value, name)] : undefined, of);

const listAt = (of: unknown, ...names: string[]): unknown[] => {
    const value = at(of, ...names);
    return Array.isArray(value) ? value : [];
};

const isTargeting = (filter: unknown): boolean => /^(Microsoft\.)?Targeting(Filter)?$/i.test(String(at(filter, 'name')));

const counted = (items: unknown[], what: string): string[] => items.length === 0 ? [] : [`${items.length} ${what}${items.length === 1 ? '' : 's'}`];

/** Null for a value that is not a flag. */
export function flagOf(value: Uint8Array): Flag | null {
    const text = value.length > maxBytes ? null : textOf(value);
    if (text !== null && word.test(text)) {
        return { isOn: /on|true/i.test(text), description: '', percent: null, rules: [] };
    }

    const json: unknown = text === null || checkJson(text).problem !== null ? null : JSON.parse(text);
    if (['id', 'enabled', 'conditions', 'variants'].every(name => at(json, name) === undefined)) {
        return null;
    }

    const filters = listAt(json, 'conditions', 'client_filters');
    const targeting = filters.find(isTargeting);
    const audience = at(targeting, 'parameters', 'Audience');
    const description = at(json, 'description');
    return {
        isOn: /^true$/i.test(String(at(json, 'enabled'))),
        description: typeof description === 'string' ? description : '',
        percent: targeting === undefined ? null : Number(at(audience, 'DefaultRolloutPercentage') ?? 0),
        rules: [
            ...counted(listAt(audience, 'Users'), 'user'), ...counted(listAt(audience, 'Groups'), 'group'),
            ...counted([...listAt(audience, 'Exclusion', 'Users'), ...listAt(audience, 'Exclusion', 'Groups')], 'exclusion'),
            ...filters.filter(filter => filter !== targeting).map(filter => String(at(filter, 'name'))), ...counted(listAt(json, 'variants'), 'variant'),
        ],
    };
}

const textOf = (value: Uint8Array): string | null => toText(value)?.replace(/^\uFEFF/, '') ?? null;

/** The value of a flag, with its switch turned. */
export function switched(value: Uint8Array): Uint8Array {
    const text = textOf(value)!;
    if (word.test(text)) {
        return toBytes(text.replace(word, (_, before: string, old: string, after: string) => before + words[old.toLowerCase()]! + after));
    }

    const enabled = checkJson(text).switches.find(one => one.path.toLowerCase() === 'enabled');
    return toBytes(enabled ? turn(text, enabled) : edited(text, json => {
        json[nameIn(json, 'enabled')] = !flagOf(value)!.isOn;
    }));
}

/** The value of a flag, with a percentage in its targeting filter. A word becomes an object. */
export function withPercent(value: Uint8Array, name: string, percent: number): Uint8Array {
    const text = textOf(value)!;
    return toBytes(edited(word.test(text) ? JSON.stringify({ id: name, enabled: flagOf(value)!.isOn }, null, 2) : text, json => {
        const conditions = objectIn(json, 'conditions');
        const filters = conditions[nameIn(conditions, 'client_filters')] = listAt(conditions, 'client_filters');
        if (!filters.some(isTargeting)) {
            filters.push({ name: 'Microsoft.Targeting' });
        }

        const audience = objectIn(objectIn(filters.find(isTargeting) as Json, 'parameters'), 'Audience');
        audience[nameIn(audience, 'DefaultRolloutPercentage')] = percent;
    }));
}

function objectIn(of: Json, name: string): Json {
    const found = at(of, name);
    return of[nameIn(of, name)] = isObject(found) ? found : {};
}

/** Numbers pass through as marked text: JavaScript would round those with many digits. */
function edited(text: string, edit: (json: Json) => void): string {
    const mark = `number ${crypto.getRandomValues(new Uint32Array(4)).join('-')} `;
    const json = JSON.parse(text.replace(tokens, token => token.startsWith('"') ? token : `"${mark}${token}"`)) as Json;
    edit(json);
    return JSON.stringify(json, null, /\n([ \t]+)/.exec(text)?.[1] ?? '').replace(new RegExp(`"${mark}([^"]*)"`, 'g'), '$1');
}
