// A host lets only so many groups campaign at once (docs/internals/groups.md, rule G11, rationing).

import { afterEach, expect, test, vi } from 'vitest';
import { HostPace } from '../../src/host/capacity/pace.ts';
import { GroupDriver } from '../../src/host/local/group-driver.ts';
import { runsAll } from '../support/rounds.ts';
import { Hosts, startKeepingDriver } from './hosts.ts';
import { shellOf } from './shells.ts';

afterEach(() => void vi.restoreAllMocks());

/** Gives each host two slots, as on a slow machine, so that a few groups have to queue. */
function keepTwoSlots() {
  vi.spyOn(HostPace.prototype, 'adjust').mockImplementation(function () {
    this.slots = 2;
  });
}

test.each([{ slots: 2, count: 6 }, ...(runsAll ? [{ slots: 128, count: 140 }] : [])])(
  'of $count groups without a quorum at most $slots campaign at once, and each gets a turn',
  { timeout: 300_000 },
  async ({ slots, count }) => {
    if (slots === 2) keepTwoSlots();
    // Host c has no copies, but answers beats. Without any answers, the number of slots would not grow.
    const hosts = await Hosts.start();
    const create = async (_, at) => (await hosts.host('a').open(`g${at}`, { voters: ['a', 'b'] })).set('k', at);
    await hosts.settle(Promise.all(Array.from({ length: count }, create)));
    // A group with a pending call gets an extra slot, and a new map makes calls of its own.
    await hosts.clock.advance(2_000);
    hosts.kill('b');
    await hosts.clock.advance(1_000);
    const asking = new Set();
    vi.spyOn(GroupDriver.prototype, 'broadcast').mockImplementation(function ({ kind }) {
      if (kind === 'preVoteRequest') asking.add(this);
    });
    const [all, counts] = [new Set(), []];
    // A campaign repeats its request in each period. One that has lost its slot may ask once more, so a group counts if it
    // asks in three periods in a row.
    for (let periods = []; all.size < count || counts.length < 20; periods = periods.slice(-2)) {
      expect(counts.length).toBeLessThan(100);
      await hosts.clock.advance(200);
      periods.push(new Set(asking));
      counts.push(
        periods.length < 3 ? 0 : [...asking].filter((driver) => periods.every((period) => period.has(driver))).length,
      );
      for (const driver of asking) all.add(driver);
      asking.clear();
      expect(hosts.host('a').status().queued).toBeGreaterThanOrEqual(counts.length > 5 ? count - slots : 0);
    }
    expect(hosts.host('a').status().queued).toBe(count - slots);
    expect(Math.max(...counts)).toBeGreaterThan(0);
    expect(Math.max(...counts)).toBeLessThanOrEqual(slots);
  },
);

test('a group goes first if a caller waits for it, even on a host that is not its heir', async () => {
  keepTwoSlots();
  const hosts = await Hosts.start({ balance: false, start: startKeepingDriver });
  const names = await hosts.create(12);
  for (const name of names) await hosts.handTo('a', name);
  await hosts.untilResting();
  const name = names.at(-1);
  const caller = ['b', 'c'].find((id) => !shellOf(hosts.host(id).peek(name).driver).elector.isHeir);
  hosts.kill('a');
  const written = hosts.host(caller).peek(name).set('k', 1);
  await hosts.until(() => hosts.leadersOf(name).length > 0);
  // It is the last of twelve. Only the groups that had a slot before its heir heard of the caller may come before it.
  expect(names.filter((each) => hosts.leadersOf(each).length > 0).length).toBeLessThanOrEqual(6);
  await hosts.settle(written);
});

test('groups without a quorum starve no others, even while callers wait for them', async () => {
  keepTwoSlots();
  const hosts = await Hosts.start({ balance: false, start: startKeepingDriver });
  const open = (name) => hosts.host('b').open(name, { voters: ['a', 'b'] });
  const doomed = await hosts.settle(Promise.all(['p0', 'p1', 'p2', 'p3'].map(open)));
  const [name] = await hosts.create(1);
  await hosts.handTo('a', name);
  await hosts.untilResting();
  // With this, only b can lead, and it needs one of the slots for which the others compete.
  shellOf(hosts.host('c').peek(name).driver).eligibility.setAvailable(false);
  hosts.kill('a');
  for (let waitedMs = 0; hosts.leadersOf(name).length === 0; waitedMs += 200) {
    expect(waitedMs).toBeLessThan(6_000);
    for (const map of doomed) map.get('k').catch(() => undefined);
    await hosts.clock.advance(200);
  }
  expect(hosts.leadersOf(name)).toEqual(['b']);
});

test('a queued copy with the longest log campaigns while one that cannot win holds a slot', async () => {
  keepTwoSlots();
  const hosts = await Hosts.start({ balance: false, start: startKeepingDriver });
  const names = await hosts.create(12);
  for (const name of names) await hosts.handTo('a', name);
  await hosts.untilResting();
  // Each group's successor gets a slot first, but lacks the last entry.
  const isSuccessor = (id, name) => shellOf(hosts.host(id).peek(name).driver).elector.isHeir;
  for (const name of names) {
    const { driver } = hosts.host(['b', 'c'].find((id) => isSuccessor(id, name))).peek(name);
    vi.spyOn(driver, 'receive').mockImplementation(
      (lane, from, payload) => from === 'a' || GroupDriver.prototype.receive.call(driver, lane, from, payload),
    );
  }
  await hosts.settle(Promise.all(names.map((name) => hosts.host('a').peek(name).set('k', 1))));
  hosts.kill('a');
  // A campaign that fails keeps its slot for two seconds.
  expect(await hosts.until(() => names.every((name) => hosts.leadersOf(name).length > 0))).toBeLessThan(3_000);
});
