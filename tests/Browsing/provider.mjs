// An OpenID provider for tests: node provider.mjs PORT CERTIFICATE KEY REDIRECT-URI. Whoever types NAME:ROLE,... is that user,
// and 'deny' refuses. The claim 'teams' has the roles too, and is only in UserInfo. It prints each grant and each revocation.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const [port, certificate, key, redirect] = process.argv.slice(2);
const terminal = client_id => ({
    client_id, application_type: 'native', token_endpoint_auth_method: 'none', redirect_uris: ['http://127.0.0.1/callback'],
    grant_types: ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'],
});
const page = (context, html) => void (context.body = `<link rel="icon" href="data:,">${html}`);
const provider = new Provider(`https://localhost:${port}`, {
    clients: [
        {
            client_id: 'dashboard', client_secret: 'se+cr:et', redirect_uris: [redirect],
            grant_types: ['authorization_code', 'refresh_token'],
        },

        // The refresh tokens of these rotate, and a second use of one ends the sign-in.
        terminal('qs'), terminal('qs-short-token'), terminal('qs-short-code'),
    ],
    ttl: {
        IdToken: (_, __, client) => (client.clientId === 'qs-short-token' ? 4 : 3600),
        DeviceCode: (_, __, client) => (client.clientId === 'qs-short-code' ? 1 : 600),
    },
    clientAuthMethods: ['client_secret_basic', 'none'],
    issueRefreshToken: (_, __, code) => code.scopes.has('offline_access'),
    pkce: { required: () => true },
    conformIdTokenClaims: false,
    claims: { openid: ['sub'], profile: ['name', 'roles', 'teams'] },
    findAccount: (_, id) => {
        const [name, roles] = [id.split(':')[0], id.split(':')[1].split(',')];
        return { accountId: id, claims: use => ({ sub: id, name, roles, teams: use === 'userinfo' ? roles : undefined }) };
    },

    // Its own pages load a font from the internet.
    features: {
        devInteractions: { enabled: false },
        revocation: { enabled: true },
        deviceFlow: {
            enabled: true,
            userCodeInputSource: (context, form, _, error) =>
                page(context, error ? error.name : `${form}<button form="op.deviceInputForm">Continue</button>`),
            userCodeConfirmSource: (context, form) => page(context, `${form}<button form="op.deviceConfirmForm">Continue</button>`),
            successSource: context => page(context, 'Signed in'),
        },
    },
    renderError: (context, out) => void (context.body = JSON.stringify(out)),
});

provider.on('grant.success', context => console.log('granted', context.oidc.params.grant_type, context.oidc.account?.accountId));
provider.on('grant.revoked', () => console.log('revoked'));
provider.use(async (context, next) => {
    await next();
    if (context.body?.device_code) {
        context.body.interval = 1;
    }
});

async function signIn(request, response, accountId) {
    if (accountId === null) {
        response.setHeader('Content-Type', 'text/html');
        response.end('<link rel="icon" href="data:,"><form><label>User <input name="user"></label><button>Continue</button></form>');
        return;
    }

    if (accountId === 'deny') {
        await provider.interactionFinished(request, response, { error: 'access_denied' });
        return;
    }

    const { params } = await provider.interactionDetails(request, response);
    const grant = new provider.Grant({ accountId, clientId: params.client_id });
    grant.addOIDCScope('openid profile offline_access');
    await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const answer = provider.callback();
createServer({ cert: readFileSync(certificate), key: readFileSync(key) }, (request, response) => {
    const url = new URL(request.url, provider.issuer);
    return url.pathname.startsWith('/interaction/') ? signIn(request, response, url.searchParams.get('user')) : answer(request, response);
}).listen(port, '127.0.0.1', () => console.log('listening'));
