// Rule 47, checksums: the verdict on a replica outlasts its process.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test, vi } from 'vitest';
import { Replica } from '../../../src/replica/index.ts';
import { ReplicaLog } from '../../../src/replica/log/replica-log.ts';
import { Reads } from '../../../src/replica/requests/reads.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { Hosts } from '../../host/hosts.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { Tally } from '../../verification/replica-worlds/simulated-replicas.ts';
import { type Host, RecoveryWorld } from '../recovery/recovery-world.ts';

afterEach(() => void vi.restoreAllMocks());

class Doubling extends Tally {
  override apply(): number {
    this.commands += 2;
    return this.commands;
  }
}

const right = () => ({ machine: new Tally(), compareChecksums: true });
const wrong = () => ({ machine: new Doubling(), compareChecksums: true });
const DIVERGED = { code: 'REPLICA_DIVERGED', message: expect.stringContaining('does not start') };

async function found(format = 2) {
  const world = new RecoveryWorld();
  const [a, b, c] = ['a', 'b', 'c'].map((id) => world.host(id));
  if (format === 1) Object.assign(a.storage, { format: undefined });
  for (const host of [a, b, c]) await host.start(host === c ? wrong() : right());
  const count = (host: Host) => world.settled(host.replica.read(({ commands }) => commands));
  await count(c);
  const leader = [a, b, c].find(({ status }) => status.isLeader);
  return { world, a, b, c, count, leader };
}

async function diverge({ format = 2, beforeVerdict = async (_c: Host): Promise<unknown> => undefined } = {}) {
  const cluster = await found(format);
  const { world, c } = cluster;
  await world.settled(c.replica.propose('add'));
  await world.settled(beforeVerdict(c));
  await world.until(() => c.codes.includes('REPLICA_DIVERGED'));
  await world.settled(c.replica.close());
  return cluster;
}

test.each([1, 2])(
  'in format %i, a diverged replica starts only with code that reproduces the majority',
  async (format) => {
    const { world, b, c, count } = await diverge({ format });
    await world.settled(b.replica.close());
    for (let start = 0; start < 2; start++) await expect(c.start(wrong())).rejects.toMatchObject(DIVERGED);
    await c.start(right());
    expect([await count(c), c.status.replica.format]).toEqual([1, format]);
    // A verdict that was still stored could not be checked beyond this snapshot.
    await world.settled(c.replica.propose('add'));
    await world.settled(c.replica.takeSnapshot());
    await world.settled(c.replica.close());
    expect(await count(await c.start(right()))).toBe(2);
  },
);

test('mutant: without a stored verdict it serves the wrong state', async () => {
  vi.spyOn(ReplicaLog.prototype, 'setQuarantine').mockReturnValue();
  const { world, b, c, count } = await diverge();
  await world.settled(b.replica.close());
  expect(await count(await c.start(wrong()))).toBe(2);
});

test('the right code does not clear a wrong snapshot', async () => {
  const { c } = await diverge({ beforeVerdict: (host) => host.replica.takeSnapshot() });
  await expect(c.start(right())).rejects.toMatchObject(DIVERGED);
});

test('compareChecksums: false lifts the verdict', async () => {
  const { c, count } = await diverge();
  expect(await count(await c.start({ ...wrong(), compareChecksums: false }))).toBe(2);
});

test('a minority that was right becomes a new cluster by force, with a warning', async () => {
  const warnings = recordWarnings();
  const { world, a, b, c, count } = await diverge();
  for (const { replica } of [a, b]) await world.settled(replica.close());
  await c.force();
  expect(await warnings()).toMatchObject([{ code: 'REPLICA_DIVERGED' }]);
  expect(await count(await c.start(wrong()))).toBe(2);
});

const failing = (steps: number) => async (host: Host) => {
  let left = steps;
  host.passage = async (step, land) => {
    if (step !== 'close' && left-- > 0) throw new Error('no space left');
    land();
  };
};

test('a verdict whose write fails is written again', async () => {
  const { c } = await diverge({ beforeVerdict: failing(1) });
  expect(c.codes).toContain('LOG_WRITE_FAILED');
  await expect(c.start(wrong())).rejects.toMatchObject(DIVERGED);
});

