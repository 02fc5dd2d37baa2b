// Groups of schedules in a pool on voters, in simulated time.
import { expect, test, vi } from 'vitest';
import { VoterClient } from '../../src/pool/client/pool-client.ts';
import { poolVerdict } from '../../src/pool/client/pool-verdict.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { electionsOf, shardOf } from '../../src/schedule/group-list.ts';
import { unknownSchedule } from '../../src/schedule/remote-trigger.ts';
import { Scheduler } from '../../src/schedule/scheduler.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { EPOCH_MS, MemoryStores, range, secondOf } from './stage.ts';

const EVERY_20_S = '*/20 * * * * *';
const tenants = (count: number) => range(1, count).map((number) => ({ id: `t${number}`, pattern: EVERY_20_S }));
/** Ids on the same shard as `t1`. */
const [NEIGHBOUR, OTHER_NEIGHBOUR] = tenants(999).filter(({ id }) => id !== 't1' && shardOf(id) === shardOf('t1'));

async function start(members: readonly string[], schedules, { job = (..._args) => undefined, ...options } = {}) {
  const [sim, store] = [new PoolSim(), new MemoryStores()];
  const calls: { id: string; second: number; member: string }[] = [];
  const join = async (member: string, list = schedules) => {
    const joined = await sim.join(member);
    const recorded = (run) => {
      calls.push({ id: run.id, second: secondOf(run), member });
      return job(run, joined);
    };
    void joined.pool.schedule({ name: 'digest', schedules: list }, recorded, { store, ...options });
    return joined;
  };
  await sim.startVoters();
  for (const member of members) await join(member);
  const until = (second: number) => sim.clock.advance(second * 1_000 - sim.clock.nowMs());
  const secondsOf = (id: string) => calls.filter((call) => call.id === id).map(({ second }) => second);
  await until(15);
  return { sim, store, calls, join, until, secondsOf, first: sim.members[0] };
}

test('the shard of an id never changes, since records hold the tokens of that shard', () => {
  expect(['digest.acme', 'digest.acme.com', 'report'].map(electionsOf)).toEqual([
    ['digest.acme', 'digest-schedules.30'],
    ['digest.acme.com', 'digest-schedules.20'],
    ['report'],
  ]);
});

test('schedules spread over the members, and each runs once through a join and a close', async () => {
  const { calls, join, until, secondsOf, first } = await start(['a', 'b'], tenants(60));
  await until(39.99);
  await join('c');
  await until(59.99);
  void first.pool.close();
  await until(70);
  for (const { id } of tenants(60)) expect(secondsOf(id), id).toEqual([20, 40, 60]);
  const ran = (member) => calls.filter((call) => call.second === 20 && call.member === member).length;
  expect(Math.min(ran('a'), ran('b'))).toBeGreaterThan(15);
});

test("a dead member's runs are repeated by the others", async () => {
  const { sim, calls, until, first } = await start(['a', 'b'], tenants(8), { job: ({ sleep }) => sleep(3_000) });
  await until(21);
  const cutOff = calls.filter(({ member }) => member === 'a').map(({ id }) => id);
  first.clock.pause();
  await until(30);
  expect(cutOff).not.toEqual([]);
  expect(
    calls
      .slice(8)
      .map(({ id }) => id)
      .sort(),
  ).toEqual(cutOff.sort());
  expect(sim.members[1].pool.status().schedules).toMatchObject([
    { name: 'digest', counts: { schedules: 8, failing: 0 } },
  ]);
});

