// A new group gets its machine version from a majority (docs/internals/replication.md, rule 46, machine versions).
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { HostVersions } from '../../src/host/catalogue/host-versions.ts';
import { GroupDriver } from '../../src/host/local/group-driver.ts';
import { Replica } from '../../src/replica/index.ts';
import { MIN_RANDOM_INDEX } from '../../src/replica/machine/first-index.ts';
import { Hosts } from './hosts.ts';

function replace(...target) {
  const spy = vi.spyOn(HostVersions.prototype, ...target);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

async function restart(hosts, ids, options) {
  for (const id of ids) hosts.kill(id);
  for (const id of ids) await hosts.start(id, options);
}

/** The ways in which host `c` takes no part in new groups. */
const OUTAGES = Object.entries({
  'has just died': async (hosts) => hosts.kill('c'),
  'has long been down': async (hosts) => {
    hosts.kill('c');
    await hosts.clock.advance(3_000);
  },
  'stays down while the others restart': async (hosts) => {
    hosts.kill('c');
    await restart(hosts, ['a', 'b']);
  },
  'cannot start its copies': (hosts) => restart(hosts, ['c'], { start: () => Promise.reject(new Error('no schema')) }),
});

describe('a new map', () => {
  const versionOf = (map) => map.replica.election.status().replica.machineVersion;

  async function lock(hosts, options) {
    const map = await hosts.settle(hosts.host('a').open('new', options));
    await hosts.settle(map.set('lock', 'me', { ttlMs: 60_000 }));
    return map;
  }

  test.each(OUTAGES)('has expiry and the founding version if a host %s', async (_title, begin) => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    await hosts.handTo('a');
    await begin(hosts);
    const map = await lock(hosts);
    expect(versionOf(map)).toBe(3);
    expect((await hosts.settle(map.getEntry('lock'))).version).toBeGreaterThan(MIN_RANDOM_INDEX);
  });

  test.each([[undefined], [['a', 'b']]])('on %j stays readable for a host that may run 0.3', async (voters) => {
    replace('areAllUpgraded', 'get').mockReturnValue(false);
    const hosts = await Hosts.start();
    hosts.kill('c');
    expect(versionOf(await lock(hosts, { voters }))).toBe(2);
  });

  test('that has taken commands at version 1 gets expiry too', async () => {
    const asOldLeader = replace('mapVersion', 'get').mockReturnValue(1);
    const hosts = await Hosts.start();
    hosts.kill('c');
    const map = await hosts.settle(hosts.host('a').open('new'));
    await hosts.settle(map.set('key', 1));
    expect(versionOf(map)).toBe(1);
    asOldLeader.mockRestore();
    await restart(hosts, ['a', 'b']);
    expect(versionOf(await lock(hosts))).toBe(2);
  });

  test.each([[[]], [['c']]])('of version 2 is raised, and then rests, with %j down', async (down) => {
    const asOldLeader = replace('mapVersion', 'get').mockReturnValue(2);
    const hosts = await Hosts.start();
    const map = await hosts.settle(hosts.host('a').open('new'));
    await hosts.settle(map.set('key', 1));
    await hosts.clock.advance(5_000);
    expect(versionOf(map)).toBe(2);
    asOldLeader.mockRestore();
    for (const id of down) hosts.kill(id);
    await restart(hosts, ['a', 'b']);
    await hosts.clock.advance(15_000);
    expect(versionOf(await hosts.settle(hosts.host('a').open('new')))).toBe(3);
    const send = vi.spyOn(GroupDriver.prototype, 'send');
    onTestFinished(() => send.mockRestore());
    await hosts.clock.advance(5_000);
    expect(send).not.toHaveBeenCalled();
  });
});

describe("a user's machine", () => {
  /** Each command returns the version at which it was applied. */
  const code = (machineVersion) => ({
    start: (options) => {
      const apply = (_command, entry) => entry.machineVersion;
      return Replica.start({ ...options, machine: { machineVersion, apply, snapshot: () => [], restore() {} } });
    },
  });
  const propose = async (hosts, name, id = 'a') =>
    await hosts.settle((await hosts.settle(hosts.host(id).open(name))).propose(0));

  describe.each([[[]], [['old']]])('beside the groups %j', (names) => {
    test.each(OUTAGES)('has its version from the first command if a host %s', async (_title, begin) => {
      const hosts = await Hosts.start(code(5));
      for (const name of names) await propose(hosts, name);
      await hosts.handTo('a');
      await begin(hosts);
      expect(await propose(hosts, 'new')).toBe(5);
    });
  });

  test('gets no version that a running host lacks', async () => {
    const hosts = await Hosts.start(code(5));
    hosts.kill('c');
    await restart(hosts, ['b'], code(4));
    expect(await propose(hosts, 'new')).toBe(4);
  });

  async function upgradedWithoutC(from) {
    const hosts = await Hosts.start(code(from));
    await propose(hosts, 'old');
    hosts.kill('c');
    await restart(hosts, ['a', 'b'], code(5));
    return hosts;
  }

  test.each([1, 4])('keeps the version %i of the other groups during an upgrade', async (from) => {
    const hosts = await upgradedWithoutC(from);
    expect([await propose(hosts, 'new'), await propose(hosts, 'old')]).toEqual([from, from]);
    await hosts.start('c');
    expect(await propose(hosts, 'new', 'c')).toBe(from);
    await restart(hosts, ['c'], code(5));
    await hosts.until(() => hosts.host('c').peek('new')?.election.status().replica.machineVersion === 5);
  });

  test('mutant: without a precedent, the returning host cannot run the new group until it is upgraded', async () => {
    replace('precedentFor').mockReturnValue({ version: 5, isFinal: true });
    const hosts = await upgradedWithoutC(4);
    expect(await propose(hosts, 'new')).toBe(5);
    await hosts.start('c');
    await hosts.until(() => hosts.errors.some(({ id, code }) => id === 'c' && code === 'MACHINE_TOO_OLD'));
    expect(await propose(hosts, 'old', 'c')).toBe(4);
    await restart(hosts, ['c'], code(5));
    expect(await propose(hosts, 'new', 'c')).toBe(5);
  });

  test('that waits for an upgrade of a dead host sends nothing', async () => {
    const hosts = await upgradedWithoutC(4);
    await hosts.settle(hosts.host('a').open('unused'));
    await hosts.clock.advance(10_000);
    const send = vi.spyOn(GroupDriver.prototype, 'send');
    onTestFinished(() => send.mockRestore());
    await hosts.clock.advance(3_000);
    expect(send).not.toHaveBeenCalled();
  });
});
