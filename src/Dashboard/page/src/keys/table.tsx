// The table of keys. Values arrive after the names, so the first column and the height of a row depend only on the names.
import { useMemo } from 'preact/hooks';
import type { KeyId } from '../bytes';
import type { KeyRow, Row } from '../data';
import { count, moment } from '../format';
import type { Keyspace } from '../keyspace';
import { Badge } from '../look';
import { to } from '../router';
import { plainKey, plainWriter, Shown, ShownKey, shownText } from '../shown';
import { type Field, LastChange, type Summary, useSummaries, ValueStart } from '../summaries';
import { type Column, columnsOf } from './columns';
import { GitBadge } from './git';
import { idOfRow } from './listing';
import './code.css';
import './keys.css';

/** Widths are in characters. */
const padding = 4;
const minNameWidth = 16;
const othersWidth = 28;

interface TableProps {
    keyspace: Keyspace;
    rows: Row[];

    /** The open folder, which the names leave out. */
    folder: KeyId;

    /** The folder above it; null for none. */
    up: KeyId | null;
    addressOf: (folder: KeyId) => string;
}

export function KeyTable({ keyspace, rows, folder, up, addressOf }: TableProps) {
    const keys = rows.filter(row => 'id' in row);
    const summaryOf = useSummaries(keyspace.source, keys);
    const summaries = keys.map(summaryOf).filter(summary => summary !== null);

    // The page is drawn again every few seconds and for each typed letter, and the table can have thousands of cells.
    return useMemo(() => {
        const { columns, hasOthers } = columnsOf(summaries);
        const nameOf = (row: Row) => idOfRow(row).slice(folder.length) || idOfRow(row);
        const nameWidth = rows.reduce((width, row) => Math.max(width, plainKey(nameOf(row)).length), minNameWidth);
        const valuesWidth = columns.reduce((sum, column) => sum + column.width + padding, hasOthers ? othersWidth : 0);
        const widths = { '--name': `${nameWidth + padding}ch`, '--values': `${valuesWidth}ch` };
        const span = Math.max(1, columns.length) + Number(hasOthers);
        const layout = JSON.stringify([span, columns.map(column => [column.name, column.isNumeric, column.quotesStrings])]);
        return (
            <table class={columns.length > 0 ? 'keys with-columns' : 'keys'} style={widths}>
                <colgroup>
                    <col />
                    {columns.length === 0 && <col />}
                    {columns.map(column => <col key={column.name} style={{ width: `${column.width + padding}ch` }} />)}
                    {hasOthers && <col style={{ width: `${othersWidth}ch` }} />}
                    <col />
                </colgroup>
                <thead>
                    <tr>
                        <th scope="col">Key</th>
                        {columns.length === 0 && <th scope="col">{keyspace.isStaged ? 'Saved value' : 'Value'}</th>}
                        {columns.map(({ name, isNumeric }) => (
                            <th key={name} scope="col" class={isNumeric ? 'field numeric' : 'field'} title={name}>
                                <Shown of={name || '""'} isName />
                            </th>
                        ))}
                        {hasOthers && <th scope="col">Other fields</th>}
                        <th scope="col" class="last-change">Last change</th>
                    </tr>
                </thead>
                <tbody>
                    {up !== null && (
                        <tr>
                            <th scope="row"><a class="folder" href={addressOf(up)}>.. <span class="soft">up</span></a></th>
                            <td colSpan={span} /><td class="last-change" />
                        </tr>
                    )}
                    {rows.map(row => 'folder' in row ? (
                        <tr key={row.folder}>
                            <th scope="row"><a class="folder" href={addressOf(row.folder)}><ShownKey id={nameOf(row)} /></a></th>
                            <td colSpan={span}><Badge>Folder</Badge></td><td class="last-change" />
                        </tr>
                    ) : (
                        <KeyLine key={row.id} keyspace={keyspace.name} row={row} name={nameOf(row)} layout={layout}
                            summary={summaryOf(row)} columns={columns} hasOthers={hasOthers} span={span} />
                    ))}
                </tbody>
            </table>
        );
    }, [rows, summaries.length, folder, up, keyspace.isStaged]);
}

interface ValuesProps {
    summary: Summary | null;
    columns: Column[];
    hasOthers: boolean;
    span: number;
}

interface LineProps extends ValuesProps {
    keyspace: string;
    row: KeyRow;
    name: KeyId;

    /** Changes when the cells must be drawn again, which other widths of the columns do not require. */
    layout: string;
}

const KeyLine = ({ keyspace, row, name, layout, summary, ...table }: LineProps) => useMemo(() => (
    <tr>
        <th scope="row"><a href={to.key(keyspace, row.id)}><ShownKey id={name} /></a></th>
        <Values summary={summary} {...table} />
        <td class="last-change" title={plainWriter(summary?.principal ?? '')}>
            <div>{summary?.isFromGit && <GitBadge />} <LastChange of={summary} /></div>
            {row.expiresAt !== null && <div>expires {moment(row.expiresAt)}</div>}
        </td>
    </tr>
), [row, name, layout, summary]);

function Values({ summary, columns, hasOthers, span }: ValuesProps) {
    const fields = new Map(summary?.row?.fields.map(field => [field.name, field]));
    if (!summary?.row || !columns.some(column => fields.has(column.name))) {
        // Without the badge, the value would seem to be a field of the first column.
        const badge = summary !== null && columns.length > 0 && <><Badge>Whole value</Badge> </>;
        return <td colSpan={span}><div>{badge}<ValueStart of={summary} /></div></td>;
    }

    const others = summary.row.fields.filter(field => hasOthers && !columns.some(column => column.name === field.name))
        .map(field => `${field.name}: ${textOf(field, true)}`);
    if (summary.row.omitted > 0) {
        others.push(`${count(summary.row.omitted)} more`);
    }

    return (
        <>
            {columns.map(column => <Cell key={column.name} column={column} field={fields.get(column.name)} />)}
            {hasOthers && <td class="soft" title={others.join('\n')}><div><Shown of={others.join(', ')} /></div></td>}
        </>
    );
}

function textOf({ kind, text }: Field, quotesStrings: boolean): string {
    if (kind === 'nested') {
        return text.replace(/[\t\r\n]\s*/g, ' ');
    }

    return kind === 'string' && (quotesStrings || text === '' || text === 'null' || text !== text.trim()) ? `"${text}"` : text;
}

function Cell({ column, field }: { column: Column; field: Field | undefined }) {
    if (field === undefined) {
        return <td />;
    }

    const text = textOf(field, column.quotesStrings);
    return (
        <td class={column.isNumeric ? 'numeric' : undefined} title={text}>
            <div class={field.kind === 'literal' ? 'json-literal' : undefined}>{shownText(text)}</div>
        </td>
    );
}
