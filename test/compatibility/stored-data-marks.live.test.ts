// Directories that `graft init` of an earlier release has marked found a cluster in this one.
import { expect, test } from 'vitest';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { EVENTUALLY, Running, SAMPLES_948196F7, UnpackedSample } from './stored-data-fixtures.ts';

const sample = SAMPLES_948196F7.marked;

/** Starts all founders, without `initialClusterState`, and returns what one reads of another's write. */
async function writeAndRead(files: UnpackedSample, timeoutMs: number): Promise<unknown> {
  const cluster = { name: sample.cluster, voters: ['a', 'b', 'c'] };
  const network = new MemoryNetwork();
  await using maps = new Running<ReplicatedMap<string>>();
  for (const id of cluster.voters) {
    const options = { cluster, id, directory: files.path(id), timeoutMs, handler: { asyncError: () => undefined } };
    maps.add(await ReplicatedMap.start({ ...options, rpc: new MockRpcDriver(network) }));
  }
  await maps.all[0].set('key', 'value');
  return await maps.all[2].get('key');
}

test.concurrent('the marked directories of 948196f7 found a cluster', async () => {
  await using files = await UnpackedSample.of(sample);
  expect(await writeAndRead(files, EVENTUALLY.timeout)).toBe('value');
});

test.concurrent('control: without the marks, they found none', async () => {
  await using files = await UnpackedSample.of(sample);
  await files.empty();
  await expect(writeAndRead(files, 3_000)).rejects.toMatchObject({ code: 'NO_LEADER' });
});
