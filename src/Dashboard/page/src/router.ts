// The view is in the address behind the `#`: it can be sent to a colleague, no server has to know it, and keys are in no server's log.
import { signal } from '@preact/signals';
import { bytesOf, idOf, idOfText, type KeyId } from './bytes';
import { mayLeaveView } from './kept';

export interface Route {
    /** Parts between slashes, as they stand in the address. */
    path: string[];
    query: Map<string, string>;
}

function read(): Route {
    const [path, query] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s);
    return {
        path: path!.split('/'),
        query: new Map((query ?? '').split('&').filter(part => part !== '').map(part => {
            const [name, value] = part.split(/=(.*)/s);
            return [name!, value ?? ''];
        })),
    };
}

export const route = signal(read());

/** Whether somebody goes on, and not back to where he was on a page. */
let isForward = false;

addEventListener('click', event => {
    isForward = event.target instanceof Element && event.target.closest('a') !== null;
}, { capture: true });

/** Of the shown entry in the browser's history. Each entry has its own as its state, so that a step can be taken back. */
let place: number = history.state ?? history.length;
history.replaceState(place, '');

/** True while the browser returns to the shown entry. */
let isStaying = false;

addEventListener('hashchange', event => {
    const next: number = history.state ?? place + 1;
    history.replaceState(next, '');
    const isOther = route.value.path.join('/') !== read().path.join('/');
    const isReturn = isStaying && !isOther;
    isStaying = isOther && !mayLeaveView();
    if (isStaying || isReturn) {
        event.stopImmediatePropagation();
        isForward = false;
        if (isStaying) {
            history.go(place - next || -1);
        }

        return;
    }

    place = next;
    route.value = read();
    if (isForward && isOther) {
        scrollTo(0, 0);
    }

    isForward = false;
});

/** A parameter that is a key or a part of one. */
export const keyIn = (from: Route, name: string): KeyId => idOf(bytesOf(from.query.get(name) ?? ''));

/** A parameter that is text. */
export const textIn = (from: Route, name: string): string => new TextDecoder().decode(bytesOf(from.query.get(name) ?? ''));

const withQuery = (path: string, query: Record<string, string>): string => {
    const parts = Object.entries(query).filter(([, value]) => value !== '').map(([name, value]) => `${name}=${value}`);
    return parts.length > 0 ? `${path}?${parts.join('&')}` : path;
};

export const to = {
    region: (region: string) => `#/regions/${region}`,
    node: (region: string, node: string) => `#/regions/${region}/${node}`,
    keys: (keyspace: string, prefix: KeyId = '', separator = '', find = '') =>
        withQuery(`#/keyspaces/${keyspace}/keys`, { prefix, sep: separator, find: idOfText(find) }),
    key: (keyspace: string, key: KeyId) => `#/keyspaces/${keyspace}/key/${key}`,
    flags: (keyspace: string, prefix: KeyId = '', find = '', { state = '', segment = '', sort = '' } = {}) =>
        withQuery(`#/keyspaces/${keyspace}/flags`, { prefix, find: idOfText(find), state, segment: idOfText(segment), sort }),
    flag: (keyspace: string, key: KeyId) => `#/keyspaces/${keyspace}/flag/${key}`,
    audit: (keyspace = '', principal = '', more: Record<string, string> = {}) => withQuery(
        '#/audit', Object.fromEntries(Object.entries({ keyspace, principal, ...more }).map(([name, text]) => [name, idOfText(text)]))),
    rollout: (keyspace: string) => `#/rollouts/${keyspace}`,
    readers: (keyspace: string) => `#/keyspaces/${keyspace}/readers`,
    watch: (keyspace: string, prefix: KeyId = '') => withQuery(`#/keyspaces/${keyspace}/watch`, { prefix }),
};

/** Goes to a view; `instead` leaves the one before out of the history. */
export function go(address: string, instead = false): void {
    if (instead) {
        history.replaceState(place, '', address);
        route.value = read();
    } else {
        isForward = true;
        location.hash = address;
    }
}
