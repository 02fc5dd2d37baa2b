// Operations that meet a failed copy, another operation, or the closing of their host (docs/operations/recovery.md#hosts).
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Hosts } from '../hosts.ts';
import { settle } from '../real-files.ts';
import { backupOf, eventually, expectPlan, outcomeOf, problemsOf, untilPlaced, write } from './scenarios.ts';

async function withTenant(voters = undefined) {
  const hosts = await Hosts.start({ timeoutMs: 5_000, balance: false });
  await write(hosts, 'a', 'tenant', 'gold', { voters });
  await hosts.untilResting(voters);
  return hosts;
}

describe('while the copy on b is corrupt', () => {
  async function withCorruptCopy() {
    const hosts = await withTenant();
    // A restored group has no entries that could stand in for its snapshot.
    await hosts.settle(hosts.host('b').restore('tenant', await backupOf(hosts, 'a', 'tenant'), { replace: true }));
    await hosts.untilResting();
    await hosts.settle(hosts.host('b').close());
    await hosts.damageSnapshots('b');
    await hosts.start('b');
    await eventually(hosts, () => `${problemsOf(hosts)}` === 'tenant: failed,tenant: voterSilent');
    return hosts;
  }

  test.each([500, 6_000])('a refill on the wrong host, %i ms earlier, gives way to the one on b', async (earlierMs) => {
    const hosts = await withCorruptCopy();
    const mistake = outcomeOf(hosts.host('a').refill('tenant'));
    await hosts.clock.advance(earlierMs);
    await hosts.settle(hosts.host('b').refill('tenant'));
    await hosts.settle(mistake);
    await untilPlaced(hosts, 'tenant', ['a', 'b', 'c']);
    await expectPlan(hosts, 'tenant', 'gold');
  });

  test('its refill advises cancelling the removal that it holds up, which helps', async () => {
    const hosts = await withCorruptCopy();
    const b = hosts.host('b');
    expect(await hosts.settle(outcomeOf(b.members.remove('c')))).toBe('OUTCOME_UNKNOWN');
    await expect(hosts.settle(b.refill('tenant'))).rejects.toThrow(/is leaving c\b.*adding the host again/);
    await hosts.settle(b.members.add('c'));
    await hosts.settle(b.refill('tenant'));
    await hosts.settle(b.members.remove('c'));
    await expectPlan(hosts, 'tenant', 'gold', ['a', 'b']);
  });

  test.each([
    ['refill', (host) => host.refill('tenant')],
    ['removal', (host) => host.members.remove('c')],
  ])('a waiting %s says that its host has closed, not that it has timed out', async (what, call) => {
    const hosts = await withCorruptCopy();
    const failure = call(hosts.host('a')).catch((error) => error);
    await hosts.clock.advance(1_000);
    await hosts.settle(hosts.host('a').close());
    const message = expect.stringContaining(`host a has closed during the ${what}`);
    expect(await failure).toMatchObject({ code: 'OUTCOME_UNKNOWN', message });
  });
});

test('a backup of an under-replicated group does not pass its last host off as its placement', async () => {
  const hosts = await withTenant(['a', 'c']);
  const [a, directory] = [hosts.host('a'), scratchDirectory()];
  await hosts.settle(a.members.remove('c'));
  await settle(hosts, a.backup(directory));
  await hosts.settle(a.remove('tenant'));
  const failed = [{ name: 'tenant', message: expect.stringContaining('it is pinned to a, c,') }];
  expect(await settle(hosts, a.restoreAll(directory))).toMatchObject({ restored: [], failed });
});

test('a stale snapshot that waits for a restore is one of the restored group', async () => {
  const hosts = await withTenant();
  const [a, backup] = [hosts.host('a'), await backupOf(hosts, 'a', 'tenant')];
  await write(hosts, 'a', 'tenant', 'silver');
  const restoring = a.restore('tenant', backup, { replace: true });
  await hosts.until(() => a.peek('tenant') === undefined);
  const [snapshot] = await hosts.settle(Promise.all([a.snapshot('tenant', { stale: true }).then(buffer), restoring]));
  await hosts.settle(a.restore('copy', snapshot));
  await expectPlan(hosts, 'copy', 'gold');
});

test('a start that returns a closed replica fails, instead of being repeated in a tight loop', async () => {
  let starts = 0;
  const start = async (options) => {
    if (++starts > 10) throw new Error('a tight loop');
    await using map = await ReplicatedMap.start(options);
    return map;
  };
  const hosts = await Hosts.start({ start }, ['a']);
  await expect(hosts.settle(hosts.host('a').open('tenant'))).rejects.toThrow('has returned a closed replica');
  expect(starts).toBe(1);
});

describe('a restore whose start function goes on after the map has started', () => {
  async function restoreWith(prepare) {
    let isRestoring = false;
    const start = async (options) => {
      const map = await ReplicatedMap.start(options);
      if (isRestoring) await prepare(map, options.clock);
      return map;
    };
    // Longer than `settle` waits, so the restore cannot depend on it.
    const hosts = await Hosts.start({ start, timeoutMs: 100_000 });
    await write(hosts, 'a', 'tenant', 'saved');
    const backup = await backupOf(hosts, 'a', 'tenant');
    await write(hosts, 'a', 'tenant', 'live');
    await hosts.untilResting();
    isRestoring = true;
    const outcome = await hosts.settle(outcomeOf(hosts.host('c').restore('tenant', backup, { replace: true })));
    isRestoring = false;
    return { hosts, outcome };
  }

  test('replaces nothing if that throws', async () => {
    const { hosts, outcome } = await restoreWith(async (_map, clock) => {
      await new Promise((resolve) => clock.setTimer(3_000, resolve));
      throw new Error('old schema');
    });
    expect(outcome).toBe('old schema');
    await hosts.clock.advance(3_000);
    await expectPlan(hosts, 'tenant', 'live');
  });

  test.each([0, 3_000])('takes effect if that waits for a leader after %i ms', async (delayMs) => {
    const { hosts, outcome } = await restoreWith(async (map, clock) => {
      await new Promise((resolve) => clock.setTimer(delayMs, resolve));
      await map.replica.election.untilLeader();
    });
    expect(outcome).toBe('ok');
    await expectPlan(hosts, 'tenant', 'saved');
  });

  test('reports no success if that throws after a read', async () => {
    const { outcome } = await restoreWith(async (map) => {
      throw new Error(`cannot use ${await map.get('plan')}`);
    });
    expect(outcome).toBe('OUTCOME_UNKNOWN');
  });
});
