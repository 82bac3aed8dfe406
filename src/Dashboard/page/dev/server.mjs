// A dashboard without a cluster, to work on the page and to see it with many nodes:
//   REGIONS=330 NODES=30 TROUBLE=1 READONLY=1 PORT=8090 npm run dev
// It has no logic of flags. For their pages, it shows this page with the data of a real dashboard, whose address has its key:
//   DASHBOARD='http://127.0.0.1:8080/#KEY' npm run dev
import { readdir, readFile } from 'node:fs/promises';
import { createServer, request as send } from 'node:http';
import { Cluster, trend } from './cluster.mjs';
import { Keys } from './keys.mjs';
import { auditRows, readers, rollouts, undoPreview } from './rollouts.mjs';

const { REGIONS = 3, NODES = 2, TROUBLE = '', READONLY = '', PORT = 8090, DASHBOARD } = process.env;
const cluster = new Cluster(Number(REGIONS), Number(NODES), TROUBLE !== '');
const keys = new Keys();
const real = DASHBOARD ? new URL(DASHBOARD) : null;
const root = new URL('../../wwwroot/', import.meta.url);
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'";
const types = { html: 'text/html; charset=utf-8', js: 'text/javascript', css: 'text/css' };
const pause = seconds => new Promise(resolve => setTimeout(resolve, seconds * 1000));

function json(response, body, status = 200, headers = {}) {
    response.writeHead(status, { 'Content-Type': status < 400 ? 'application/json' : 'application/problem+json', ...headers });
    response.end(JSON.stringify(body));
}

const refuse = (response, status, title, detail) => json(response, { status, title, detail }, status);

function event(response, data, name, id) {
    if (!response.headersSent) {
        response.writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store' });
    }

    response.write(`${name ? `event: ${name}\n` : ''}${id ? `id: ${id}\n` : ''}data: ${JSON.stringify(data)}\n\n`);
}

async function overview(response, url) {
    if (!url.searchParams.has('stream')) {
        return json(response, cluster.overview());
    }

    while (!response.destroyed) {
        event(response, cluster.overview());
        await pause(1);
    }
}

async function everywhere(response, path) {
    const revision = keys.entry(path[2], path.slice(3).join('/'))?.revision ?? null;
    event(response, { region: 'hub', revision, sameAsHub: true });
    for (const region of cluster.regions) {
        await pause(0.5 / cluster.regions.length);
        event(response, region.level === 'silent' ? { region: region.region, revision: null, sameAsHub: null, problem: 'does not answer' }
            : { region: region.region, revision: region.level === 'failed' ? revision - 1 : revision, sameAsHub: region.level !== 'failed' });
    }

    event(response, {}, 'end');
    response.end();
}

async function compare(response) {
    for (const node of cluster.regions.flatMap(region => cluster.nodesOf(region.region).nodes).slice(0, 60)) {
        await pause(0.1);
        event(response, { node: node.node, region: node.region, revision: node.revision, state: 'equal', rows: 48211 });
    }

    event(response, {}, 'end');
    response.end();
}

