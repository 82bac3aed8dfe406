// An OpenID provider for tests: node provider.mjs PORT CERTIFICATE KEY REDIRECT-URI. Whoever types NAME:ROLE,... is that user.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const [port, certificate, key, redirect] = process.argv.slice(2);
const provider = new Provider(`https://localhost:${port}`, {
    clients: [{ client_id: 'dashboard', client_secret: 'se+cr:et', redirect_uris: [redirect] }],
    clientAuthMethods: ['client_secret_basic'],
    pkce: { required: () => true },
    conformIdTokenClaims: false,
    claims: { openid: ['sub'], profile: ['name', 'roles'] },
    findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, name: id.split(':')[0], roles: id.split(':')[1].split(',') }) }),

    // Its own pages load a font from the internet.
    features: { devInteractions: { enabled: false } },
    renderError: (context, out) => void (context.body = JSON.stringify(out)),
});

async function signIn(request, response, accountId) {
    if (accountId === null) {
        response.setHeader('Content-Type', 'text/html');
        response.end('<link rel="icon" href="data:,"><form><label>User <input name="user"></label><button>Continue</button></form>');
        return;
    }

    const grant = new provider.Grant({ accountId, clientId: 'dashboard' });
    grant.addOIDCScope('openid profile');
    await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const answer = provider.callback();
createServer({ cert: readFileSync(certificate), key: readFileSync(key) }, (request, response) => {
    const url = new URL(request.url, provider.issuer);
    return url.pathname.startsWith('/interaction/') ? signIn(request, response, url.searchParams.get('user')) : answer(request, response);
}).listen(port, '127.0.0.1', () => console.log('listening'));
