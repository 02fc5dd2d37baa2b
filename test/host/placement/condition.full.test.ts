// Hosts that answer beats but do not work (docs/internals/groups.md, rules G33 and G34).
import { afterEach, describe, expect, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { Readiness } from '../../../src/host/core/readiness.ts';
import { HostMonitor } from '../../../src/host/operations/host-monitor.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { verdictOf } from '../../support/verdict.ts';
import { eventually } from '../operations/scenarios.ts';
import { REPAIR_AFTER_MS, ZonedHosts } from './clusters.ts';

afterEach(() => void vi.restoreAllMocks());

const broken = () => Promise.reject(new Error('DATABASE_URL is not set'));
const rejecting = (code) => () => Promise.reject(new GraftError(code, 'cannot run'));
const never = () => new Promise(() => undefined);
const failing = () => Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' }));
const brokenFor = (tenant) => (options, name) => (name === tenant ? broken() : ReplicatedMap.start(options));
const verdict = (hosts) => verdictOf(hosts.ids.map((id) => hosts.host(id).election.status()));
const targets = (hosts, names = hosts.names) =>
  hosts.settle(Promise.all(names.map(async (name) => (await hosts.any.locate(name)).target.toSorted().join(''))));

async function settled(ids, groups, options = {}) {
  const hosts = await ZonedHosts.start(ids, options);
  await hosts.fill(groups);
  await hosts.untilQuiet();
  return hosts;
}

function writeToAll(hosts) {
  for (const name of hosts.names)
    void hosts
      .mapOf(name)
      .set('k', 1)
      .catch(() => undefined);
}

describe('repair', () => {
  test.each([
    ['fails', failing],
    ['hangs', never],
  ])('a host whose disk %s is named by the status, and then replaced', async (_, fault) => {
    const hosts = await settled('a b c d', 4);
    hosts.beforeWrite.set('d', fault);
    writeToAll(hosts);
    await hosts.clock.advance(9_000);
    expect(hosts.any.status()).toMatchObject({ underReplicated: 3, moving: 0 });
    expect(verdict(hosts)).toContain('d cannot write to its disk');
    await eventually(hosts, () => hosts.layout.every((members) => members.join('') === 'abc'));
    await hosts.expectData();
  });

  test('a host on which start() throws is replaced, and takes its share once that is fixed', async () => {
    const hosts = await settled('a b c d', 4);
    let start = broken;
    hosts.kill('d');
    await hosts.start('d', { start: (options) => start(options) });
    await eventually(hosts, () => hosts.layout.every((members) => members.join('') === 'abc'));
    await hosts.untilQuiet();
    start = (options) => ReplicatedMap.start(options);
    await eventually(hosts, () => hosts.layout.filter((members) => members.includes('d')).length === 3);
  });

  test('nothing moves while all disks fail, or while they recover one by one', async () => {
    const hosts = await settled('a b c d', 4);
    const before = await targets(hosts);
    for (const id of hosts.ids) hosts.beforeWrite.set(id, failing);
    writeToAll(hosts);
    await hosts.clock.advance(2 * REPAIR_AFTER_MS);
    for (const id of hosts.ids) {
      hosts.beforeWrite.delete(id);
      await hosts.clock.advance(5_000);
      if (id >= 'c') expect(await targets(hosts)).toEqual(before);
    }
    expect(verdict(hosts)).not.toContain('disk');
  });

  test('a host on which every start() hangs is replaced', async () => {
    const hosts = await settled('a b c d', 2);
    hosts.kill('d');
    await hosts.start('d', { start: never });
    await hosts.clock.advance(15_000);
    expect(hosts.any.status().underReplicated).toBeGreaterThan(0);
    await hosts.clock.advance(60_000);
    expect(hosts.layout.map((members) => members.join(''))).toEqual(['abc', 'abc']);
  });

  test('a spare host takes over although its only copy is of a group that starts nowhere', async () => {
    const hosts = await settled('a b c', 1, { start: brokenFor('bad') });
    await hosts.join('d');
    await expect(hosts.settle(hosts.place('bad', { voters: ['a', 'c', 'd'] }))).rejects.toThrow('DATABASE_URL');
    hosts.kill('b');
    await hosts.clock.advance(REPAIR_AFTER_MS + 5_000);
    expect(hosts.layout).toEqual([['a', 'c', 'd']]);
  });

  test('diverged copies are left to the operator, since their replacements could diverge again', async () => {
    const hosts = await settled('a b c d', 4);
    hosts.kill('d');
    await hosts.start('d', { start: rejecting('REPLICA_DIVERGED') });
    await hosts.clock.advance(REPAIR_AFTER_MS + 5_000);
    expect(hosts.any.status()).toMatchObject({ underReplicated: 3, moving: 0 });
  });

  test('a disk stays failed while each of its writes takes too long', async () => {
    const hosts = await settled('a b c', 1);
    await hosts.handTo('a', 'g0');
    hosts.beforeWrite.set(
      'c',
      (step) => step.startsWith('sync') && new Promise((done) => hosts.clock.setTimer(8_000, done)),
    );
    for (let second = 0; second < 20; second++) {
      void hosts.any
        .peek('g0')
        .set('k', second)
        .catch(() => undefined);
      await hosts.clock.advance(1_000);
      if (second > 6) expect(hosts.any.status().hosts[2]).toMatchObject({ id: 'c', problem: 'diskFailed' });
    }
  });

  test('new leaders of the catalogue do not delay it', async () => {
    const hosts = await settled('a b c d', 4);
    hosts.kill('d');
    for (const id of 'abca') {
      await hosts.clock.advance(REPAIR_AFTER_MS / 3);
      await hosts.handTo(id);
    }
    expect(await targets(hosts)).toEqual(['abc', 'abc', 'abc', 'abc']);
  });

  test('repairAfterMs: Infinity turns it off', async () => {
    const hosts = await settled('a b c d', 4, { repairAfterMs: Number.POSITIVE_INFINITY });
    hosts.kill('d');
    await hosts.clock.advance(2 * REPAIR_AFTER_MS);
    expect(hosts.any.status()).toMatchObject({ underReplicated: 3, moving: 0 });
  });
});

describe('placement', () => {
  test.each([
    ['throws', broken],
    ['hangs', never],
  ])('new groups avoid hosts on which start() %s, from the moment that they join', async (_, start) => {
    const hosts = await settled('a b c', 4);
    await Promise.all(['d', 'e'].map((id) => hosts.start(id, { start })));
    const names = Array.from({ length: 12 }, (_, at) => `new${at}`);
    for (const name of names) {
      await hosts.settle(hosts.place(name));
      expect(hosts.membersOf(name, 'a')).toEqual(['a', 'b', 'c']);
      await hosts.clock.advance(100);
    }
  });

  test('a first group that starts nowhere does not block the next', async () => {
    const hosts = await ZonedHosts.start('a b c', { start: brokenFor('bad') });
    await expect(hosts.settle(hosts.place('bad'))).rejects.toThrow('DATABASE_URL');
    await hosts.clock.advance(2_000);
    await hosts.fill(1);
    await hosts.expectData();
  });

  test.each(['c', 'd'])('lowering copies drops host %s, which has just died', async (id) => {
    const hosts = await settled('a b c d e', 1, { copies: 5 });
    await hosts.handTo('a');
    hosts.kill(id);
    await hosts.settle(hosts.any.move('g0', { copies: 3 }));
    expect((await targets(hosts))[0]).not.toContain(id);
  });

  test('zones that differ only in case or spaces cause one warning on each host', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const hosts = new ZonedHosts(['a', 'b', 'c', 'd'], { copies: 3 });
    const zones = { a: 'west-1', b: 'West-1', c: 'west-1 ', d: 'west-2' };
    await Promise.all(hosts.voters.map((id) => hosts.start(id, { zone: zones[id] })));
    await hosts.clock.advance(8_000);
    expect(warn.mock.calls.map(([text]) => /^host (\w) .* different zones/.exec(text)?.[1]).sort()).toEqual([...'abc']);
  });
});

