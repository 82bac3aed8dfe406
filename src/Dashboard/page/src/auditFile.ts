// The audit as a file for spreadsheets.
import { type Filter, keyOf, readAudit } from './audit';
import { toBytes } from './bytes';
import { download } from './data';
import { Problem } from './api';
import { count } from './format';
import { plainKey, plainWriter } from './shown';

const maxRows = 200_000;

/** A spreadsheet takes much for a formula, a number or a date, also after a semicolon, at which some split. An apostrophe prevents that. */
const text = (value: string): string =>
    `"${value.replace(/^(?=[^\p{L}/_]|(true|false)$)/iu, "'").replace(/;(?=[\s"]*[=+@-])/g, ";'").replaceAll('"', '""')}"`;

/** Saves one row for each changed key. @param tell Gets the number of rows so far. */
export async function exportAudit(filter: Filter, tell: (rows: number) => void, stop: AbortSignal): Promise<void> {
    const rows = ['time,revision,by,keyspace,change,key,overridden guards'];
    let before: number | null = null;
    do {
        const part = await readAudit(filter, before, 500, maxRows, stop);
        for (const made of part.revisions) {
            for (const change of made.changes) {
                const key = keyOf(change);
                const what = key === null ? [`keyspace ${change.keyspace}`, ''] : [key.verb, plainKey(key.id)];
                const texts = [plainWriter(made.principal ?? ''), made.keyspace ?? '', ...what, made.overriddenGuards ?? ''];
                rows.push([made.committedAt, made.revision, ...texts.map(text)].join(','));
            }
        }

        if (rows.length > maxRows) {
            throw new Problem(413, '', `There are more than ${count(maxRows)} changes. Choose a shorter period, or use qs audit --json.`);
        }

        tell(rows.length - 1);
        before = part.before;
    } while (before !== null);

    // Excel takes a file for UTF-8 only with this mark.
    download('audit.csv', toBytes(`\ufeff${rows.join('\r\n')}\r\n`));
}
