// The maps of release 1.0 open with the results of their write ids, so a write that is repeated across an upgrade applies once.
import { expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { graftHere } from '../cli/graft-here.ts';
import { GraftProcess } from '../cli/graft-process.ts';
import {
  afterRestore,
  afterStart,
  EVENTUALLY,
  Running,
  SAMPLES_4860AA58,
  setWallClock,
  UnpackedSample,
} from './stored-data-fixtures.ts';

const SERVES = /serves (http:\/\/[\d.:]+)/;
const clockEnv = setWallClock(SAMPLES_4860AA58.receipts.clockMs);

function startKv(server, files, { cluster, voters }, id) {
  const flags = ['--cluster', cluster, '--voters', voters.join(), '--id', id, '--dir', files.path(id), '--serve', '0'];
  return GraftProcess.start(['kv', ...flags], { env: { ...clockEnv, NATS_URL: server.url } });
}

/** Repeats the request while the cluster has no leader. */
async function send(kv, { path, ...init }) {
  await kv.says(SERVES);
  return await vi.waitFor(async () => {
    const response = await fetch(SERVES.exec(kv.stdout + kv.stderr)[1] + path, init);
    const lines = (await response.text())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const result = { status: response.status, ...lines[0] };
    expect(result.status).toBeLessThan(500);
    return { result, lines, fence: response.headers.get('graft-fence') };
  }, EVENTUALLY);
}

async function expectEntries(kv, entries) {
  expect((await send(kv, { path: '/kv' })).lines).toEqual(
    afterStart(entries).map((entry) => ({ kind: 'set', ...entry })),
  );
}

test.each([SAMPLES_4860AA58.receipts, SAMPLES_4860AA58.raised])(
  'each node of $file repeats the stored results',
  async (sample) => {
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    await using nodes = new Running();
    for (const id of sample.voters) nodes.add(await startKv(server, files, sample, id));
    for (const kv of nodes.all) {
      await vi.waitFor(() => expectEntries(kv, sample.entries), EVENTUALLY);
      for (const [name, { request, result }] of Object.entries(sample.repeats)) {
        expect((await send(kv, request)).result, name).toMatchObject(result);
      }
      await expectEntries(kv, sample.entries);
    }
  },
);

test('a restored backup keeps its entries, refuses the old ids, and accepts a new one', async () => {
  const sample = SAMPLES_4860AA58['receipts-backup'];
  const { cluster, entries, repeats } = SAMPLES_4860AA58[sample.like];
  await using files = await UnpackedSample.of(sample);
  const file = files.path('receipts.snapshot');
  const verified = await graftHere(['snapshot', 'verify', file, '--json']);
  expect([verified.code, JSON.parse(verified.stdout).index]).toEqual([0, sample.index]);
  expect(await graftHere(['snapshot', 'restore', file, '--dir', files.path('a'), '--id', 'a'])).toMatchObject({
    code: 0,
  });
  await using server = await NatsServer.start();
  await using kv = await startKv(server, files, { cluster, voters: ['a'] }, 'a');
  await vi.waitFor(() => expectEntries(kv, afterRestore(entries)), EVENTUALLY);
  for (const [name, { request }] of Object.entries(repeats)) {
    expect((await send(kv, request)).result.error, name).toBe('VERSION_TOO_OLD');
  }
  const { fence } = await send(kv, { path: '/kv/serial' });
  const write = { method: 'PUT', path: `/kv/next?id=${fence}.0123456789abcdef.1`, body: 'value' };
  const { result } = await send(kv, write);
  expect([result.status, (await send(kv, write)).result]).toEqual([200, result]);
});