describe('readiness', () => {
  function isReady(hosts, id) {
    const { leader, replica } = hosts.host(id).election.status();
    return leader !== undefined && replica.counts;
  }

  /** Replaces two disks in turn, each when the other host is ready, and returns how many groups still have a leader. */
  async function replaceDisks(delay) {
    const hosts = await settled('a b c', 3);
    for (const id of 'cb') {
      hosts.loseDisk(id);
      const endMs = hosts.clock.nowMs() + 12_000;
      const start = async (options, name) => {
        if (name !== 'g0' && hosts.clock.nowMs() < endMs) await delay(hosts);
        return ReplicatedMap.start(options);
      };
      await hosts.start(id, { start });
      await eventually(hosts, () => isReady(hosts, id));
    }
    await hosts.clock.advance(5_000);
    return hosts.names.filter((name) => hosts.leadersOf(name).length > 0).length;
  }

  const slowly = ({ clock }) => new Promise((resolve) => clock.setTimer(12_000, resolve));

  test.each([
    ['is slow', slowly],
    ['fails at first', broken],
  ])('waits for a copy on a new disk whose start %s', async (_, delay) => {
    expect(await replaceDisks(delay)).toBe(3);
  });

  test('mutant: without that wait, groups lose their quorum', async () => {
    vi.spyOn(Readiness.prototype, 'isReady').mockReturnValue(true);
    expect(await replaceDisks(slowly)).toBeLessThan(3);
  });

  test.each([
    ['throws', broken],
    ['hangs', never],
  ])('all hosts become ready after a cold start in which one start() %s', async (_, fault) => {
    const hosts = await settled('a b c', 3);
    const start = (options, name) => (name === 'g1' ? fault() : ReplicatedMap.start(options));
    for (const id of hosts.ids) hosts.kill(id);
    await Promise.all(hosts.voters.map((id) => hosts.start(id, { start })));
    await hosts.clock.advance(16_000);
    expect(hosts.ids.filter((id) => isReady(hosts, id))).toEqual(hosts.voters);
  });

  test.each([
    [
      'the other hosts send no vitals, like release 0.4',
      broken,
      () => vi.spyOn(HostMonitor.prototype, 'vitalsFor').mockReturnValue(undefined),
    ],
    ['its code is too old', rejecting('MACHINE_TOO_OLD'), () => undefined],
  ])('a host that starts no copy halts a rollout if %s', async (_, start, prepare) => {
    prepare();
    const hosts = await settled('a b c', 1);
    hosts.kill('c');
    await hosts.start('c', { start });
    await hosts.clock.advance(5_000);
    expect(isReady(hosts, 'c')).toBe(false);
  });

  test.each([
    ['throws', broken],
    ['hangs', never],
  ])('a host that has the only copies halts a rollout if start() %s for all of them', async (_, start) => {
    const hosts = await settled('a b c', 6, { copies: 1 });
    hosts.kill('c');
    await hosts.start('c', { start });
    for (let second = 0; second < 40; second++) {
      await hosts.clock.advance(1_000);
      expect(isReady(hosts, 'c')).toBe(false);
    }
    hosts.kill('c');
    await hosts.start('c');
    await eventually(hosts, () => isReady(hosts, 'c'));
  });

  test.each([
    ['its only group is broken', 1, ['g0']],
    ['two groups are broken and two run', 4, ['g0', 'g1']],
  ])('a host becomes ready if %s', async (_, count, names) => {
    const hosts = await settled('a', count, { copies: 1 });
    const start = (options, name) => (names.includes(name) ? broken() : ReplicatedMap.start(options));
    hosts.kill('a');
    await hosts.start('a', { start });
    await hosts.clock.advance(16_000);
    expect(isReady(hosts, 'a')).toBe(true);
  });

  /** Rolls out a release that starts only `settings`, for as long as each host becomes ready. Returns those hosts. */
  async function rollOutBadRelease() {
    const hosts = await settled('a b c', 6, { copies: 1 });
    await hosts.settle(hosts.place('settings', { copies: 3 }));
    await hosts.clock.advance(2_000);
    const start = (options, name) => (name === 'settings' ? ReplicatedMap.start(options) : broken());
    const ready = [];
    for (const id of hosts.voters) {
      hosts.kill(id);
      await hosts.start(id, { start });
      await hosts.clock.advance(6_000);
      if (!isReady(hosts, id)) break;
      ready.push(id);
    }
    return ready;
  }

  test('a host with more broken groups than running ones halts a rollout', async () => {
    expect(await rollOutBadRelease()).toEqual([]);
  });

  test('groups that are created afterwards do not make such a host ready', async () => {
    const hosts = await settled('a', 3, { copies: 1 });
    const start = (options, name) => (name.startsWith('new') ? ReplicatedMap.start(options) : broken());
    hosts.kill('a');
    await hosts.start('a', { start });
    await hosts.clock.advance(6_000);
    for (const name of ['new1', 'new2', 'new3', 'new4']) await hosts.settle(hosts.place(name, { copies: 1 }));
    await hosts.clock.advance(2_000);
    expect(isReady(hosts, 'a')).toBe(false);
  });

  test('mutant: without that rule, a release that breaks all tenants reaches every host', async () => {
    vi.spyOn(Readiness.prototype, 'isReleaseAtFault').mockReturnValue(false);
    expect(await rollOutBadRelease()).toEqual(['a', 'b', 'c']);
  });

  test('the source of a stalled move is not ready without its copy', async () => {
    const hosts = await settled('a b c', 1);
    await hosts.start('d', { start: broken });
    await hosts.clock.advance(3_000);
    await hosts.settle(hosts.any.move('g0', { voters: ['a', 'b', 'd'] }));
    hosts.loseDisk('c');
    await hosts.start('c');
    await hosts.clock.advance(5_000);
    expect(isReady(hosts, 'c')).toBe(false);
    hosts.kill('d');
    await hosts.start('d');
    await eventually(hosts, () => isReady(hosts, 'c'));
  });

  test('stopping one of the two hosts on which a group is broken leaves the other ready', async () => {
    const hosts = await settled('a b c', 2);
    for (const id of 'ab') {
      hosts.kill(id);
      await hosts.start(id, { start: brokenFor('g0') });
    }
    await hosts.clock.advance(5_000);
    hosts.kill('b');
    await hosts.clock.advance(5_000);
    expect(isReady(hosts, 'a')).toBe(true);
  });

  test('a host stays ready while groups are created and moved to it', async () => {
    const hosts = await settled('a b c d', 4);
    const seen = new Set();
    hosts.beforeWrite.set('a', () => void seen.add(hosts.host('a').election.status().replica.counts));
    await hosts.fill(2);
    await hosts.settle(hosts.any.members.remove('d'));
    expect([...seen]).toEqual([true]);
  });
});
