// A state machine or codec that cannot work is refused before anything is opened.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Replica } from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { Ledger } from './persistent/ledger.ts';

const counter = (members: object = {}) => ({ apply: () => 1, snapshot: () => [], restore() {}, ...members });
const ledger = (members: object) => Object.assign(new Ledger(), members);
const CODEC = { encode: (text) => Buffer.from(text), decode: (bytes) => Buffer.from(bytes).toString() };

async function start(options: object) {
  const [parent, rpc] = [scratchDirectory(), new MockRpcDriver(new MemoryNetwork())];
  const init = vi.spyOn(rpc, 'init');
  const place = {
    cluster: { name: 'jobs', voters: ['a'] },
    id: 'a',
    initialClusterState: 'new',
    directory: join(parent, 'log'),
  };
  const outcome = await Replica.start({ ...place, rpc, machine: counter(), ...options }).catch((error) => error);
  onTestFinished(() => outcome.close?.());
  return { outcome, files: await readdir(parent), inits: init.mock.calls.length };
}

async function expectRefusal(options: object, message: RegExp): Promise<void> {
  const outcome = { code: 'INVALID_OPTION', message: expect.stringMatching(message) };
  expect(await start(options)).toMatchObject({ outcome, files: [], inits: 0 });
}

test.each([
  [{ machineVersion: 0 }, /^machine.machineVersion is 0: give an integer from 1/],
  [{ machineVersion: 1.5 }, /^machine.machineVersion is 1.5: give an integer/],
  [{ machineVersion: 2 ** 32 }, /^machine.machineVersion is 4294967296: give an integer/],
  [{ machineVersion: null }, /^machine.machineVersion is null: give an integer/],
  [{ machineVersion: '1.2.0' }, /^machine.machineVersion is "1.2.0": give an integer.*rename/],
  [{ machineVersion: '2' }, /^machine.machineVersion is "2": it is a string, and needs a number/],
  [{ stateChecksum: 5 }, /^machine.stateChecksum is a number: give a method, or rename the field$/],
  [{ stateChecksum: 'secret' }, /^machine.stateChecksum is a string: give a method, or rename the field$/],
  [{ recovered: false }, /^machine.recovered is a boolean: give a method/],
  [{ async apply() {} }, /^apply\(\) of the state machine is async: only /],
  [{ async snapshot() {} }, /^snapshot\(\) of the state machine is async: only /],
  [{ async *snapshot() {} }, /^snapshot\(\) of the state machine is async: only /],
  [{ async stateChecksum() {} }, /^stateChecksum\(\) of the state machine is async: only /],
  [{ async recovered() {} }, /^recovered\(\) of the state machine is async: only /],
])('a machine in memory or on disk with %o is refused', async (members, message) => {
  for (const create of [counter, ledger]) await expectRefusal({ machine: create(members) }, message);
});

test.each([
  [counter({ restoreStream: false }), /^machine.restoreStream is a boolean: give a method/],
  [counter({ snapshotIsRepeatable: 'yes' }), /^machine.snapshotIsRepeatable is "yes": give true or false/],
  [ledger({ isRejection: true }), /^machine.isRejection is a boolean: give a method/],
  [ledger({ async isRejection() {} }), /^isRejection\(\) of the state machine is async/],
])('a wrong member of one kind of machine is refused (%#)', async (machine, message) => {
  await expectRefusal({ machine }, message);
});

test.each([
  [null, /needs the methods encode\(\) and decode\(\)/],
  [{ encode: CODEC.encode }, /needs the methods/],
  [{ decode: CODEC.decode }, /needs the methods/],
  [{ ...CODEC, async encode() {} }, /neither may be async/],
  [{ ...CODEC, async decode() {} }, /neither may be async/],
  [{ ...CODEC, readsInPlace: 1 }, /^codec.readsInPlace is 1: give true or false/],
])('the codec %o is refused', async (codec, message) => {
  await expectRefusal({ codec }, message);
});

test.each([
  counter({ machineVersion: undefined, stateChecksum: undefined, recovered: undefined }),
  counter({ machineVersion: 2 ** 32 - 1, stateChecksum: () => 0, recovered() {}, snapshotIsRepeatable: false }),
  counter({ *snapshot() {}, async restore() {}, async restoreStream() {} }),
  // These names mean something only to the other kind of machine.
  counter({ async transaction() {}, isRejection: true, version: '1.2.0' }),
  ledger({ restoreStream: false, snapshotIsRepeatable: 'no' }),
])('a right machine starts (%#)', async (machine) => {
  expect((await start({ machine, codec: { ...CODEC, readsInPlace: true } })).outcome).toBeInstanceOf(Replica);
});
