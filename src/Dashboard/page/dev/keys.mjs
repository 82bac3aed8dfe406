// A few keyspaces in memory, as far as the page asks for them. Keys are strings of Latin-1 characters, one for each byte.

const decode = text => text.replace(/%(..)/g, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
const utf8 = text => Buffer.from(text).toString('latin1');

function field(name, bytes) {
    const text = bytes.toString('utf8');
    return Buffer.from(text).equals(bytes) ? { [name]: text } : { [`${name}Base64`]: bytes.toString('base64') };
}

/** As JsonRow.cs, without its limits and its exact numbers. */
function rowOf(value) {
    const kinds = { string: 'string', number: 'number', boolean: 'literal', object: 'nested' };
    const fieldOf = ([name, one]) =>
        ({ name, kind: one === null ? 'literal' : kinds[typeof one], text: typeof one === 'string' ? one : JSON.stringify(one) });
    try {
        return String(value).startsWith('{') ? { fields: Object.entries(JSON.parse(value)).map(fieldOf), omitted: 0 } : null;
    } catch {
        return null;
    }
}

const writers = ['checkout', undefined, 'operator', 'price-import'];
const shop = JSON.stringify({ enabled: true, percent: 25, rules: { beta: false, countries: ['de', 'fr'] } }, null, 2);

export class Keys {
    revision = 100;
    keyspaces = new Map();
    listeners = new Set();

    /** Who changed what. */
    made = [];

    constructor() {
        const flags = { checkout: 'on', theme: 'dark', 'shop/new-basket': shop, 'shop/banner': 'Sale until Sunday', 'shop/images/logo': 'a', 'shop/images/small/logo': 'b', 'ui/dark-mode': 'false', 'ui/search': 'on',
            '<script>alert(1)</script>': '<img src=x onerror=alert(1)>', 'turned\u202Ecod.exe': 'A right-to-left override', 'naïve café': 'text', 'big': 'x'.repeat(100_000) };
        for (const name of ['flags', 'certificates', 'routes', 'sessions', 'tenants']) {
            this.keyspaces.set(name, new Map());
        }

        for (const [key, value] of Object.entries(flags)) {
            this.put('flags', utf8(key), Buffer.from(value));
        }

        this.put('flags', '\xff\x00\x01', Buffer.from([1, 2, 0xff, 0, 65, 66]));
        this.put('flags', 'checkout', Buffer.from('off'));
        this.put('flags', 'checkout', Buffer.from('on'), { expiresAt: new Date(Date.now() + 8e7).toISOString(), metadata: Buffer.from('release-7') });
        for (let i = 0; i < 3000; i++) {
            this.put('routes', `eu/${Math.floor(i / 10)}/${i}`, Buffer.from(String(i)));
            const tenant = { origin: `https://pool-${i % 40}.example`, plan: ['free', 'pro', 'team'][i % 3], seats: i % 300 };
            this.put('tenants', `shop-${i}.example`, Buffer.from(JSON.stringify(tenant)));
        }
    }

    entry = (keyspace, path) => this.keyspaces.get(keyspace)?.get(decode(path))?.findLast(() => true);

    put(keyspace, key, value, more = {}) {
        const keys = this.keyspaces.get(keyspace);
        const change = { revision: ++this.revision, at: new Date().toISOString(), value, ...more };
        keys.set(key, [...keys.get(key) ?? [], change]);
        const name = field(value === null ? 'delete' : 'put', Buffer.from(key, 'latin1'));
        const principal = writers[change.revision % writers.length];
        this.made.push({ revision: change.revision, committedAt: change.at, ...principal ? { principal } : {}, keyspace, changes: [name], changeCount: 1 });
        for (const listener of this.listeners) {
            listener(keyspace, key, { cursor: String(this.revision), revision: this.revision, changes: [{ ...name, ...value === null ? {} : this.fields(change) }] });
        }

        return change;
    }

    fields = ({ value, revision, metadata, expiresAt }) => ({ ...field('value', value), revision, ...metadata ? field('metadata', metadata) : {}, ...expiresAt ? { expiresAt } : {} });

    history(keyspace, key, query) {
        const before = Number(query.get('before') ?? Infinity);
        const changes = (this.keyspaces.get(keyspace)?.get(key) ?? []).filter(change => change.revision < before).toReversed();
        const versions = changes.slice(0, 20).map(change => ({ committedAt: change.at, principal: 'operator', ...change.value === null ? { revision: change.revision, deleted: true } : this.fields(change) }));
        return { versions, ...changes.length > 20 ? { before: versions.at(-1).revision } : { retainedFrom: 1 } };
    }

    list(query) {
        const limit = Number(query.get('limit') ?? Infinity);
        const found = [...this.keyspaces.keys()].filter(name => name.startsWith(query.get('prefix') ?? '') && name > (query.get('cursor') ?? '')).sort();
        return { keyspaces: found.slice(0, limit).map(name => ({ name, skipUnchanged: false, createdAt: 1 })), ...found.length > limit ? { cursor: found[limit - 1] } : {} };
    }

    find(keyspace, { prefix, find, start, limit }) {
        const [head, from] = [atob(prefix), atob(start)];
        const found = [...this.keyspaces.get(keyspace) ?? []].filter(([key, changes]) => changes.at(-1).value !== null && key >= from
            && key.startsWith(head) && key.slice(head.length).toLowerCase().includes(utf8(find).toLowerCase()))
            .sort(([one], [other]) => one < other ? -1 : 1)
            .map(([key, changes]) => ({ key: btoa(key), revision: changes.at(-1).revision, expiresAt: changes.at(-1).expiresAt ?? null }));
        return { keys: found.slice(0, limit), next: found[limit]?.key ?? null };
    }

    summarize(keyspace, { keys }) {
        const summaryOf = ({ revision, value, at }) => value && {
            revision, length: value.length, start: value.subarray(0, 200).toString('base64'), committedAt: at, principal: 'operator',
            row: rowOf(value), isFromGit: false,
        };
        return { summaries: keys.map(key => summaryOf(this.keyspaces.get(keyspace).get(atob(key)).at(-1))) };
    }

    audit(query) {
        const before = Number(query.get('before') ?? Infinity);
        const found = this.made.filter(one => one.revision < before && one.keyspace === (query.get('keyspace') ?? one.keyspace) && one.principal === (query.get('by') ?? one.principal)).toReversed();
        const limit = Number(query.get('limit') ?? 100);
        return { revisions: found.slice(0, limit), ...found.length > limit ? { before: found[limit - 1].revision } : { retainedFrom: 101 } };
    }

    answer(request, response, url, path, body, { json, refuse, event }) {
        const [, keyspace, ...rest] = path;
        const query = new Map(url.search.slice(1).split('&').map(part => part.split('=')).map(([name, value = '']) => [name, decode(value)]));
        if (keyspace === undefined) {
            return json(response, this.list(query));
        }

        const keys = this.keyspaces.get(keyspace);
        if (query.has('history')) {
            return json(response, this.history(keyspace, decode(rest.join('/')), query));
        }

        if (rest.length > 0) {
            return this.change(request, response, keyspace, decode(rest.join('/')), body, json, refuse);
        }

        if (request.method === 'PUT') {
            this.keyspaces.set(keyspace, new Map());
            return json(response, { status: 'Committed', revision: ++this.revision });
        }

        if (request.method === 'DELETE') {
            this.keyspaces.delete(keyspace);
            return json(response, { status: 'Committed', revision: ++this.revision });
        }

        if (keys === undefined) {
            return refuse(response, 404, 'KeyspaceNotFound', `There is no keyspace '${keyspace}'.`);
        }

        if (query.has('watch')) {
            const listener = (changed, key, told) => changed === keyspace && key.startsWith(query.get('prefix') ?? '') && event(response, told, undefined, told.cursor);
            this.listeners.add(listener);
            response.on('close', () => this.listeners.delete(listener));
            return event(response, { cursor: String(this.revision) });
        }

        const there = [...keys].map(([key, changes]) => [key, changes.at(-1)]).filter(([, last]) => last.value !== null).sort(([one], [other]) => one < other ? -1 : 1);
        const found = query.has('key') ? there.filter(([key]) => key === query.get('key'))
            : there.filter(([key]) => key.startsWith(query.get('prefix') ?? '') && key >= (query.get('start') ?? '') && key > (query.get('cursor') ? Buffer.from(query.get('cursor'), 'base64url').toString('latin1') : ''));
        const limit = Number(query.get('limit') ?? 1000);
        const entries = found.slice(0, limit).map(([key, last]) => ({ ...field('key', Buffer.from(key, 'latin1')), ...this.fields(last), ...query.has('keysOnly') ? { value: undefined, valueBase64: undefined } : {} }));
        return json(response, { entries, ...found.length > limit ? { cursor: Buffer.from(found[limit - 1][0], 'latin1').toString('base64url') } : {} });
    }

    change(request, response, keyspace, key, body, json, refuse) {
        const last = this.keyspaces.get(keyspace)?.get(key)?.at(-1);
        const revision = last === undefined || last.value === null ? 0 : last.revision;
        const { 'if-match': match, 'if-none-match': none, 'quicksilver-metadata': metadata } = request.headers;
        if (match === undefined && none === undefined) {
            return refuse(response, 428, 'ConditionMissing', 'Send If-Match or If-None-Match.');
        }

        if (match === undefined ? revision !== 0 : match !== `"${revision}"`) {
            return refuse(response, 412, 'ConditionFailed', `A condition did not hold: the key is at revision ${revision}. Nothing was changed.`);
        }

        const change = this.put(keyspace, key, request.method === 'DELETE' ? null : body, { ...metadata ? { metadata: Buffer.from(metadata, 'base64') } : {} });
        return json(response, { status: 'Committed', revision: change.revision });
    }
}
