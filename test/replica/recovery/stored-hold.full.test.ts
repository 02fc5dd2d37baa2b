import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { forceNewCluster, ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { FIXTURES } from '../../compatibility/stored-data-fixtures.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

test('a stored hold lasts until the directory is forced, which still names the old members', async () => {
  const folder = scratchDirectory();
  execFileSync('tar', ['-xzf', join(FIXTURES, 'stored-held/map.tar.gz'), '-C', folder]);
  const directory = join(folder, 'c');
  const options = {
    cluster: { name: 'flags', voters: ['a', 'b', 'c'] },
    id: 'c',
    directory,
    handler: { asyncError: () => undefined },
  };
  const start = () => ReplicatedMap.start({ ...options, rpc: new MockRpcDriver(new MemoryNetwork()) });
  {
    await using held = await start();
    expect(held.replica.election.status().replica?.isHeld).toBe(true);
  }
  expect((await forceNewCluster({ directory })).formerMembers).toEqual(['c', 'a', 'b']);
  await using forced = await start();
  expect(await forced.get('colour')).toBe('blue');
});
