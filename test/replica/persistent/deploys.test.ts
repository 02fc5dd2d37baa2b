// How a replica keeps old commands from the next release's execute(), with a ledger in place of SQLite, on the simulated clock.
import { expect, test, vi } from 'vitest';
import { Replicator } from '../../../src/replica/core/replication/replicator.ts';
import { Replica } from '../../../src/replica/index.ts';
import { manageDatabase } from '../../../src/replica/machine/persistent/managed-database.ts';
import { ReplicaShell } from '../../../src/replica/replica-shell.ts';
import { MigrationTrim } from '../../../src/replica/snapshots/migration-trim.ts';
import { Hosts } from '../../host/hosts.ts';
import { Cluster } from '../members/cluster.ts';
import { diskFull, fileIn, Ledger, memberWith, mutate } from './ledger.ts';

/** The machine of a release with this many migrations. `applied` has the commands that have run through its code. */
function release(count: number, file = undefined, hasOwnCommands = true) {
  const ledger = Object.assign(new Ledger(file), { applied: [] });
  const migrations = Array.from({ length: count }, (_, position) => ({ position, sql: '' }));
  ledger.before.apply = (command) => ledger.applied.push(command);
  manageDatabase(ledger, {
    hasMigrations: true,
    hasOwnCommands: () => hasOwnCommands,
    missingMigrations: () =>
      migrations.filter(({ position }) => !ledger.commands.some((each) => each.position === position)),
    toStoredList: () => undefined,
    attach: () => undefined,
    bytes: () => 1e9,
    freeBytes: async () => Infinity,
  });
  return ledger;
}

const machineOf = (member) => member.options.machine;

async function restartAll(cluster: Cluster, members, hasOwnCommands = true) {
  const restarted = [];
  for (const member of members) {
    restarted.push(await cluster.restart(member, memberWith(release(2, machineOf(member).file, hasOwnCommands))));
  }
  return restarted;
}

/** The command `first` is from before the second migration. */
async function migrated(cluster: Cluster, hasOwnCommands = true) {
  const founders = await cluster.found('abc', () => memberWith(release(1, undefined, hasOwnCommands)));
  const members = await restartAll(cluster, founders, hasOwnCommands);
  await cluster.elect(members[0]);
  await cluster.write('second');
  await cluster.run(200);
  return members;
}

/** Replaces a member's disk, and returns the commands that its code has applied. */
async function refill(cluster: Cluster, member) {
  const machine = release(2);
  await cluster.restart(member, { storage: undefined, ...memberWith(machine) });
  await cluster.until(() => machine.commands.includes('second'));
  expect(machine.commands).toContain('first');
  return machine.applied;
}

test('after a migration, a refill and a join get a snapshot, and the other followers need none', async () => {
  const cluster = new Cluster();
  const members = await migrated(cluster);
  expect(members.map((member) => machineOf(member).count('restore'))).toEqual([0, 0, 0]);
  expect(await refill(cluster, members[2])).toEqual([]);
  expect(machineOf(await cluster.join('d', memberWith(release(2)))).applied).toEqual([]);
});

test('mutant: without the trim, a refill runs the old commands through the new code', async () => {
  mutate(MigrationTrim, 'withholds', () => false);
  mutate(MigrationTrim, 'check', () => undefined);
  const cluster = new Cluster();
  expect(await refill(cluster, (await migrated(cluster))[2])).toContain('first');
});

test('the log stays trimmed when all restart at the time of the refill', async () => {
  const cluster = new Cluster();
  const [a, b, c] = await migrated(cluster);
  await restartAll(cluster, [a, b]);
  expect(await refill(cluster, c)).toEqual([]);
});

test.each([0, 300])(
  'a start makes up for a trim that a crash or release 0.5 has left out, with %d ms for a sync',
  async (syncMs) => {
    const skipped = vi.spyOn(MigrationTrim.prototype, 'check').mockReturnValue(undefined);
    const cluster = new Cluster();
    const [a, b, c] = await migrated(cluster).finally(() => skipped.mockRestore());
    for (const member of [a, b, c]) member.kill();
    mutate(Ledger, 'sync', () => new Promise((resolve) => cluster.clock.setTimer(syncMs, resolve)));
    await restartAll(cluster, [a, b]);
    expect(await refill(cluster, c)).toEqual([]);
  },
);

test('a join gets a snapshot while the migration is still pending, as in a group that nobody has used', async () => {
  const cluster = new Cluster();
  const founders = await cluster.found('abc', () => memberWith(release(1)));
  await cluster.run(200);
  await cluster.elect((await restartAll(cluster, founders))[0]);
  const machine = machineOf(await cluster.join('d', memberWith(release(2))));
  expect(machine.commands).toContain('first');
  expect(machine.applied).not.toContain('first');
});

test('an empty follower gets no entries while the checkpoint for the trim is being written', async () => {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc', () => memberWith(release(1)));
  await cluster.run(200);
  for (const member of [a, b, c]) member.kill();
  mutate(Ledger, 'sync', () => new Promise((resolve) => cluster.clock.setTimer(4_000, resolve)));
  await restartAll(cluster, [a, b]);
  const machine = release(2);
  await cluster.restart(c, { storage: undefined, ...memberWith(machine) });
  await cluster.until(() => machine.commands.includes('first'));
  expect(machine.applied).toEqual([]);
});