async function api(request, response, url, path, body) {
    const isChange = request.method !== 'GET';
    if (url.pathname === '/signin') {
        return JSON.parse(body).ticket === 'dev' ? response.writeHead(204, { 'Set-Cookie': 'dev=1; HttpOnly; SameSite=Strict; Path=/' }).end() : refuse(response, 401, 'NotSignedIn', 'The ticket is not valid.');
    }

    if (path[0] === 'signin') {
        return response.end(JSON.stringify({ issuer: null, hasKeys: true, isValid: false, redirect: null }));
    }

    if (!request.headers.cookie?.includes('dev=1')) {
        return refuse(response, 401, 'NotSignedIn', 'Sign in first.');
    }

    if (path[0] === 'api' && path[1] === 'flags') {
        return refuse(response, 501, 'NoFlags',
            'Only the real dashboard knows flags. Set DASHBOARD to the address that qs dashboard prints.');
    }

    if (path[0] === 'api' && path[1] === 'keyspaces') {
        const describe = name => ({
            name, source: name, readable: [''], writable: READONLY === '' ? [''] : [], mayDelete: READONLY === '',
            rollout: rollouts().rollouts.find(one => one.name === name) ?? null, contents: null,
            ...name === 'site-settings' && { source: `${name}.next`, isStaged: true, seesRings: true },
        });
        return json(response, path[2] !== undefined ? { keyspace: describe(path[2]), reach: [] }
            : { keyspaces: keys.list(url.searchParams).keyspaces.map(one => describe(one.name)), next: null, mayCreate: READONLY === '' });
    }

    if (path[0] === 'api' && path[1] === 'keys' && path[3] !== 'changes') {
        return json(response, keys[path[3] === 'find' ? 'find' : 'summarize'](path[2], JSON.parse(body)));
    }

    if (isChange && (READONLY !== '' || request.headers['x-quicksilver-dashboard'] !== '1')) {
        return refuse(response, 403, 'ReadOnly', 'This dashboard only reads.');
    }

    if (path[0] === 'v1') {
        return keys.answer(request, response, url, path, body, { json, refuse, event });
    }

    switch (path[1]) {
        case 'me': return json(response, {
            name: 'operator', principals: [], mayOperate: true, mayAdminister: true,
            operations: ['SeeCluster', 'SteerCluster', 'ReadAudit', 'ManageAccess'],
            mayWrite: READONLY === '', version: '0.1.0', cluster: cluster.uuid,
            clusterName: 'in memory', connection: {}, usesToken: false, developmentNodes: [],
        });
        case 'audit': return json(response, auditRows(keys.audit(url.searchParams), READONLY === ''));
        case 'undo': return path[3] === 'run'
            ? refuse(response, 409, 'Refused', 'Only the real dashboard undoes changes.')
            : json(response, undoPreview(path[2], JSON.parse(body)));
        case 'overview': return overview(response, url);
        case 'regions': return json(response, path[3] === undefined ? cluster.nodesOf(path[2]) : trend());
        case 'everywhere': return everywhere(response, path);
        case 'compare': return compare(response);
        case 'rollouts': return json(response, rollouts(path[2]));
        case 'readers': return json(response, readers(path[2]));
        case 'orders': return refuse(response, 409, 'Refused', 'Only the real dashboard steers rollouts.');
        case 'hub': return refuse(response, 409, 'Refused', 'hub-1 is healthy. Nothing was changed.');
        default: return refuse(response, 404, 'NotFound', 'There is nothing here.');
    }
}

/** With the header Host as it is, so that the dashboard still checks the origin. */
function forward(request, response) {
    const options = { host: real.hostname, port: real.port, path: request.url, method: request.method, headers: request.headers };
    const sent = send(options, answer =>
        answer.on('error', () => response.destroy()).pipe(response.writeHead(answer.statusCode, answer.headers)));
    response.on('close', () => sent.destroy());
    request.pipe(sent.on('error', () => response.destroy()));
}

createServer(async (request, response) => {
    const url = new URL(request.url, 'http://localhost');
    const path = request.url.split('?')[0].slice(1).split('/');
    if (['api', 'v1', 'signin'].includes(path[0])) {
        if (real !== null) {
            return forward(request, response);
        }

        const chunks = [];
        for await (const chunk of request) {
            chunks.push(chunk);
        }

        return api(request, response, url, path, Buffer.concat(chunks));
    }

    const name = path[0] || 'index.html';
    if (!(await readdir(root)).includes(name)) {
        return response.writeHead(404).end();
    }

    response.writeHead(200, { 'Content-Type': types[name.split('.')[1]], 'Content-Security-Policy': policy, 'X-Content-Type-Options': 'nosniff' });
    response.end(await readFile(new URL(name, root)));
}).listen(Number(PORT), '127.0.0.1', () => console.log(`http://127.0.0.1:${PORT}/${real?.hash ?? '#dev'}`));
