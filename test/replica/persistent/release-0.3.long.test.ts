// Persistent state machines (rule 52), beside the real code of release 0.3.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { Replica } from '../../../src/host/index.js';
import { Cluster } from '../members/cluster.js';
import { inMemory, Ledger, memberWith } from './ledger.js';
import { storedLedger } from './stored-ledger.js';

let released: typeof Replica;
beforeAll(async () => {
  released = (await import(pathToFileURL(join(builtRelease('413ddf5'), 'dist/replica/index.js')).href)).Replica;
}, 600_000);

test('0.3 does not take a checkpoint for an empty state', async () => {
  const options = await storedLedger();
  await expect(released.start({ ...options, machine: inMemory() })).rejects.toMatchObject({ code: 'MACHINE_TOO_OLD' });
});

test('a member of 0.3 is filled from the database of its leader', async () => {
  const [cluster, ledger, machine] = [new Cluster(), new Ledger(), inMemory()];
  const [a] = await cluster.found('a', () => memberWith(ledger, Replica));
  for (const command of ['second', 'third']) {
    await cluster.write(command);
    await cluster.settled(a.map.replica.takeSnapshot());
  }
  await cluster.join('b', memberWith(machine, released));
  expect([machine.ledger.rows, ledger.count('snapshot')]).toEqual([ledger.rows, 1]);
});
