// Maps of each machine version open in this release. The READMEs in test/fixtures/stored-map-* describe them.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { KvAccess } from '../../src/kv/server/kv-access.ts';
import { KvServer } from '../../src/kv/server/kv-server.ts';
import { MapStore } from '../../src/map/map-store.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { systemClock } from '../../src/runtime/clock.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { scratchDirectory } from '../support/temporary-files.ts';

function unpack(version: number) {
  const fixture = fileURLToPath(new URL(`../fixtures/stored-map-${version}`, import.meta.url));
  const root = scratchDirectory();
  execFileSync('tar', ['-xzf', join(fixture, 'map.tar.gz'), '--no-same-owner', '-C', root]);
  const options = {
    id: 'a',
    rpc: new MockRpcDriver(new MemoryNetwork()),
    directory: join(root, 'a'),
    timeoutMs: 40_000,
  };
  return { options, ...JSON.parse(readFileSync(join(fixture, 'expected.json'), 'utf8')) };
}

test.each([2, 3])(
  'machine version %i has its values, versions, deadlines, size and recent changes',
  async (version) => {
    const { options, cluster, wallMs, entries, created, bytes, after, changes } = unpack(version);
    const { nowMs, setTimer, afterPendingInput } = systemClock;
    await using map = await ReplicatedMap.start({
      ...options,
      cluster: { name: cluster, voters: ['a'] },
      clock: { nowMs, setTimer, afterPendingInput, wallMs: () => wallMs + nowMs() },
    });
    expect((await map.list()).entries).toEqual(entries);
    expect([map.peekAll().map(([key]) => key), map.usage().bytes]).toEqual([created, bytes]);
    const watcher = map.watch({ after });
    for (const expected of changes) expect((await watcher.next()).value).toEqual(expected);
  },
  90_000,
);

test('machine version 4 has its receipts and its floor, and recognises the same requests', async () => {
  const { options, entries, checksum, evicted, writes } = unpack(4);
  const store = await MapStore.start({ ...options, cluster: { name: 'ids', voters: ['a'] } });
  await using _replica = store.replica;
  const host = '127.0.0.1';
  using access = await KvAccess.open({ host, warn: () => undefined });
  await using server = await KvServer.start({ host, port: 0 }, access);
  server.serve(store);
  const repeat = async ({ path, request }) => {
    const response = await fetch(server.url + path, request);
    return { status: response.status, response: await response.json() };
  };
  await store.catchUp();
  expect(store.machine.stateChecksum()).toBe(checksum);
  for (const write of writes) expect(await repeat(write)).toEqual({ status: write.status, response: write.response });
  expect((await repeat(evicted)).status).toBe(410);
  expect([...store.machine.view().entries([''])]).toEqual(entries);
}, 90_000);