test("runs wait for a slot, which does not skip them even with missed: 'skip'", async () => {
  let [running, most] = [0, 0];
  const job = async ({ sleep }) => {
    most = Math.max(most, ++running);
    await sleep(6_000);
    running -= 1;
  };
  const list = tenants(8).map(({ id }) => ({ id, pattern: '20 0 * * * *' }));
  const { sim, calls, until, first } = await start(['a'], list, { job, concurrency: 2, missed: 'skip' });
  await until(21);
  expect(first.pool.status().schedules[0].counts).toEqual({ schedules: 8, failing: 0, paused: 0, waiting: 6 });
  const waiting = list.find(({ id }) => !calls.some((call) => call.id === id));
  await sim.run(first.pool.schedules.pause(`digest.${waiting.id}`));
  await until(60);
  expect([most, first.errors]).toEqual([2, []]);
  expect(calls.map(({ id }) => id).sort()).toEqual(list.filter((each) => each !== waiting).map(({ id }) => id));
});

test('a new pattern applies at once, and does not interrupt a running job', async () => {
  const { until, secondsOf, first } = await start(['a'], tenants(2), { job: ({ sleep }) => sleep(7_000) });
  await until(21);
  first.pool.setSchedules('digest', [{ id: 't1', pattern: '30 * * * * *' }, tenants(2)[1]]);
  await until(38);
  first.pool.setSchedules(
    'digest',
    tenants(2).map(({ id }) => ({ id, pattern: '39 * * * * *' })),
  );
  await until(50);
  expect([secondsOf('t1'), secondsOf('t2')]).toEqual([
    [20, 30, 39],
    [20, 39],
  ]);
});

test.each([
  ['makes up its runs', undefined, [20, 40, 60, 80]],
  ['begins at since', 'since', [20, 80]],
  ['begins afresh after remove()', 'remove', [20, 80]],
])('a schedule that returns to the list %s', async (_what, how, seconds) => {
  const { sim, store, until, secondsOf, first } = await start(['a'], tenants(1));
  await until(25);
  await expect(first.pool.schedules.remove('digest.t1', { store })).rejects.toThrow(/still has it/);
  first.pool.setSchedules('digest', []);
  if (how === 'remove') await sim.run(first.pool.schedules.remove('digest.t1', { store }));
  await until(65);
  first.pool.setSchedules('digest', [
    { ...tenants(1)[0], since: how === 'since' ? new Date(EPOCH_MS + 65_000) : null },
  ]);
  await until(85);
  expect([secondsOf('t1'), first.errors]).toEqual([seconds, []]);
});

test('since also ends the retries of a run from before it', async () => {
  const job = (run) => secondOf(run) === 20 && Promise.reject(new Error('down'));
  const { until, secondsOf, first } = await start(['a'], tenants(1), { job, retries: 3 });
  await until(25);
  first.pool.setSchedules('digest', [{ ...tenants(1)[0], since: '2024-01-01T00:00:25Z' }]);
  await until(45);
  expect(secondsOf('t1')).toEqual([20, 40]);
  expect(first.errors.at(-1).message).toMatch(/is older than since, and is not repeated/);
});

test.each([
  [{ pattern: 'daily at noon' }, /pattern is "daily at noon"/],
  [{ pattern: undefined }, /pattern is undefined/],
  [{ timezone: 'Mars/Olympus' }, /timezone/],
  [{ since: '2024-01-01 00:00' }, /since is .*with its zone/],
  [{ tz: 'UTC' }, /tz/],
  [{ id: 'a b' }, /give ASCII letters/],
  [{ id: NEIGHBOUR.id }, /listed twice/],
])('the entry %j is reported once, and the others run', async (changes, message) => {
  const list = [{ id: 't1', pattern: EVERY_20_S, ...changes }, NEIGHBOUR, OTHER_NEIGHBOUR];
  const { until, secondsOf, first } = await start(['a'], list);
  first.pool.setSchedules('digest', list);
  await until(21);
  expect(secondsOf(OTHER_NEIGHBOUR.id)).toEqual([20]);
  expect(first.errors).toMatchObject([
    { code: 'INVALID_OPTION', schedule: `digest.${list[0].id}`, message: expect.stringMatching(message) },
  ]);
  expect(first.pool.status().schedules).toMatchObject([{ counts: { failing: 1 } }, { problem: expect.any(String) }]);
  first.pool.setSchedules('digest', tenants(1));
  await until(41);
  expect(secondsOf('t1')).toEqual([40]);
});

