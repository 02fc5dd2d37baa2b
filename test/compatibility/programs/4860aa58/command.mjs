// Repeats writes to `graft kv` under their ids: in the query, in a transaction, and in a batch.
import assert from 'node:assert/strict';
import { KvClient } from 'graft-election/client';
import { eventually, graft } from './support.mjs';

const node = graft('kv --cluster flags --voters a --id a --dir ./a --serve 127.0.0.1:0 --write-ids'.split(' '));
const origin = await eventually(() => /http:\/\/127\.0\.0\.1:\d+/.exec(node.stderr)?.[0]);
const kv = new KvClient({ endpoints: [origin], timeoutMs: 90_000 });
await eventually(() => kv.set('job', 'new'));
const fence = await eventually(async () => {
  const response = await fetch(`${origin}/kv/job`, { method: 'HEAD' });
  return response.headers.get('graft-fence') ?? undefined;
});

const idOf = (serial) => `${fence}.0123456789abcdef.${serial}`;
const send = ([method, path, body]) =>
  eventually(async () => {
    const response = await fetch(origin + path, { method, body });
    const result = { status: response.status, ...(await response.json()) };
    return result.status < 500 && result;
  });

const write = { key: 'job', value: 'queued' };
const requests = [
  ['PUT', `/kv/job?id=${idOf(1)}`, 'queued'],
  ['DELETE', `/kv/job?id=${idOf(2)}`],
  ['POST', '/txn', JSON.stringify({ id: idOf(3), writes: [write] })],
  ['POST', '/txn', JSON.stringify({ batch: [{ id: idOf(4), write }] })],
];
// A repetition gets the first result, and does not undo a later write.
for (const request of requests) {
  const first = await send(request);
  assert.equal(first.status, 200);
  await kv.set('job', 'done');
  assert.deepEqual(await send(request), first);
  assert.equal(await kv.get('job'), 'done');
}
assert.equal((await send(requests[0])).error, 'VERSION_TOO_OLD');

await kv.close();
node.child.kill('SIGTERM');
await node.exitCode;
