// The groups of a host share its limits (docs/internals/groups.md, rule G12, bounds).
import { expect, test } from 'vitest';
import { Replica } from '../../src/replica/index.ts';
import { hasBudget } from '../../src/replica/limits/limits.ts';
import { Hosts } from './hosts.ts';

const BYTES = { encode: (bytes) => bytes, decode: (bytes) => bytes };

/** Starts hosts whose state machines are made by `createMachine`, and opens some groups on host `a`. */
async function withGroups(count, voters, createMachine = () => ({})) {
  const start = (options) => {
    const machine = { apply: () => undefined, snapshot: () => [], restore: () => undefined, ...createMachine(options) };
    return Replica.start({ ...options, codec: BYTES, machine });
  };
  const hosts = await Hosts.start({ start, balance: false }, voters);
  const groups = await hosts.settle(
    Promise.all(Array.from({ length: count }, (_, at) => hosts.host('a').open(`g${at}`))),
  );
  await hosts.untilResting();
  return { hosts, groups };
}

test('slow state machines share one time slice, so the beats go on and no lease is lost', async () => {
  const { hosts, groups } = await withGroups(12, ['a', 'b'], ({ clock }) => ({ apply: () => clock.spend(5) }));
  const terms = () => groups.map(({ election }) => election.term);
  const before = terms();
  // With a slice for each group, a turn of the event loop would take 60 ms.
  const { cpu } = hosts.processes.get('a');
  let [longestTurnMs, isDone] = [0, false];
  const measure = (sinceMs) => {
    longestTurnMs = Math.max(longestTurnMs, cpu.nowMs() - sinceMs);
    const nowMs = cpu.nowMs();
    if (!isDone) cpu.setTimer(1, () => measure(nowMs));
  };
  measure(cpu.nowMs());
  const proposals = groups.flatMap((group) => Array.from({ length: 20 }, () => group.propose(Uint8Array.of(1))));
  const startMs = hosts.clock.nowMs();
  await hosts.settle(Promise.all(proposals));
  isDone = true;
  expect(hosts.clock.nowMs() - startMs).toBeGreaterThan(1_000);
  expect(longestTurnMs).toBeLessThan(20);
  expect(terms()).toEqual(before);
});

test('the pending commands of all groups have one limit, and an idle group may still propose one', async () => {
  const { hosts, groups } = await withGroups(3, ['a', 'b']);
  hosts.kill('b');
  await hosts.until(() => groups.every(({ election }) => election.leader === undefined));
  const outcomeOf = (group, bytes) => {
    const proposed = group.propose(new Uint8Array(bytes)).catch(({ code }) => code);
    return Promise.race([proposed, new Promise((resolve) => setImmediate(resolve, 'pending'))]);
  };
  // 16 MiB for each of two groups.
  for (let count = 0; count < 128; count++) expect(await outcomeOf(groups[count % 2], 262_144)).toBe('pending');
  expect(await outcomeOf(groups[0], 1)).toBe('BUSY');
  expect([await outcomeOf(groups[2], 262_144), await outcomeOf(groups[2], 1)]).toEqual(['pending', 'BUSY']);
});

test('two snapshots are taken at once, and the others follow', async () => {
  let begun = 0;
  const snapshot = () => [Uint8Array.of(++begun)];
  const { hosts, groups } = await withGroups(5, ['a'], () => ({ snapshot }));
  await hosts.settle(Promise.all(groups.map((group) => group.propose(Uint8Array.of(1)))));
  let resume = () => {};
  const stall = new Promise((resolve) => (resume = resolve));
  hosts.beforeWrite.set('a', () => stall);
  begun = 0;
  const taken = Promise.all(groups.map((group) => group.takeSnapshot()));
  await hosts.clock.advance(200);
  expect(begun).toBe(2);
  resume();
  await hosts.settle(taken);
  expect(begun).toBe(5);
});

