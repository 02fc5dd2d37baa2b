// schedule() on pools with voters, nodes and replicas, in simulated time.
import { describe, expect, test } from 'vitest';
import { MemoryLog, Node, type ScheduledJob, type ScheduleOptions } from '../../src/index.ts';
import { mapScheduleStore } from '../../src/replica/index.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { MAX_SCHEDULES } from '../../src/schedule/schedules.ts';
import { MockRpcDriver } from '../../src/testing/index.ts';
import { SimulatedMaps } from '../map/simulated-maps.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { every, MemoryStore, range, secondOf } from './stage.ts';

function expectConsecutive(seconds: readonly number[]): void {
  expect(seconds).toEqual(range(seconds[0] ?? 0, (seconds[0] ?? 0) + seconds.length - 1));
}

test('a pool on voters runs each second once, through a handover and a paused leader', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const [store, seconds] = [new MemoryStore(), [] as number[]];
  for (const name of ['a', 'b', 'c']) {
    void (await sim.join(name)).pool.schedule('report', every(1), (run) => seconds.push(secondOf(run)), { store });
  }
  const leader = () => sim.members.find(({ pool }) => pool.isLeader('report'));
  const untilRuns = (count: number) => sim.clock.advanceUntil(() => seconds.length >= count, 20_000);
  await untilRuns(2);
  expect(leader()?.pool.status().schedules).toMatchObject([{ name: 'report', last: { state: 'finished' } }]);
  void leader()?.pool.close();
  await untilRuns(4);
  leader()?.clock.pause();
  await untilRuns(9);
  expectConsecutive(seconds);
});

test('a pool counts the success of a job that takes no signal, although it has blocked beyond the lease', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const [store, { pool, clock }] = [new MemoryStore(), await sim.join('a')];
  const job = async () => {
    const returned = timePassed(clock, 1);
    clock.pause();
    sim.clock.setTimer(3_000, () => clock.resume());
    await returned;
    // Like any I/O, this lets the member notice that it has lost the lease.
    await timePassed(clock, 50);
  };
  void pool.schedule('report', every(60), job, { store, maxAttempts: 2 });
  await sim.clock.advance(100_000);
  expect(store.record?.last).toMatchObject({ attempt: 1, state: 'finished' });
});

test.each(['close', 'transfer'] as const)(
  'a replica records in its own map the run that ends during its %s, so that it is not repeated',
  async (how) => {
    const world = new SimulatedMaps();
    const maps = await world.start();
    const seconds: number[] = [];
    const job: ScheduledJob = (run) => {
      seconds.push(secondOf(run));
      return timePassed(world.clock, 500);
    };
    const calls = maps.map((map) => map.replica.schedule('report', every(1), job, { store: mapScheduleStore(map) }));
    await world.clock.advanceUntil(() => seconds.length === 2, 20_000);
    const leader = maps.find(({ replica }) => replica.election.isLeader());
    expect(leader?.replica.election.status().schedules).toMatchObject([{ last: { state: 'running' } }]);
    void (how === 'close' ? leader?.close() : leader?.replica.election.transfer());
    await world.clock.advanceUntil(() => seconds.length === 4, 20_000);
    expectConsecutive(seconds);
    await world.settled(Promise.all([...maps.map((map) => map.close()), ...calls]));
    await expect(leader?.get('schedules/report')).rejects.toMatchObject({ code: 'NODE_CLOSED' });
  },
);

test('the store on a map replaces only what is expected', async () => {
  const world = new SimulatedMaps();
  const maps = await world.start();
  const [one, other] = maps.map(mapScheduleStore);
  const both = [one?.replace('a', undefined, 'x', {}), other?.replace('a', undefined, 'y', {})];
  const results = await world.settled(Promise.all(both));
  expect(results.toSorted()).toEqual([false, true]);
  expect(await world.settled(Promise.resolve(other?.read('a', {})))).toBe(results[0] ? 'x' : 'y');
  await world.settled(Promise.all(maps.map((map) => map.close())));
});

