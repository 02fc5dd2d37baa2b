import { expect, test } from 'vitest';
import { Replica } from '../../../src/replica/index.ts';
import { Ledger } from './ledger.ts';
import { storedLedger } from './stored-ledger.ts';

test('a stored checkpoint and bookmark resume, and a second start never opens the database', async () => {
  const options = await storedLedger();
  await using replica = await Replica.start(options);
  const machine = new Ledger(options.machine.file);
  await expect(Replica.start({ ...options, machine })).rejects.toMatchObject({ code: 'LOG_LOCKED' });
  expect([await replica.propose('third'), options.machine.count('apply'), machine.calls]).toEqual([3, 1, []]);
});
