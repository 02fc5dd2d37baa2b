// Clients and nodes of different releases.
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { GRAFT_MAIN } from '../../support/built.ts';
import { releasedProgram, startCluster, untilWriteIds, WAIT } from './cluster.ts';
import { restart } from './upgrade.ts';
import { startWorkload } from './workload.ts';

vi.setConfig({ testTimeout: 600_000 });

test('current clients, direct or not, and one of 3.0 work while its nodes are upgraded', async () => {
  const { KvClient: OldClient } = await import(join(builtRelease(), 'dist/client/index.js'));
  const nodes = await startCluster(releasedProgram(), ['a', 'b', 'c']);
  await untilWriteIds(nodes);
  const isDirect = (at: number) => at !== 1;
  const { failures, progress, check } = await startWorkload(nodes, { OldClient, isDirect, timeoutMs: WAIT.timeout });
  await progress();
  for (const node of nodes) {
    await restart(node, GRAFT_MAIN);
    await progress();
  }
  await check();
  expect(failures).toEqual([]);
});
