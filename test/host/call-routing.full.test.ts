// A group with a working majority is served through every host (docs/internals/groups.md, rule G28), in simulated time.
import { expect, test } from 'vitest';
import { Replica } from '../../src/replica/index.ts';
import { manageDatabase } from '../../src/replica/machine/persistent/managed-database.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { Hosts } from './hosts.ts';

const IDS = ['a', 'b', 'c', 'd'];
const write = (map) => map.set('key', 1).then(() => map.replica.id);

/** The group `g` is on a, b and c. A call returns the host on which it ran. */
async function start(options = {}) {
  const hosts = await Hosts.start({ serve: write, ...options }, IDS);
  const call = (id: string, name = 'g', given = {}) => hosts.settle(hosts.host(id).call(name, null, given));
  await call('d', 'g', { voters: ['a', 'b', 'c'] });
  await hosts.clock.advance(300);
  const [preferred, ...others] = (await hosts.host('d').locate('g')).hosts;
  return { hosts, call, preferred, others };
}

test.each([
  ['hangs', () => new Promise(() => undefined)],
  ['fails', () => Promise.reject(Object.assign(new Error('I/O error'), { code: 'EIO' }))],
  ['is slow', (clock) => timePassed(clock, 4_000)],
])("calls through every host reach the new leader if the preferred one's disk %s", async (_fault, beforeWrite) => {
  const { hosts, call, preferred } = await start({ timeoutMs: 2_000 });
  await hosts.handTo('d');
  hosts.beforeWrite.set(preferred, () => beforeWrite(hosts.clock));
  // Only a write reveals the fault.
  await call('d').catch(() => undefined);
  await hosts.until(() => hosts.leadersOf('g').some((id) => id !== preferred));
  for (const id of IDS) expect([await call(id)]).toEqual(hosts.leadersOf('g'));
  // That host's catalogue misses the creation.
  await call('d', 'new', { voters: ['d'] });
  expect([await call(preferred, 'new'), await call(preferred, 'new', { create: false })]).toEqual(['d', 'd']);
});

test('a caller that cannot reach the leader is served by a follower, but not by one that is behind', async () => {
  const { hosts, call, preferred, others } = await start();
  const [behind, current] = others;
  hosts.beforeWrite.set(behind, () => new Promise(() => undefined));
  await call('d');
  hosts.cut('d', preferred);
  await hosts.clock.advance(700);
  expect(await call('d')).toBe(current);
});

test('a follower serves while the leader has no serve', async () => {
  const { hosts, call, preferred, others } = await start();
  hosts.kill(preferred);
  await hosts.start(preferred, { serve: undefined });
  await hosts.until(() => hosts.leadersOf('g').includes(preferred));
  for (const id of IDS) expect(others).toContain(await call(id));
});

test('a host whose migration fails is passed over, and the error names the failure if all are', async () => {
  const broken = new Set(['a', 'b', 'c']);
  const startDatabase = (options) => {
    const machine = { apply: () => undefined, snapshot: () => new Uint8Array(), restore: () => undefined };
    const missingMigrations = () => {
      if (broken.has(options.id)) throw new Error('migrations[0] has failed');
      return [];
    };
    manageDatabase(machine, {
      hasMigrations: true,
      missingMigrations,
      toStoredList: () => undefined,
      bytes: () => 0,
      freeBytes: async () => 2 ** 40,
    });
    return Replica.start({ ...options, machine });
  };
  const serve = (replica) => replica.propose(1).then(() => replica.id);
  const hosts = await Hosts.start({ start: startDatabase, serve, timeoutMs: 2_000 });
  const call = (id: string) => hosts.settle(hosts.host(id).call('g'));
  await expect(call('a')).rejects.toThrow(/did not run.*migrations\[0\] has failed/);
  const follower = hosts.ids.find((id) => !hosts.host(id).peek('g').election.isLeader());
  broken.delete(follower);
  for (const id of hosts.ids) expect(await call(id)).toBe(follower);
});

test("with relaxed timings, a host that is down does not fail a process's first new group", async () => {
  const { hosts, call } = await start({ timings: 'relaxed' });
  await call('a', 'first', { copies: 3 });
  await hosts.settle(hosts.host('d').close());
  await hosts.clock.advance(3_500);
  await call('b', 'second', { copies: 3 });
  const sinceMs = hosts.clock.nowMs();
  await call('c', 'third', { copies: 3 });
  expect(hosts.clock.nowMs() - sinceMs).toBeLessThan(1_000);
});

test('a host whose disk is known to hang is asked last, although it still leads an idle group', async () => {
  const { hosts, call, preferred } = await start();
  await hosts.handTo('d');
  hosts.beforeWrite.set(preferred, () => new Promise(() => undefined));
  await call('d', 'other', { voters: ['d'] });
  await hosts.clock.advance(6_000);
  expect(hosts.leadersOf('g')).toEqual([preferred]);
  expect(await call('d')).not.toBe(preferred);
});