test('a verdict that cannot be written at all is reported', async () => {
  const { c } = await diverge({ beforeVerdict: failing(Infinity) });
  expect(c.errors.join()).toContain('do not restart it on this log');
});

async function readWhileWorkEnds(): Promise<unknown> {
  const { world, c, leader, count } = await found();
  if (leader !== c) await world.settled(leader.replica.election.transfer({ to: 'c' }));
  let end: (() => void) | undefined;
  void c.replica.lead(() => new Promise((resolve) => (end = resolve))).catch(() => undefined);
  await world.until(() => end !== undefined);
  await world.settled(c.replica.propose('add'));
  await world.until(() => c.codes.includes('REPLICA_DIVERGED'));
  return await count(c)
    .catch(({ code }) => code)
    .finally(end);
}

test('a diverged leader serves no read while it waits for its work to end', async () => {
  expect(await readWhileWorkEnds()).toBe('NODE_CLOSED');
});

test('mutant: if reads stay open until then, it serves the wrong state', async () => {
  vi.spyOn(Reads.prototype, 'close').mockReturnValue();
  expect(await readWhileWorkEnds()).toBe(2);
});

/** Only the leader and the forgetful replica had a write. The leader stops, and the other two restart. */
async function countAfterLostEntries(): Promise<unknown> {
  const world = new RecoveryWorld();
  const [leader, forgetful, behind] = await world.found();
  await forgetful.put('first', 'value');
  await world.settled(behind.replica.close());
  const { disk } = forgetful.storage;
  const older = (await disk.mount(async () => undefined).readdir('/')).map((name) => [
    `/${name}`,
    disk.read(`/${name}`),
  ]);
  await leader.put('second', 'value');
  forgetful.kill();
  disk.replace();
  for (const [path, bytes] of older) disk.install(path, bytes);
  await forgetful.start();
  void leader.replica.propose({ key: 'third', value: 'value' }).catch(() => undefined);
  await world.until(() => forgetful.codes.includes('ENTRIES_LOST'));
  await world.settled(forgetful.replica.close());
  leader.kill();
  await behind.start();
  await forgetful.start({ compareChecksums: false });
  await forgetful.get('second');
  return forgetful.entries.length;
}

test('a replica that has lost entries does not start again', async () => {
  await expect(countAfterLostEntries()).rejects.toMatchObject({ code: 'ENTRIES_LOST' });
});

test('mutant: if it does, it elects a leader that lacks an acknowledged write', async () => {
  vi.spyOn(ReplicaLog.prototype, 'setQuarantine').mockReturnValue();
  expect(await countAfterLostEntries()).toBe(1);
});

test('a diverged group stays closed after its host restarts, until it is refilled', async () => {
  let isWrong = true;
  const start = (options) =>
    Replica.start({ ...options, machine: isWrong && options.id === 'c' ? new Doubling() : new Tally() });
  const hosts = await Hosts.start({ start });
  await hosts.settle((await hosts.settle(hosts.host('a').open('n'))).propose('add'));
  await hosts.clock.advance(5_000);
  hosts.kill('c');
  await hosts.start('c', { start });
  await expect(hosts.settle(hosts.host('c').open('n'))).rejects.toThrow(/does not start.*refill\("n"\)/);
  isWrong = false;
  await hosts.settle(hosts.host('c').refill('n'));
  const group = await hosts.settle(hosts.host('c').open('n'));
  expect(await hosts.settle(group.read(({ commands }) => commands))).toBe(1);
});

test('the verdict in a stored directory is read and checked', async () => {
  const root = scratchDirectory();
  const archive = fileURLToPath(new URL('../../fixtures/stored-quarantine-1/c.tar.gz', import.meta.url));
  execFileSync('tar', ['-xzf', archive, '--no-same-owner', '-C', root]);
  const start = (code) =>
    Replica.start({
      ...code,
      id: 'c',
      cluster: { name: 'tally' },
      join: true,
      initialClusterState: 'new',
      directory: join(root, 'c'),
      rpc: new MockRpcDriver(new MemoryNetwork()),
    });
  await expect(start(wrong())).rejects.toMatchObject(DIVERGED);
  const code = right();
  await (await start(code)).close();
  expect(code.machine.commands).toBe(1);
});
