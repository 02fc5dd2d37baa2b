import { execFileSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReplicaHost, ReplicatedMap } from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { QUICK } from '../cli/backup/stage.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { Hosts } from './hosts.ts';

test('a group is restored from gzipped bytes, and from a pipe, which can be read only once', async () => {
  const folder = scratchDirectory();
  await using host = await ReplicaHost.start({
    ...{
      ...QUICK,
      id: 'a',
      cluster: { name: 'shop', voters: ['a'] },
      initialClusterState: 'new',
      directory: join(folder, 'a'),
    },
    ...{ rpc: new MockRpcDriver(new MemoryNetwork()), start: (options) => ReplicatedMap.start(options) },
  });
  await (await host.open('tenant')).set('plan', 'gold');
  const [zipped, pipe] = [gzipSync(await buffer(await host.snapshot('tenant'))), join(folder, 'pipe')];
  execFileSync('mkfifo', [pipe]);
  await Promise.all([host.restore('bytes', zipped), host.restore('pipe', pipe), writeFile(pipe, zipped)]);
  for (const name of ['bytes', 'pipe']) expect(await (await host.open(name)).get('plan')).toBe('gold');
});

test('a stale backup of a group is marked until its refill has finished', async () => {
  const init = vi.spyOn(MockRpcDriver.prototype, 'init');
  onTestFinished(() => init.mockRestore());
  const hosts = await Hosts.start();
  const [group] = await hosts.create(1);
  const [{ node }] = init.mock.calls.find(([{ id }]) => id === 'c');
  const ask = () => node.admin('snapshot', { group, stale: true }, new AbortController().signal);
  await hosts.untilResting();
  const refilled = hosts.host('c').refill(group);
  let isMarked = false;
  await hosts.until(() => {
    // It fails while the new replica has no state at all.
    ask().then(
      ({ result }) => (isMarked ||= result.isFilling),
      () => undefined,
    );
    return isMarked;
  });
  await hosts.settle(refilled);
  expect((await hosts.settle(ask())).result.isFilling).toBe(false);
});
