import { join } from 'node:path';
import { builtRelease } from '../../../scripts/build/built-release.mjs';

/** Writes the directory of each member of the cluster `flags` into `folder`. It has no write ids for as long as release 1.2 runs it. */
export async function foundWithoutIds(folder: string, voters: readonly string[]): Promise<void> {
  const { ReplicatedMap } = await import(join(builtRelease(), 'dist/host/index.js'));
  const { MemoryNetwork, MockRpcDriver } = await import(join(builtRelease(), 'dist/testing/index.js'));
  const network = new MemoryNetwork();
  const options = { cluster: { name: 'flags', voters }, timeoutMs: 60_000, handler: { asyncError: () => undefined } };
  const maps = await Promise.all(
    voters.map((id) =>
      ReplicatedMap.start({
        ...options,
        id,
        rpc: new MockRpcDriver(network),
        initialClusterState: 'new',
        directory: join(folder, id),
      }),
    ),
  );
  try {
    // A transaction waits for the map's founding version.
    await maps[0].transaction({ writes: [{ key: 'founded', delete: true }] });
    await Promise.all(maps.map((map) => map.get('founded')));
  } finally {
    await Promise.all(maps.map((map) => map.close()));
  }
}