test('an empty follower gets the entries in the end if the log cannot be trimmed', async () => {
  mutate(MigrationTrim, 'check', () => undefined);
  const cluster = new Cluster();
  const [a, b, c] = await migrated(cluster);
  await restartAll(cluster, [a, b]);
  const machine = release(2);
  await cluster.restart(c, { storage: undefined, ...memberWith(machine) });
  await cluster.run(30_000);
  await cluster.until(() => machine.commands.includes('second'));
  expect(machine.applied).toContain('first');
});

test('a failed sync for the trim closes the replica, like any other', async () => {
  const cluster = new Cluster();
  const [a, , c] = await cluster.found('abc', () => memberWith(release(1)));
  machineOf(c).before.sync = diskFull;
  const [deployed] = await restartAll(cluster, [a]);
  await cluster.elect(deployed);
  await cluster.write('second');
  await cluster.until(() => c.status.state === 'CLOSED');
  expect(c.codes).toEqual(['STATE_MACHINE_FAILED']);
});

test('neither the migrations of a new database nor those beside plain statements cost a checkpoint', async () => {
  const fresh = await new Cluster().found('abc', () => memberWith(release(2)));
  const plain = await migrated(new Cluster(), false);
  expect([...fresh, ...plain].flatMap((member) => machineOf(member).calls)).not.toContain('sync');
});

/** No member has restarted, so the leader's whole log is in its cache. */
async function neverMigrated(cluster: Cluster, hasOwnCommands = false) {
  const members = await cluster.found('abc', () => memberWith(release(2, undefined, hasOwnCommands)));
  await cluster.write('second');
  return members;
}

test.each([
  ['plain statements', (cluster) => neverMigrated(cluster)],
  ['its own commands and no later migration', (cluster) => neverMigrated(cluster, true)],
  ['plain statements after a restart', (cluster) => migrated(cluster, false)],
])('an empty follower of a database with %s gets a snapshot', async (_what, prepare) => {
  const cluster = new Cluster();
  expect(await refill(cluster, (await prepare(cluster))[2])).toEqual([]);
  expect(machineOf(await cluster.join('d', memberWith(release(2)))).applied).toEqual([]);
});

test.each([
  ['withholds', MigrationTrim],
  ['evict', Replicator],
])('mutant: without %s(), an empty follower computes the old commands again', async (method, owner) => {
  mutate(owner, method, () => false);
  const cluster = new Cluster();
  expect(await refill(cluster, (await neverMigrated(cluster))[2])).toContain('first');
});

test('a follower that only lags still gets entries after an empty one has got a snapshot', async () => {
  const cluster = new Cluster();
  const [, , c] = await neverMigrated(cluster);
  const heal = cluster.cutOff(c);
  await cluster.write('missed');
  await cluster.join('d', memberWith(release(2, undefined, false)));
  heal();
  await cluster.until(() => machineOf(c).commands.includes('missed'));
  expect(machineOf(c).count('restore')).toBe(0);
});

/** Closes a follower that has acknowledged a command, and has yet to learn of its commit. */
async function commandsAfterClose(commitDelayMs: number) {
  const cluster = new Cluster();
  const [, b, c] = await cluster.found('abc', () => memberWith(release(1)));
  cluster.cutOff(c);
  cluster.delay(({ message }) => message.kind === 'appendRequest' && message.entries.length === 0, commitDelayMs);
  await cluster.write('last');
  await cluster.settled(b.map.replica.close());
  return machineOf(b).commands;
}

test('a follower that closes applies what it has acknowledged, but does not wait for ever', async () => {
  expect(await commandsAfterClose(100)).toContain('last');
  expect(await commandsAfterClose(60_000)).not.toContain('last');
});

test('mutant: without that wait, the command is left to the next release', async () => {
  mutate(ReplicaShell, 'finishApplying', async () => undefined);
  expect(await commandsAfterClose(100)).not.toContain('last');
});

test("a host's group that has migrated and rested sends a snapshot to a new copy", async () => {
  const [files, machines] = [new Map(), new Map()];
  let count = 1;
  const start = (options) => {
    machines.set(options.id, release(count, fileIn(files)));
    return Replica.start({ ...options, machine: machines.get(options.id) });
  };
  const hosts = new Hosts(['a', 'b', 'c'], { start, deleteDatabase: () => {} });
  const startAndWrite = async (command) => {
    await hosts.settle(Promise.all(hosts.voters.map((id) => hosts.start(id))));
    await hosts.settle((await hosts.settle(hosts.host('a').open('tenant'))).propose(command));
  };
  await startAndWrite('first');
  await hosts.settle(Promise.all(hosts.voters.map((id) => hosts.host(id).close())));
  for (const { commands } of machines.values()) expect(commands).toContain('first');
  count = 2;
  await startAndWrite('second');
  await hosts.untilResting();
  hosts.loseDisk('c');
  machines.delete('c');
  await hosts.start('c');
  await hosts.until(() => machines.get('c')?.commands.includes('second'));
  expect(machines.get('c').applied).toEqual([]);
});
