// Chooses the columns of a list from the fields that its JSON objects share.
import type { Field, Summary } from '../summaries';

export interface Column {
    name: string;

    /** In characters. */
    width: number;
    isNumeric: boolean;

    /** Strings have quotes if the column also has other values, so that `"1"` differs from `1`. */
    quotesStrings: boolean;
}

const maxColumns = 64;
const maxWidth = 40;

/** A field that fewer of the objects have would be a nearly empty column. */
const minShareOfObjects = 0.1;

/** If fewer of the values fit the columns, the list is not a table. */
const minShareOfValues = 0.25;

function describe(name: string, fields: Field[]): Column {
    const values = fields.filter(field => field.kind !== 'literal' || field.text !== 'null');
    const quotesStrings = values.some(field => field.kind !== 'string');
    const widthOf = ({ kind, text }: Field) => kind === 'number' ? text.length : Math.min(maxWidth, text.length + 2);
    return {
        name, quotesStrings,
        width: fields.reduce((width, field) => Math.max(width, widthOf(field)), Math.min(maxWidth, name.length)),
        isNumeric: values.every(field => field.kind === 'number'),
    };
}

/** @returns The columns in the order of their first use, and whether one of their rows has other fields too. */
export function columnsOf(summaries: Summary[]): { columns: Column[]; hasOthers: boolean } {
    const objects = summaries.flatMap(summary => summary.row ?? []);
    const minRows = Math.max(Math.min(2, summaries.length), objects.length * minShareOfObjects);

    // A map, because a field may be named `__proto__`.
    const byName = Map.groupBy(objects.flatMap(row => row.fields), field => field.name);
    const shared = new Map([...byName].filter(([, fields]) => fields.length >= minRows).slice(0, maxColumns));
    const fitting = objects.filter(row => row.fields.some(field => shared.has(field.name)));
    if (fitting.length < summaries.length * minShareOfValues) {
        return { columns: [], hasOthers: false };
    }

    return {
        columns: [...shared].map(([name, fields]) => describe(name, fields)),
        hasOthers: fitting.some(row => row.omitted > 0 || row.fields.some(field => !shared.has(field.name))),
    };
}
