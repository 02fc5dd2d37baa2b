// Clients and nodes of different releases.
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { currentProgram, programOf, startCluster, untilWriteIds, WAIT } from './cluster.js';
import { RELEASE_0_6, restart } from './upgrade.js';
import { startWorkload } from './workload.js';

vi.setConfig({ testTimeout: 600_000 });

test.each([
  ['0.6', RELEASE_0_6],
  ['1.0', '4860aa58'],
  ['1.1', '09f9201a'],
])('current clients, direct or not, and one of %s work while nodes of that release are upgraded', async (_, commit) => {
  const { KvClient: OldClient } = await import(join(builtRelease(commit), 'dist/client/index.js'));
  const nodes = await startCluster(programOf(commit), ['a', 'b', 'c']);
  const hasIds = commit !== RELEASE_0_6;
  if (hasIds) await untilWriteIds(nodes);
  const isDirect = (at: number) => at !== 1;
  const { failures, progress, check } = await startWorkload(nodes, { OldClient, isDirect, timeoutMs: WAIT.timeout });
  await progress();
  for (const node of nodes) {
    await restart(node, await currentProgram());
    await progress();
  }
  await check();
  if (hasIds) expect(failures).toEqual([]);
});
