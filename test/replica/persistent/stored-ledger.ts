import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.js';
import { FIXTURES } from '../../compatibility/stored-data-fixtures.js';
import { scratchDirectory } from '../../storage/scratch.js';
import { DatabaseFile, Ledger } from './ledger.js';

/** Unpacks the fixture, and returns the options of its replica. */
export async function storedLedger() {
  const folder = await scratchDirectory();
  execFileSync('tar', ['-xzf', join(FIXTURES, 'stored-checkpoint/ledger.tar.gz'), '-C', folder]);
  const states = [JSON.parse(await readFile(join(folder, 'database.json'), 'utf8'))];
  return {
    cluster: { name: 'ledger', voters: ['a'] },
    id: 'a',
    directory: join(folder, 'a'),
    rpc: new MockRpcDriver(new MemoryNetwork()),
    machine: new Ledger(Object.assign(new DatabaseFile(), { states })),
  };
}
