// Rule 53, write ids: which clusters get machine version 4, and when. GRAFT_SEED=1 GRAFT_SEEDS=20000 tries more upgrades.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MapMachine } from '../../src/map/map-machine.ts';
import { MapStore } from '../../src/map/map-store.ts';
import { DivergenceCheck } from '../../src/replica/core/raft/divergence.ts';
import { MachineVersions } from '../../src/replica/core/raft/machine-versions.ts';
import { Replica, ReplicatedMap } from '../../src/replica/index.ts';
import { MAP_VERSION } from '../../src/replica/machine/first-index.ts';
import { seededRng } from '../../src/testing/index.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { rounds } from '../support/rounds.ts';

const FIRST_SEED = Number(process.env['GRAFT_SEED'] ?? 1);
const SEEDS = Number(process.env['GRAFT_SEEDS'] ?? rounds({ quick: 3, all: 30 }));

const supportedBy = new WeakMap<object, number>();
const { startMap } = Replica;

beforeEach(() => {
  Replica.startMap = (options, size) => {
    const supported = supportedBy.get(options.rpc);
    if (supported < 4) options.machine[MAP_VERSION] = supported;
    return startMap(options, size);
  };
});
afterEach(() => {
  Replica.startMap = startMap;
  vi.restoreAllMocks();
});

/** The options of a member whose code applies the versions up to `supported`. */
function code(supported: number) {
  const start = async (options) => {
    supportedBy.set(options.rpc, supported);
    const store = await MapStore.start(options);
    return Object.assign(new ReplicatedMap(store, options), { store });
  };
  return { release: { start } };
}
const [V2, V3, V4] = [code(2), code(3), code(4)];

async function upgraded(from, ...to) {
  const cluster = new Cluster();
  const members = await cluster.found('abc', () => from);
  for (const [at, options] of to.entries()) members[at] = await cluster.restart(members[at], options);
  await cluster.elect(members[0]);
  await cluster.run(3_000);
  return { cluster, members, versions: members.map(({ status }) => status.machineVersion) };
}

test.each([
  ['a new map', 4, [V4]],
  ['an upgraded cluster', 4, [V3, V4, V4, V4]],
  ['an upgraded cluster of version 2', 4, [V2, V4, V4, V4]],
  ['a cluster with an older member', 3, [V2, V4, V4, V3]],
  ['a cluster of format 1', 4, [{ ...V4, isOld: true }]],
])('%s has version %i', async (_, version, codes) => {
  const { members, versions } = await upgraded(...codes);
  expect(versions).toEqual([version, version, version]);
  for (const { map } of members) expect(map.store.machine.fence !== undefined).toBe(version === 4);
});

test('a map whose founder has missed the first write gets version 4 when that one responds', async () => {
  const cluster = new Cluster();
  const heal = cluster.drop(({ from, message }) => from.id === 'c' && message.kind === 'comparison');
  const [a] = await cluster.found('abc');
  await cluster.run(3_000);
  expect(a.status.machineVersion).toBe(1);
  heal();
  await cluster.until(() => cluster.all.every(({ status }) => status.machineVersion === 4));
  const { lastIndex } = a.status;
  await cluster.run(5_000);
  expect(a.status.lastIndex).toBe(lastIndex);
});

test('mutant: a leader that does not wait for all members stops the older one', async () => {
  const { cluster, members } = await upgraded(V3, V4);
  vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(4);
  await cluster.run(3_000);
  expect(members[2].codes).toContain('MACHINE_TOO_OLD');
});

async function twoCopiesBelowVersion4() {
  const { cluster, members } = await upgraded(V3, V4);
  const write = () => members[0].map.store.write({ key: 'k', value: 'v', id: [0, 'writer', 1, 7] });
  const outcome = () =>
    cluster.settled(
      write().then(
        ({ version }) => version,
        ({ code }) => code,
      ),
    );
  return [await outcome(), await outcome()];
}

test('an id is not proposed below version 4', async () => {
  expect(await twoCopiesBelowVersion4()).toEqual(['UPGRADE_NEEDED', 'UPGRADE_NEEDED']);
});

test('mutant: if it is, every copy is applied', async () => {
  vi.spyOn(MapMachine.prototype, 'fence', 'get').mockReturnValue(0);
  const [first, second] = await twoCopiesBelowVersion4();
  expect(second).toBeGreaterThan(first);
});

test("a verdict on a map's state outlasts the upgrade, whereas a user's new version may have another formula", () => {
  const checksums = { since: 0, atEach: () => [{ index: 5, outcomes: 1, state: 2 }] };
  const verdict = { index: 5, majority: { since: 0, machineVersion: 3, outcomes: 1, state: 3 } };
  const isLifted = (machine) =>
    new DivergenceCheck({}, { machine: { checksums, codeVersion: 4, ...machine }, queue: { applied: 5 } }).matches(
      verdict,
    );
  expect(isLifted({ declaredVersion: 2, isMap: true })).toBe(false);
  expect(isLifted({ declaredVersion: 4 })).toBe(true);
});

test(
  'in upgrades with rollbacks and partitions, ids come after the last member, stop no member, and count once',
  async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const rng = seededRng(seed);
      const pick = (items) => items[Math.floor(rng.next() * items.length)];
      const [cluster, old] = [new Cluster(), pick([V2, V3])];
      const members = await cluster.found('abc', () => ({ ...old, rng }));
      const results = new Set();
      const write = async ({ map }) =>
        results.add((await map.store.write({ key: 'k', value: 'v', id: [0, 'writer', 1, 7] })).version);
      const restart = async (at, options) => {
        members[at] = await cluster.restart(members[at], options);
        const heal = cluster.cutOff(pick([...members, undefined, undefined]));
        write(pick(members)).catch(() => undefined);
        await cluster.run(Math.floor(1_500 * rng.next()));
        heal();
      };
      const last = pick([0, 1, 2]);
      const others = [0, 1, 2].filter((at) => at !== last);
      await restart(pick(others), V4);
      await restart(pick(others), old);
      for (const at of others) await restart(at, V4);
      await restart(last, V4);
      await cluster.until(() => members.every(({ status }) => status.machineVersion === 4));
      await cluster.settled(Promise.all(members.map(write)));
      const versions = new Set(members.map(({ status }) => status.machineVersion));
      const stops = cluster.all.flatMap(({ codes }) => codes).filter((each) => /TOO_OLD|DIVERGED/.test(each));
      expect([[...versions], results.size, stops], `seed ${seed}`).toEqual([[4], 1, []]);
      for (const member of members) member.kill();
    }
  },
  300_000 + 1_000 * SEEDS,
);
