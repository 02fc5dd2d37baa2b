// The commands for backups and recoveries of groups with `copies`. The hosts run in this process, on real directories.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { forceNewCluster, ReplicaHost } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { STEADY } from '../../client/inquirers.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';

test('verify names the groups that a backup lacks, and force-new-cluster those that it would drop', async () => {
  const [folder, network] = [scratchDirectory(), new MemoryNetwork()];
  const common = {
    cluster: { name: 'shop', voters: ['a', 'b'] },
    timings: STEADY,
    timeoutMs: 60_000,
    handler: { asyncError: () => undefined },
  };
  const start = (id) =>
    ReplicaHost.start({
      ...common,
      id,
      initialClusterState: 'new',
      directory: join(folder, id),
      rpc: new MockRpcDriver(network),
    });
  const [a, b] = await Promise.all(['a', 'b'].map(start));
  onTestFinished(() => Promise.all([a.close(), b.close()]));
  await Promise.all(
    [a, b].map(async (host) => (await host.open(`on-${host.id}`, { voters: [host.id] })).set('plan', 'gold')),
  );
  await b.move('on-b', { copies: 1 });
  const [whole, partial, directory] = ['whole', 'partial', 'a'].map((name) => join(folder, name));
  await a.backup(whole);
  await b.close();
  await a.backup(partial, { stale: true });
  await a.close();

  const matching = (pattern) => expect.stringMatching(pattern);
  const verify = (...args) => graftHere(['snapshot', 'verify', ...args]);
  expect(await verify(whole)).toMatchObject({ code: 0, stdout: matching(/is intact: 2 groups/) });
  expect(await verify(partial)).toMatchObject({
    code: 4,
    stdout: matching(/lacks 1 of 2 groups.*stale.*"on-b" is missing/s),
  });
  expect(JSON.parse((await verify(partial, '--json')).stdout)).toMatchObject({
    groups: 1,
    missing: [{ name: 'on-b' }],
  });
  await rm(join(whole, '1.snapshot'));
  expect(await verify(whole)).toMatchObject({ code: 7, stderr: matching(/of group "on-b" is missing/) });
  expect(await verify(directory)).toMatchObject({ code: 7, stderr: matching(/has no manifest.json/) });

  const force = (...args) => graftHere(['force-new-cluster', '--dir', directory, ...args]);
  await expect(forceNewCluster({ directory })).rejects.toMatchObject({ code: 'UNSAFE_CHANGE' });
  expect(await force()).toMatchObject({
    code: 5,
    stderr: matching(/dropped: "on-b", placed on b.*nothing was changed.*--yes/s),
  });
  expect(await force('--yes')).toMatchObject({ code: 0, stdout: matching(/has 1 groups/) });
  expect((await forceNewCluster({ directory, force: true })).groups.lost).toEqual(['on-b']);
});
