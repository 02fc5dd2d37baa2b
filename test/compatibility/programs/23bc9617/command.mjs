// Sends batches to `graft kv`: as plain HTTP, and through concurrent calls of a client.
import assert from 'node:assert/strict';
import { KvClient } from 'graft-election/client';
import { eventually, graft } from './support.mjs';

const node = graft('kv --cluster flags --voters a --id a --dir ./a --serve 127.0.0.1:0'.split(' '));
const origin = await eventually(() => /http:\/\/127\.0\.0\.1:\d+/.exec(node.stderr)?.[0]);
const kv = new KvClient({ endpoints: [origin], timeoutMs: 90_000 });
const version = await eventually(() => kv.set('colour', 'blue'));

// Each call of a batch succeeds or fails alone, and the results come in any order.
const batch = [{ write: { key: 'size', value: 'large' } }, { get: 'colour' }, { get: 'missing' }, { get: 7 }];
const [written, read] = await eventually(async () => {
  const response = await fetch(`${origin}/txn`, { method: 'POST', body: JSON.stringify({ batch }) });
  const lines = (await response.text()).trim().split('\n');
  assert.deepEqual([response.status, response.headers.get('graft-batch')], [200, '1']);
  const results = lines.map((line) => JSON.parse(line)).sort((one, other) => one.index - other.index);
  const statuses = results.map(({ status }) => status);
  assert.deepEqual(statuses, [200, 200, 404, 400]);
  return results;
});
assert.deepEqual([read.value, read.version], ['blue', version]);
assert.equal((await kv.getEntry('size')).version, written.version);

// Calls that share a request keep their own versions and values.
const keys = Array.from({ length: 50 }, (_, index) => `jobs/${index}`);
const versions = await Promise.all(keys.map((key) => eventually(() => kv.set(key, `value of ${key}`))));
assert.equal(new Set(versions).size, keys.length);
const entries = await Promise.all(keys.map((key) => kv.getEntry(key)));
for (const [index, entry] of entries.entries()) {
  assert.deepEqual([entry.value, entry.version], [`value of ${keys[index]}`, versions[index]]);
}

await kv.close();
node.child.kill('SIGTERM');
await node.exitCode;
