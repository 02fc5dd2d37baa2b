// Uses `graft kv` through KvClient and through the client commands.
import assert from 'node:assert/strict';
import { KvClient } from 'graft-election/client';
import { eventually, graft } from './support.mjs';

const node = graft([
  'kv',
  '--cluster',
  'flags',
  '--voters',
  'a',
  '--id',
  'a',
  '--dir',
  './a',
  '--serve',
  '127.0.0.1:0',
]);
const origin = await eventually(() => /http:\/\/127\.0\.0\.1:\d+/.exec(node.stderr)?.[0]);
const kv = new KvClient({ endpoints: [origin], timeoutMs: 90_000 });

const version = await eventually(() => kv.set('jobs/7', 'queued'));
assert.equal((await kv.getEntry('jobs/7')).version, version);
assert.equal(await kv.update('jobs/7', (now) => (now === 'queued' ? 'running' : now)), 'running');
const pairs = (entries) => entries.map(({ key, value }) => `${key}=${value}`);
const watcher = kv.watch({ prefix: 'jobs/', after: version });
assert.deepEqual(pairs((await watcher.next()).value.changes), ['jobs/7=running']);
await watcher.return();

const put = graft(['kv', 'put', 'jobs/8', 'queued', '--endpoints', origin]);
assert.equal(await put.exitCode, 0, put.stderr);
assert.deepEqual(pairs((await kv.list({ prefix: 'jobs/' })).entries), ['jobs/7=running', 'jobs/8=queued']);
assert.deepEqual([await kv.delete('jobs/7'), await kv.get('jobs/7')], [true, undefined]);

await kv.close();
node.child.kill('SIGTERM');
await node.exitCode;
