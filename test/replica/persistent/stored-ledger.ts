import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { FIXTURES } from '../../compatibility/stored-data-fixtures.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { DatabaseFile, Ledger } from './ledger.ts';

/** Unpacks the fixture, and returns the options of its replica. */
export async function storedLedger() {
  const folder = scratchDirectory();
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
