// What a replica does for the SQLite machine, with a ledger in its place, on the simulated clock.
import { expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { Replica } from '../../../src/replica/index.ts';
import { DatabaseSpace } from '../../../src/replica/limits/database-space.ts';
import {
  encodeMigration,
  isMigration,
  manageDatabase,
  managedCodec,
} from '../../../src/replica/machine/persistent/managed-database.ts';
import { MigrationGate } from '../../../src/replica/machine/persistent/migration-gate.ts';
import { SimulatedHostStorage, seededRng } from '../../../src/testing/index.ts';
import { Hosts } from '../../host/hosts.ts';
import { Cluster, codeOf } from '../members/cluster.ts';
import { diskFull, fileIn, Ledger, memberWith } from './ledger.ts';

const MANAGED = {
  attach: () => undefined,
  hasOwnCommands: () => false,
  toStoredList: () => undefined,
  bytes: () => 1e9,
  freeBytes: async () => Infinity,
};

function ledgerOfSize(bytes: number, file = undefined) {
  const ledger = new Ledger(file);
  manageDatabase(ledger, { ...MANAGED, bytes: () => bytes });
  return ledger;
}

/** Cuts a member off while the others write 18 KB and compact three times. */
async function leaveBehind(cluster: Cluster, member) {
  const heal = cluster.cutOff(member);
  await cluster.run(3_000);
  for (let round = 0; round < 3; round++) {
    for (let at = 0; at < 6; at++) await cluster.write('x'.repeat(1_000));
    await cluster.run(20);
    for (const other of cluster.all) if (other !== member) await cluster.settled(other.map.replica.takeSnapshot());
  }
  heal();
}

test.each([
  ['follower', 1e9, 0],
  ['leader', 1e9, 0],
  ['follower', 1_000, 1],
])('a %s that was away from a database of %d bytes gets %d snapshots', async (role, bytes, restores) => {
  const cluster = new Cluster();
  const [leader, follower] = await cluster.found('abc', () => memberWith(ledgerOfSize(bytes)));
  const away = { leader, follower }[role];
  await leaveBehind(cluster, away);
  await cluster.until(() => away.options.machine.rows.length === 19);
  expect(away.options.machine.count('restore')).toBe(restores);
});

test('leaders that cannot make a snapshot hand over until one can', async () => {
  const cluster = new Cluster();
  const [a, b, c, d] = await cluster.found('abcde', () => memberWith(new Ledger()));
  a.options.machine.before.snapshot = diskFull;
  c.options.machine.before.read = diskFull;
  await leaveBehind(cluster, b);
  await cluster.until(() => b.options.machine.rows.length === 19);
  expect([d.isLeader, a.codes, c.codes]).toEqual([true, ['STATE_MACHINE_FAILED'], ['STATE_MACHINE_FAILED']]);
});

test('if none can, the leadership circles only once', async () => {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc', () => memberWith(new Ledger()));
  for (const { options } of [a, b]) options.machine.before.snapshot = diskFull;
  const { term } = a.status;
  await leaveBehind(cluster, c);
  await cluster.run(40_000);
  expect(cluster.leader.status.term).toBe(term + 2);
});

test('the databases need their own size, and that of the largest again', async () => {
  const space = new DatabaseSpace();
  const [roomy, tight] = [10, 90].map((neededBytes) => ({ neededBytes, usableBytes: 100 }));
  for (const bytes of [10, 30, 10]) space.open.add({ bytes: () => bytes, freeBytes: async () => 50 });
  await space.measure();
  expect([space.tighterOf(roomy), space.tighterOf(tight)]).toEqual([{ neededBytes: 80, usableBytes: 100 }, tight]);
  space.open.clear();
  await space.measure();
  expect(space.tighterOf(roomy)).toBe(roomy);
});

test("a user's command cannot pass for a migration", () => {
  const codec = managedCodec({ encode: (bytes) => bytes, decode: (bytes) => JSON.parse(String(bytes)) }, MANAGED);
  const bytes = encodeMigration({ position: 0, sql: 'DROP TABLE notes' });
  const asJson = Buffer.from(JSON.stringify(codec.decode(bytes)));
  expect([bytes, asJson].map((each) => isMigration(codec.decode(each)))).toEqual([true, false]);
  expect(() => codec.encode(bytes)).toThrow('begins like an encoded migration');
});

test('calls wait for the migrations in order and within a limit, and never end as unknown because of one', async () => {
  const [failures, calls] = [['OUTCOME_UNKNOWN', 'INVALID_OPTION'], []];
  const gate = new MigrationGate({
    report: () => undefined,
    readMissing: async () => [{ position: 0, sql: '' }],
    propose: async () => failures.length > 0 && Promise.reject(new GraftError(failures.shift(), 'failed')),
  });
  const call = (bytes, signal) => codeOf(gate.pass(async () => calls.push(bytes), bytes, signal));
  expect([await call(0), await call(0)]).toEqual(['BUSY', 'INVALID_OPTION']);
  const outcomes = await Promise.all([call(1, new AbortController().signal), call(2 ** 25), call(3)]);
  expect([outcomes, calls, gate.isOpen]).toEqual([['done', 'done', 'BUSY'], [1, 2 ** 25], true]);
});

test('a migration that is too large is reported once, and names the procedure for an import', async () => {
  const reported = [];
  const gate = new MigrationGate({
    report: ({ code }) => reported.push(code),
    readMissing: async () => [{ position: 0, sql: '' }],
    propose: () => Promise.reject(new GraftError('COMMAND_TOO_LARGE', 'too large')),
  });
  for (const bytes of [1, 2])
    await expect(gate.pass(async () => 0, bytes)).rejects.toThrow(/migrations\[0\].*importing/);
  expect(reported).toEqual(['COMMAND_TOO_LARGE']);
});

test("cleaning a host's log keeps the entries that an absent host needs of a large database", async () => {
  const [files, machines] = [new Map(), new Map()];
  const start = (options, name) => {
    machines.set(`${options.id} ${name}`, ledgerOfSize(name === 'large' ? 1e9 : 1, fileIn(files)));
    return Replica.start({ ...options, machine: machines.get(`${options.id} ${name}`) });
  };
  const hosts = new Hosts(['a', 'b', 'c'], { start, deleteDatabase: () => {} });
  for (const [seed, id] of hosts.voters.entries()) {
    const cleaning = { snapshotBytes: 4_096, afterBytes: 4_096 };
    hosts.disks.set(id, new SimulatedHostStorage({ owner: { cluster: 'shop', id }, rng: seededRng(seed), cleaning }));
  }
  await hosts.settle(Promise.all(hosts.voters.map((id) => hosts.start(id))));
  const write = async (name, count) => {
    const group = await hosts.settle(hosts.host('a').open(name));
    for (let at = 0; at < count; at++) await hosts.settle(group.propose('x'.repeat(5_000)));
  };
  for (const name of ['large', 'busy']) await write(name, 1);
  await hosts.untilResting();
  hosts.kill('c');
  await write('large', 15);
  await write('busy', 30);
  const endMs = hosts.clock.nowMs() + 5_000;
  await hosts.until(() => hosts.clock.nowMs() >= endMs);
  await hosts.start('c');
  await hosts.until(() => machines.get('c large').rows.length === 16 && machines.get('c busy').rows.length === 31);
  expect(['c large', 'c busy'].map((name) => machines.get(name).count('restore'))).toEqual([0, 1]);
});
