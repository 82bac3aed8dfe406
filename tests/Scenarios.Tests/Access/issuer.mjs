// An issuer for ForeignTokenTests: node issuer.mjs PORT CERTIFICATE KEY. It prints tokens, each as STATUS REASON TOKEN.
import { OAuth2Server } from 'oauth2-mock-server';

const [port, certificate, key] = process.argv.slice(2);
const server = new OAuth2Server(key, certificate);
for (const algorithm of ['RS256', 'PS256', 'ES256', 'ES384', 'EdDSA']) {
    await server.issuer.keys.generate(algorithm, { kid: algorithm });
}

await server.start(Number(port), '127.0.0.1');
const cases = [
    [200, 'editors', 'RS256', {}], [200, 'editors', 'PS256', {}], [200, 'editors', 'ES256', { aud: ['other', 'quicksilver'] }],
    [200, 'editors', 'RS256', { sub: '\u202e<script>', groups: Array.from({ length: 200 }, () => crypto.randomUUID()) }],
    [401, 'algorithm', 'ES384', {}], [401, 'algorithm', 'EdDSA', {}], [401, 'exp', 'RS256', { exp: undefined }],
    [401, 'aud', 'RS256', { aud: 'other' }], [401, 'rule', 'RS256', { roles: [{ name: 'Editor' }] }],
    [401, 'roles', 'RS256', { roles: undefined, _claim_names: { groups: 'src1' } }],
];
for (const [status, reason, kid, claims] of cases) {
    const scopesOrTransform = (_, payload) => Object.assign(payload, { sub: 'ada', aud: 'quicksilver', roles: ['Editor'] }, claims);
    console.log(status, reason, await server.issuer.buildToken({ kid, scopesOrTransform }));
}

console.log('listening');
