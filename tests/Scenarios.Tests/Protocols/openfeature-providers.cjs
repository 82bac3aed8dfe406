// OpenFeature's two OFREP providers, for FlagTests. The argument is the base URL.
const assert = require('node:assert/strict');
const { EventSource } = require('eventsource');
const server = require('@openfeature/server-sdk');
const web = require('@openfeature/web-sdk');
const { OFREPProvider } = require('@openfeature/ofrep-provider');
const { OFREPWebProvider } = require('@openfeature/ofrep-web-provider');

globalThis.EventSource = EventSource;

async function check(client) {
  assert.equal(await client.getBooleanValue('shop/sale', true), false);
  assert.equal(await client.getBooleanValue('staff', false), true);
  const size = await client.getNumberDetails('size', 0);
  assert.deepEqual([size.value, size.variant, size.reason, size.flagMetadata.enabled], [5, 'big', 'STATIC', true]);
  assert.equal((await client.getBooleanDetails('none', false)).errorCode, 'FLAG_NOT_FOUND');
  assert.equal((await client.getBooleanDetails('broken', false)).errorCode, 'PARSE_ERROR');
}

async function main(baseUrl) {
  const staff = { targetingKey: 'bob', groups: ['staff'] };
  await server.OpenFeature.setProviderAndWait(new OFREPProvider({ baseUrl }));
  const backend = server.OpenFeature.getClient(staff);
  await check(backend);

  // Without polling, only the stream can report the change.
  await web.OpenFeature.setProviderAndWait(new OFREPWebProvider({ baseUrl, pollInterval: 0 }), { targetingKey: 'bob' });
  const page = web.OpenFeature.getClient();
  assert.equal(page.getBooleanValue('staff', true), false);
  await web.OpenFeature.setContext(staff);
  await check(page);

  const changed = new Promise((resolve, reject) => {
    page.addHandler(web.ProviderEvents.ConfigurationChanged, () => page.getBooleanValue('shop/sale', false) && resolve());
    setTimeout(() => reject(new Error('The web provider did not follow the change.')), 45_000);
  });
  console.log('waiting for the change');
  await changed;
  assert.equal(await backend.getBooleanValue('shop/sale', false), true);
  console.log('followed');
}

main(process.argv[2]).then(() => process.exit(0), error => {
  console.error(error);
  process.exit(1);
});
