// Numbers, times and sizes as people read them.

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

export const count = (value: number): string => whole.format(value);

/** With one digit after the point where it matters. */
export const rate = (value: number): string => (value < 10 ? short : whole).format(value);

export const many = (value: number, one: string, more = `${one}s`): string => `${count(value)} ${value === 1 ? one : more}`;

export function duration(seconds: number): string {
    const [minute, hour, day] = [60, 3600, 86400];
    return seconds < 10 ? `${short.format(Math.max(0, seconds))} s`
        : seconds < 2 * minute ? `${Math.floor(seconds)} s`
        : seconds < 2 * hour ? `${Math.floor(seconds / minute)} min`
        : seconds < 2 * day ? `${Math.floor(seconds / hour)} h`
        : `${count(Math.floor(seconds / day))} days`;
}

export function size(bytes: number): string {
    const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];
    let unit = 0;
    while (bytes >= 1024 && unit < units.length - 1) {
        bytes /= 1024;
        unit++;
    }

    return bytes === 1 && unit === 0 ? '1 byte' : `${unit === 0 ? count(bytes) : rate(bytes)} ${units[unit]}`;
}

/** Time of day, with the date if it is not today. */
export function moment(time: number | string): string {
    const date = new Date(time);
    const clock = date.toLocaleTimeString('en-GB');
    return date.toDateString() === new Date().toDateString() ? clock : `${date.toLocaleDateString('sv')} ${clock}`;
}

/** The time zone of the browser. */
export const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** A time as a field of the type `datetime-local` has it. */
export function localTime(time: string): string {
    const date = new Date(time);
    return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** A word of a command line. It has no control character, because a pasted one would act on the terminal. */
export function shellWord(text: string): string {
    if (!/\p{Cc}/u.test(text)) {
        return /^(?!=)[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
    }

    const octal = (one: string) => Array.from(new TextEncoder().encode(one), part => `\\${part.toString(8).padStart(3, '0')}`).join('');
    return `$'${text.replace(/[\p{Cc}'\\!]/gu, octal)}'`;
}