test('a failed write of the shared log is reported once, and not for each group', async () => {
  const { hosts, groups } = await withGroups(6, ['a', 'b', 'c']);
  hosts.beforeWrite.set('b', () => {
    hosts.beforeWrite.delete('b');
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  await hosts.settle(Promise.all(groups.map((group) => group.propose(Uint8Array.of(1)))));
  await hosts.untilResting();
  await hosts.clock.advance(1_500);
  expect(hosts.errors).toEqual([
    { id: 'b', code: 'LOG_WRITE_FAILED', message: expect.not.stringMatching(/more since|group /) },
  ]);
});

test.each([
  ['one group that has no leader', 1, true],
  ['six groups that have no leader', 6, true],
  ['six groups whose leases have yet to run out', 6, false],
])('the waiting commands of %s leave room for a healthy group', async (_what, count, isLeaderless) => {
  const { hosts, groups } = await withGroups(1, ['a', 'b', 'c']);
  const names = Array.from({ length: count }, (_, at) => `stuck${at}`);
  const stuck = await hosts.settle(
    Promise.all(names.map((name) => hosts.host('a').open(name, { voters: ['a', 'c'] }))),
  );
  await hosts.untilResting();
  const leaderOf = (name) => hosts.ids.map((id) => hosts.host(id).peek(name)?.election).find((one) => one?.isLeader());
  for (const name of ['g0', ...names]) {
    if (leaderOf(name).id !== 'a') await hosts.settle(leaderOf(name).transfer({ to: 'a' }));
    await hosts.settle(hosts.host('a').peek(name).propose(Uint8Array.of(1)));
  }
  hosts.kill('c');
  if (isLeaderless) await hosts.until(() => stuck.every(({ election }) => election.leader === undefined));
  const [large, refusals] = [new Uint8Array(262_144), new Set()];
  for (let at = 0; at < 140; at++) stuck[at % count].propose(large).catch(({ code }) => refusals.add(code));
  await hosts.clock.advance(1);
  expect([...refusals]).toEqual(['BUSY']);
  const burst = Array.from({ length: 10 }, () => groups[0].propose(new Uint8Array(100_000)).catch(({ code }) => code));
  expect(await hosts.settle(Promise.all(burst))).toEqual(new Array(10).fill(undefined));
});

test('small writes wait for the election of a healthy group, although a group without a quorum has used up the limit', async () => {
  const { hosts, groups } = await withGroups(1, ['a', 'b', 'c']);
  const [healthy] = groups;
  const stuck = await hosts.settle(hosts.host('a').open('stuck', { voters: ['a', 'c'] }));
  hosts.kill('c');
  hosts.network.isolate('b');
  await hosts.clock.advance(3_000);
  expect(healthy.election.leader).toBeUndefined();
  const large = new Uint8Array(262_144);
  for (let at = 0; at < 128; at++) stuck.propose(large).catch(() => undefined);
  await expect(stuck.propose(large)).rejects.toMatchObject({ code: 'BUSY' });
  const burst = Array.from({ length: 10 }, () => healthy.propose(Uint8Array.of(1)).catch(({ code }) => code));
  hosts.network.heal();
  expect(await hosts.settle(Promise.all(burst))).toEqual(new Array(10).fill(undefined));
});

test('thousands of groups without a leader leave half of the reserve to the others', () => {
  const groups = Array.from({ length: 3_000 }, () => ({ ownBytes: 0, hasLeader: false }));
  let totalBytes = 0;
  for (let round = 0; round < 32; round++) {
    for (const group of groups) {
      if (!hasBudget({ ...group, totalBytes })) continue;
      group.ownBytes += 4_096;
      totalBytes += 4_096;
    }
  }
  expect(totalBytes).toBe(48 * 1_048_576);
  expect(hasBudget({ ownBytes: 1_048_576, totalBytes, hasLeader: true })).toBe(true);
});
