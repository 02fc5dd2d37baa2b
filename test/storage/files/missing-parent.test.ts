import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

test('a directory whose parent is missing is rejected with advice, and keeps the error of the system', async () => {
  const parent = join(scratchDirectory(), 'not-mounted');
  const options = { id: 'a', cluster: { name: 'x', voters: ['a'] }, rpc: new MockRpcDriver(new MemoryNetwork()) };
  await expect(ReplicatedMap.start({ ...options, directory: join(parent, 'data') })).rejects.toMatchObject({
    message: expect.stringContaining(`create or mount ${parent} first`),
    cause: { code: 'ENOENT' },
  });
});