describe('on a node', () => {
  const job = () => undefined;
  const store = new MemoryStore();
  async function start() {
    const { clock, network } = new SimulatedMaps();
    const rpc = new MockRpcDriver(network, { clock });
    const node = await Node.start({ cluster: { name: 'c', voters: ['a'] }, id: 'a', log: new MemoryLog(), rpc, clock });
    const close = async () => {
      void node.close();
      await clock.advanceUntil(() => node.state === 'CLOSED', 10_000);
    };
    return { node, clock, close };
  }

  test.each<[string, string, unknown, ScheduleOptions | object, RegExp]>([
    ['a b', '* * * * *', job, { store }, /name is "a b"/],
    ['a', '61 * * * *', job, { store }, /pattern is "61 \* \* \* \*": give a cron pattern/],
    ['a', '0 10 * * ? *', job, { store }, /EventBridge, write '0 10 \* \* \*'/],
    ['a', '* * * * *', job, { store, timezone: 'BST' }, /timezone is "BST".*Europe\/London/],
    ['a', '0 0 30 2 *', job, { store }, /matches no date/],
    ['a', '2030-01-01T00:00:00', job, { store }, /single date/],
    ['a', '* * * * *', 'job', { store }, /job is "job"/],
    ['a', '* * * * *', job, {}, /needs the option store/],
    ['a', '* * * * *', job, { store: new Map() }, /store is .*read\(\) and replace\(\)/],
    ['a', '* * * * *', job, { store, timezone: 'Mars/Olympus' }, /timezone is "Mars\/Olympus"/],
    ['a', '* * * * *', job, { store, timeZone: 'UTC' }, /did you mean timezone/],
    ['a', '* * * * *', job, { store, attempts: 3 }, /did you mean retries/],
    ['a', '* * * * *', job, { store, max_attempts: 3 }, /did you mean retries/],
    ['a', '* * * * *', job, { store, retry: true }, /did you mean retries/],
    ['a', '* * * * *', job, { store, retryDelay: 5 }, /did you mean retryDelayMs/],
    ['a', '* * * * *', job, { store, catchup: false }, /did you mean missed/],
    ['a', '* * * * *', job, { store, missed: 'run' }, /give 'all' or 'latest' or 'skip'/],
    ['a', '* * * * *', job, { store, missed: 'skip', catchUpMs: 5_000 }, /catchUpMs has no meaning/],
  ])('invalid call %#: %s, %s', async (name, pattern, given, options, message) => {
    const { node, close } = await start();
    await expect(node.schedule(name, pattern, given as ScheduledJob, options)).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringMatching(message),
    });
    expect(node.status()).toMatchObject({ work: 'none' });
    expect(store.history).toEqual([]);
    await close();
  });

  test('a name in use and one schedule too many are rejected; an aborted schedule frees its name', async () => {
    const { node, clock, close } = await start();
    const abort = new AbortController();
    const schedule = (name: string, signal?: AbortSignal) => node.schedule(name, every(60), job, { store, signal });
    const first = schedule('s0', abort.signal);
    await expect(schedule('s0')).rejects.toThrow(/already in use/);
    const others = range(1, MAX_SCHEDULES - 1).map((number) => schedule(`s${number}`));
    await expect(schedule('last')).rejects.toThrow(/one too many/);
    abort.abort(new Error('enough'));
    await expect(first).rejects.toThrow('enough');
    others.push(schedule('s0'));
    await close();
    await Promise.all(others);
    expect(clock.pendingTimers).toBe(0);
    await expect(schedule('s0')).rejects.toMatchObject({ code: 'NODE_CLOSED' });
  });

  test('a close right after the call resolves it', async () => {
    const { node, close } = await start();
    const call = node.schedule('a', '* * * * *', job, { store });
    await close();
    await expect(call).resolves.toBeUndefined();
  });
});