test('a hung job keeps only its own schedule waiting, so that no attempt with the same token overlaps with it', async () => {
  const job = (run, { clock }) => run.id === 't1' && secondOf(run) === 20 && timePassed(clock, 45_000);
  const { until, secondsOf, first } = await start(['a'], [...tenants(1), NEIGHBOUR], {
    job,
    timeoutMs: 1_000,
    concurrency: 1,
  });
  await until(62);
  expect([secondsOf('t1'), secondsOf(NEIGHBOUR.id)]).toEqual([[20], [20, 40, 60]]);
  expect(first.told.filter((line) => line.startsWith('deposed'))).toEqual([]);
  expect(first.pool.status().schedules[1]).toMatchObject({
    name: 'digest.t1',
    problem: expect.stringMatching(/given up/),
  });
  await until(70);
  expect(secondsOf('t1')).toEqual([20, 40, 60]);
});

test('a hung job does not keep its shard from running on the same member again', async () => {
  const job = (run, { clock }) => run.id === 't1' && timePassed(clock, 45_000);
  const { sim, until, secondsOf, first } = await start(['a'], [...tenants(1), NEIGHBOUR], { job });
  await until(21);
  await sim.run(first.pool.stepDown(electionsOf('digest.t1')[1]));
  await until(45);
  expect([secondsOf('t1'), secondsOf(NEIGHBOUR.id)]).toEqual([[20], [20, 40]]);
});

test('an idle group follows a step of the date', async () => {
  const { until, secondsOf, first } = await start(['a'], [{ id: 't1', pattern: '0 30 * * * *' }]);
  first.clock.stepWall(1_800_000);
  await until(25);
  expect(secondsOf('t1')).toEqual([1_800]);
});

test('any member operates a schedule of a group, and the status summarizes the group and names what fails', async () => {
  const job = (run) => run.id === 't7' && !run.isManual && Promise.reject(new Error('no such mailbox'));
  const { sim, until, secondsOf } = await start(['a', 'b'], tenants(40), { job });
  const { pool } = await sim.join('admin');
  await sim.run(pool.schedules.pause('digest.t9'));
  await until(26);
  const { signal } = new AbortController();
  const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
  const client = await sim.run(VoterClient.open(driver, 'orders', signal));
  const overview = await sim.run(client.overview('orders', { timeoutMs: 9_000, signal }));
  expect(overview.schedules).toMatchObject([
    { name: 'digest', counts: { schedules: 40, failing: 1, paused: 1, waiting: 0 } },
    { name: 'digest.t7', error: 'no such mailbox' },
    { name: 'digest.t9', pausedMs: expect.any(Number) },
  ]);
  expect(poolVerdict(overview).findings.map(({ subject }) => subject)).toEqual(['digest', 'digest.t7']);
  expect(await sim.run(pool.schedules.runs('digest.t7'))).toMatchObject([{ state: 'failed' }]);
  expect(await sim.run(pool.trigger('digest.t7'))).toEqual(new Date(EPOCH_MS + 20_000));
  await until(27);
  expect([secondsOf('t7'), secondsOf('t9')]).toEqual([[20, 20], []]);
  await expect(sim.run(pool.trigger('digest.t17x'))).rejects.toThrow(/did you mean digest\.t17\?/);
});

test('a heartbeat examines only part of a large group, and the voters still learn of every shard', async () => {
  const list = tenants(1_500).map(({ id }) => ({ id, pattern: id === 't7' ? EVERY_20_S : '0 3 * * *' }));
  const { sim, until } = await start(['a'], list, { job: () => Promise.reject(new Error('no such mailbox')) });
  {
    using state = vi.spyOn(Scheduler.prototype, 'state');
    await until(16);
    // Four heartbeats in a second have a page of statuses.
    expect(state.mock.calls.length).toBeLessThan(4 * 350);
  }
  await until(26);
  const { signal } = new AbortController();
  const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
  const client = await sim.run(VoterClient.open(driver, 'orders', signal));
  const { schedules } = await sim.run(client.overview('orders', { timeoutMs: 9_000, signal }));
  expect(schedules).toMatchObject([{ counts: { schedules: 1_500, failing: 1 } }, { name: 'digest.t7' }]);
});

