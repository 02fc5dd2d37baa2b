import { join } from 'node:path';
import { ReplicatedMap } from '../../../src/host/index.js';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.js';

/** Writes the directory of each member of the cluster `flags` into `folder`. A map that `graft kv` has not founded has no write ids. */
export async function foundWithoutIds(folder: string, voters: readonly string[]): Promise<void> {
  const network = new MemoryNetwork();
  const options = { cluster: { name: 'flags', voters }, timeoutMs: 60_000, handler: { asyncError: () => undefined } };
  const maps = await Promise.all(
    voters.map((id) =>
      ReplicatedMap.start({ ...options, id, rpc: new MockRpcDriver(network), directory: join(folder, id) }),
    ),
  );
  try {
    // A transaction waits for the map's founding version, and no log with a command gets write ids unasked.
    await maps[0].transaction({ writes: [{ key: 'founded', delete: true }] });
    await Promise.all(maps.map((map) => map.get('founded')));
  } finally {
    await Promise.all(maps.map((map) => map.close()));
  }
}
