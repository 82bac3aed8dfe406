// What all pages show: the overview, how old it is, and the time.
import { computed, signal } from '@preact/signals';
import { type Level, type Overview, Problem } from './api';
import { follow } from './events';

/** The last one that was heard. */
export const overview = signal<Overview | null>(null);

const heardAt = signal(0);

/** Why nothing is heard now; null while all is well. */
export const lost = signal<Problem | null>(null);

/** Ticks each second while somebody looks, for figures that grow old. */
export const now = signal(Date.now());

/** A figure this old says so: regions report every 2 s while somebody looks. */
export const oldSeconds = 15;

/** Whether figures are too old to describe the present. They were `age` seconds old when they arrived, at the time `at`. */
export const isOutdated = (age: number, at: number): boolean => age + (now.value - at) / 1000 > oldSeconds;

/** Seconds since the server has told something. */
export const silence = computed(() => overview.value === null ? 0 : Math.max(0, now.value - heardAt.value) / 1000);

/** Whether the server itself is gone. While only the cluster is, it says so in its headline. */
export const isOld = computed(() => silence.value > oldSeconds);

/** Whether the overview is only the last known state, because the server or the cluster does not answer. */
export const isPast = computed(() => isOld.value || overview.value?.isStale === true);

/** Whether the first overview is still on its way. A page that shows it above its controls waits for it. */
export const isAwaited = computed(() => overview.value === null && lost.value === null);

/** What to believe of the whole now: old news are none. */
export const level = computed<Level>(() => overview.value === null ? 'unspecified' : isOld.value ? 'silent' : overview.value.level);

const order: Record<Level, number> = { failed: 4, silent: 3, attention: 2, ok: 1, unspecified: 0 };

/** The worst first; within a level by name, so that rows stay where they are while figures change. */
export const byTrouble = (one: { level: Level }, other: { level: Level }): number => order[other.level] - order[one.level];

/** With numbers in their order. */
export const byName = new Intl.Collator('en', { numeric: true }).compare;

/** The server sends at most one a second; more often nobody could read it. */
const minPauseMs = 900;

export function watchClock(): () => void {
    const clock = setInterval(() => {
        if (!document.hidden) {
            now.value = Date.now();
        }
    }, 1000);
    return () => clearInterval(clock);
}

export function watchOverview(): () => void {
    let next: Overview | null = null;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const show = () => {
        timer = undefined;
        if (next !== null) {
            overview.value = next;
            heardAt.value = now.value = Date.now();
            lost.value = null;
            next = null;
        }
    };
    const stop = follow(
        () => 'api/overview?stream',
        event => {
            next = JSON.parse(event.data) as Overview;
            timer ??= setTimeout(show, Math.max(0, heardAt.value + minPauseMs - Date.now()));
        },
        problem => {
            lost.value = problem;
        },
        10);
    return () => {
        stop();
        clearTimeout(timer);
    };
}
