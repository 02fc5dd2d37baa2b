// The routes of `graft kv` for pages, expiry, transactions and changes, and the commands for members and recovery.
import assert from 'node:assert/strict';
import { eventually, freePort, graft, graftJson, rolesOf } from './support.mjs';

async function startKv(cluster, id, flags) {
  const node = ['--cluster', cluster, '--id', id, '--dir', `./${id}`, '--election-timeout-min', '2s', '--allow-admin'];
  const kv = graft(['kv', ...node, '--serve', '127.0.0.1:0', ...flags]);
  const origin = await eventually(() => /http:\/\/127\.0\.0\.1:\d+/.exec(kv.stderr)?.[0]);
  // These statuses say that nothing was changed, and that the request can be repeated.
  const ask = (method, path, { body, ...headers } = {}) =>
    eventually(async () => {
      const response = await fetch(new URL(path, origin), {
        method,
        body,
        headers: { ...headers, connection: 'close' },
      });
      return ![429, 503].includes(response.status) && response;
    });
  const stop = async () => {
    kv.child.kill('SIGTERM');
    assert.equal(await kv.exitCode, 0, kv.stderr);
  };
  return { ask, stop };
}

async function useRoutes({ ask }) {
  const json = async (...request) => (await ask(...request)).json();
  for (const key of ['jobs/1', 'jobs/2']) await json('PUT', `/kv/${key}`, { body: 'due' });
  const page = await ask('GET', '/kv?prefix=jobs/&limit=1');
  assert.equal((await page.json()).key, 'jobs/1');
  assert.equal((await json('GET', new URL(/<(.*)>/.exec(page.headers.get('link'))[1], page.url))).key, 'jobs/2');

  const { version, expiresAtMs } = await json('PUT', '/kv/lock?ttl=30m', { body: 'me' });
  const renewed = await json('PATCH', '/kv/lock?ttl=2h', { 'if-match': `"${version}"` });
  assert.deepEqual([renewed.version, renewed.expiresAtMs > expiresAtMs], [version, true]);
  assert.equal((await ask('HEAD', '/kv/lock')).headers.get('graft-expires-at-ms'), String(renewed.expiresAtMs));
  assert.equal((await ask('GET', '/kv/lock', { 'if-none-match': `"${version}"` })).status, 304);

  const writes = [
    { key: 'owner', value: 'me', ttl: '1h' },
    { key: 'lock', delete: true },
  ];
  const body = JSON.stringify({ conditions: [{ key: 'lock', version }], writes });
  const committed = await json('POST', '/txn', { body });
  const refused = await ask('POST', '/txn', { body });
  assert.deepEqual([refused.status, (await refused.json()).conflicts[0].key], [412, 'lock']);

  const changes = await ask('GET', `/changes?prefix=owner&since=${page.headers.get('graft-version')}`);
  let text = '';
  for await (const chunk of changes.body.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (/"commit".*\n/.test(text)) break;
  }
  const commit = JSON.parse(/.*"commit".*/.exec(text)[0]);
  assert.deepEqual([commit.version, commit.changes[0].value], [committed.version, 'me']);
}

const [first, second] = [`grpc://127.0.0.1:${await freePort()}`, `grpc://127.0.0.1:${await freePort()}`];
const founding = ['--voters', 'a', '--address', first];
const admin = (...args) => eventually(() => graftJson([...args, '--cluster', 'flags', '--endpoints', first]));
const untilRole = (id, role) => eventually(async () => rolesOf((await admin('members')).members)[id] === role);

const a = await startKv('flags', 'a', founding);
await useRoutes(a);
const b = await startKv('flags', 'b', ['--address', second, '--join', first, '--learner']);
await untilRole('b', 'learner');
await admin('members', 'promote', 'b');
await untilRole('b', 'voter');
await admin('members', 'demote', 'b');
await untilRole('b', 'learner');
await admin('snapshot', 'save', 'flags.snapshot');
await b.stop();
await admin('members', 'remove', 'b');
await untilRole('b', undefined);
await admin('members', 'add', 'c', '--learner', '--address', second);
assert.ok('c' in rolesOf((await admin('members')).members));
await a.stop();

assert.ok((await graftJson(['snapshot', 'verify', 'flags.snapshot'])).index > 0);
await graftJson(['snapshot', 'restore', 'flags.snapshot', '--dir', './x', '--id', 'x', '--cluster', 'drill']);
await graftJson(['force-new-cluster', '--dir', './a']);
for (const kv of await Promise.all([startKv('drill', 'x', ['--voters', 'x']), startKv('flags', 'a', founding)])) {
  assert.equal(await (await kv.ask('GET', '/kv/owner')).text(), 'me');
  await kv.stop();
}
