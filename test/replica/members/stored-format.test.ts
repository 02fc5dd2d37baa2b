// Directories of format 2 open in this release. test/fixtures/stored-format-2/README.md describes them.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { storedReplacement } from './stored-replacement.ts';

const FIXTURES = fileURLToPath(new URL('../../fixtures/stored-format-2', import.meta.url));
const { cluster, clusterId, term, lastIndex, members, values } = JSON.parse(
  readFileSync(join(FIXTURES, 'expected.json'), 'utf8'),
);

test('each directory has its members and its log, and together they serve the values and refuse the removed id', async () => {
  const root = mkdtempSync(join(tmpdir(), 'graft-format-2-'));
  execFileSync('tar', ['-xzf', join(FIXTURES, 'map.tar.gz'), '--no-same-owner', '-C', root]);
  const network = new MemoryNetwork();
  const maps: ReplicatedMap<unknown>[] = [];
  onTestFinished(async () => {
    await Promise.all(maps.map((map) => map.close()));
    rmSync(root, { recursive: true });
  });
  // Without peers, nothing that a replica reports can have come from another one.
  network.partition(['a'], ['b'], ['c'], ['d']);
  for (const id of ['a', 'b', 'c', 'd']) {
    const options = {
      cluster: { name: cluster },
      id,
      join: true,
      timeoutMs: 40_000,
      handler: { asyncError: () => undefined },
    };
    maps.push(await ReplicatedMap.start({ ...options, rpc: new MockRpcDriver(network), directory: join(root, id) }));
  }
  const statusOf = (at: number) => maps[at]?.replica.election.status();
  for (const at of [0, 1, 2]) {
    expect(statusOf(at)).toMatchObject({
      term,
      replica: { format: 2, clusterId, lastIndex, members, role: at === 2 ? 'learner' : 'voter' },
    });
  }
  network.heal();
  for (const map of maps.slice(0, 3)) {
    await map.get('shard-0');
    expect(Object.fromEntries(map.peekAll())).toEqual(values);
  }
  await vi.waitFor(() => expect(statusOf(3)?.replica?.role).toBe('removed'), { timeout: 40_000 });
}, 90_000);

test('a stored configuration tells a replaced directory so, which stores that and refuses to start', async () => {
  const start = storedReplacement();
  await start('a');
  const old = await start('c');
  await vi.waitFor(() => expect(old.replica.election.status().state).toBe('CLOSED'), { timeout: 40_000 });
  await old.close();
  await expect(start('c')).rejects.toMatchObject({ code: 'VOTER_REPLACED' });
}, 90_000);