test('invalid calls are refused, and a refused list keeps the old one', async () => {
  const {
    store,
    until,
    secondsOf,
    first: { pool },
  } = await start(['a'], tenants(1));
  const job = () => undefined;
  for (const [call, message] of [
    [() => pool.schedule({ name: 'a.b', schedules: [] }, job, { store }), /group's name/],
    [() => pool.schedule({ name: 'x', schedules: new Set() }, job, { store }), /give an array/],
    [() => pool.schedule({ name: 'x', schedules: [] }, job, { store, concurrency: 0 }), /concurrency/],
    [() => pool.schedule({ name: 'x', schedules: [] }, job, { store, timezone: 'PST' }), /timezone/],
    [() => pool.schedule({ name: 'digest', schedules: [] }, job, { store }), /already in use/],
    [() => pool.schedule('digest.t2', '@daily', job, { store }), /already in use/],
    [async () => pool.setSchedules('digets', []), /call schedule\(/],
    [async () => pool.setSchedules('digest', Promise.resolve([])), /give an array/],
  ] as const) {
    await expect(call()).rejects.toMatchObject({ code: 'INVALID_OPTION', message: expect.stringMatching(message) });
  }
  await until(21);
  expect(secondsOf('t1')).toEqual([20]);
});

test("the group's name, or a tenant that is not listed, is not taken for a misspelling of another tenant", async () => {
  const { sim, first } = await start(['a'], tenants(3));
  await expect(sim.run(first.pool.schedules.pause('digest'))).rejects.toThrow(/digest is a group/);
  await expect(sim.run(first.pool.trigger('digest.t4'))).rejects.toThrow(/no schedule digest.t4: there are/);
});

test('list() shows an invalid entry, and one that its owner does not have yet, on any member', async () => {
  const { sim, join, until } = await start(['a'], tenants(2));
  const { pool } = await join('b', [{ id: 't1', pattern: 'never' }, ...tenants(9).slice(1)]);
  await sim.run(pool.drain());
  await until(25);
  const listed = await sim.run(pool.schedules.list());
  expect(listed.map(({ problem }) => problem?.match(/"never"|no schedule/)?.[0]).slice(0, 3)).toEqual([
    '"never"',
    undefined,
    'no schedule',
  ]);
});

test('list() does not wait for each schedule of a shard that nobody leads', async () => {
  const { sim, first } = await start(
    ['a'],
    tenants(640).map(({ id }) => ({ id, pattern: '0 3 * * *' })),
  );
  await sim.run(first.pool.drain());
  const startMs = sim.clock.nowMs();
  const listed = await sim.clock.settled(first.pool.schedules.list(), 600_000);
  expect(listed.filter(({ problem }) => problem?.includes('nobody leads'))).toHaveLength(640);
  expect(sim.clock.nowMs() - startMs).toBeLessThan(45_000);
});

test('no name is suggested among thousands, since that would block the event loop', () => {
  const names = tenants(10_000).map(({ id }) => `digest.tenant-${id}`);
  expect(unknownSchedule('digest.tenant-t1x', names).message).not.toMatch(/did you mean/);
});

test('a listener may correct an invalid entry as soon as it is reported', async () => {
  const { until, secondsOf, first } = await start(['a'], []);
  first.pool.once('asyncError', () => first.pool.setSchedules('digest', tenants(1)));
  first.pool.setSchedules('digest', [{ id: 't1', pattern: 'never' }]);
  await until(21);
  expect(secondsOf('t1')).toEqual([20]);
});
