// The listing "A preferred leader" on three real nodes, in simulated time. The preferred node is `a`.
import { describe, expect, test } from 'vitest';
import { World } from '../../../src/testing/index.ts';
import { every, MemoryStore } from '../../schedule/stage.ts';
import { readPage } from '../pages.ts';
import { listingOf } from './listing.ts';

const page = await readPage('docs/guide/recipes.md');
const MARK = 'runs: preferred leader';
const MINUTE_MS = 60_000;
/** Few heartbeats, for the stories that do not depend on the default timings. */
const SLOW = { heartbeatIntervalMs: 1_000, electionTimeoutMinMs: 4_000, electionTimeoutMaxMs: 6_000 };

const listing = listingOf(page, MARK);
const without = (line: string) => listingOf({ ...page, text: page.text.replace(line, '') }, MARK);

/** `setInterval` and `clearInterval` on the clock of a simulated process. `active` has those that are not cleared. */
function intervalsOn(clock, active: Set<object>) {
  return {
    setInterval(callback: () => void, ms: number) {
      const tick = () => {
        interval.timer = clock.setTimer(ms, tick);
        callback();
      };
      const interval = { timer: clock.setTimer(ms, tick) };
      active.add(interval);
      return interval;
    },
    clearInterval(interval) {
      interval.timer.cancel();
      active.delete(interval);
    },
  };
}

/** Starts a cluster in which another node leads, since `a` is cut off. `work` gets the id and clock of its process. */
async function start({
  load = listing,
  timings = {},
  priorities = { a: 2 },
  work = (_process, _leadership) => undefined,
} = {}) {
  const elected: { id: string; atMs: number }[] = [];
  const warnings: string[] = [];
  const intervals = new Set<object>();
  const world = await World.start({
    voters: ['a', 'b', 'c'],
    priorities,
    timings,
    service: ({ id, clock }) => ({
      run(node) {
        const console = { warn: ({ code }) => warnings.push(code) };
        load({ ...intervalsOn(clock, intervals), console })(node, 'a');
        node.on('elected', () => elected.push({ id, atMs: world.nowMs }));
        return node.lead((leadership) => work({ id, clock }, leadership), { retry: true });
      },
    }),
  });
  const cutOff = async () => {
    world.strike({ kind: 'isolate', whom: 'a', ways: 'both', forMs: Number.POSITIVE_INFINITY });
    await world.until(() => world.leader !== undefined && world.leader.id !== 'a');
    await world.run(5_000);
  };
  /** Ends all faults, and returns the seconds until `a` leads. */
  const secondsToReturn = async () => {
    const fromMs = world.nowMs;
    world.heal();
    await world.until(() => world.leader?.id === 'a', 10 * MINUTE_MS);
    return Math.floor((world.nowMs - fromMs) / 1_000);
  };
  await cutOff();
  elected.length = 0;
  return { world, elected, warnings, intervals, cutOff, secondsToReturn };
}

const sleep = (clock, ms: number) => new Promise((resolve) => clock.setTimer(ms, resolve));

test('leadership returns 30 s after an outage, in one election, and stays', async () => {
  const { world, elected, warnings, secondsToReturn } = await start();
  expect(await secondsToReturn()).toBe(30);
  await world.run(35_000);
  expect([elected.map(({ id }) => id), warnings]).toEqual([['a'], []]);
});

test('mutant: priority alone does not bring it back', async () => {
  const { world, elected } = await start({ load: () => () => undefined, timings: SLOW });
  world.heal();
  await world.run(40_000);
  expect([world.leader.status().heir, elected]).toEqual(['a', []]);
});

test.each([
  { kind: 'isolate', ways: 'both', forMs: 1_000 },
  { kind: 'crash', how: 'kill', forMs: 1_000 },
  { kind: 'pause', forMs: 600 },
])('there is no election while the preferred node flaps: $kind every 20 s', async (fault) => {
  const { world, elected, secondsToReturn } = await start();
  world.heal();
  for (let round = 0; round < 2; round++) {
    await world.run(20_000);
    expect(world.leader.status().heir).toBe('a');
    world.strike({ ...fault, whom: 'a' });
  }
  expect(elected).toEqual([]);
  await world.run(fault.forMs);
  expect(await secondsToReturn()).toBe(30);
});

test('there is no election while the preferred node falls behind on heartbeats', async () => {
  const { world, elected } = await start();
  world.heal();
  for (const to of ['b', 'c']) world.network.setLinkConditions({ from: 'a', to }, { delayMs: 250 });
  await world.run(40_000);
  expect([world.node('a').leader, elected]).toEqual([world.leader.id, []]);
});

test.each([
  { delayMs: 80, leads: true },
  { delayMs: 150, leads: false },
])(
  'with heartbeats every 100 ms and a round trip of $delayMs ms, it takes over: $leads',
  async ({ delayMs, leads }) => {
    const { world, elected } = await start();
    world.heal();
    for (const to of ['b', 'c']) world.network.setLinkConditions({ from: 'a', to }, { delayMs });
    await world.run(35_000);
    expect(elected.map(({ id }) => id === 'a')).toEqual([leads]);
  },
);

test('a step-down of the preferred node is undone', async () => {
  const { world, secondsToReturn } = await start({ timings: SLOW });
  await secondsToReturn();
  await world.run(2_000);
  await world.settled(world.node('a').stepDown());
  expect(await secondsToReturn()).toBeGreaterThanOrEqual(30);
});

test('the transfer waits for a scheduled run, which it would otherwise cancel', async () => {
  const { world } = await start({ timings: SLOW });
  const { leader } = world;
  let signal: AbortSignal;
  let finish: () => void;
  const job = (run) => {
    signal = run.signal;
    return new Promise((resolve) => {
      finish = resolve;
    });
  };
  void leader.schedule('report', every(120), job, { store: new MemoryStore() });
  await world.until(() => signal !== undefined, 3 * MINUTE_MS);
  world.heal();
  await world.run(MINUTE_MS);
  expect([world.leader.id, signal.aborted]).toEqual([leader.id, false]);
  finish();
  await world.run(1_000);
  expect(world.leader.id).toBe('a');
});

describe('when no other follower could lead', () => {
  async function afterOneMinute(a: number) {
    const { world, elected, warnings } = await start({ timings: SLOW, priorities: { a, b: 2, c: 0 } });
    world.heal();
    await world.run(MINUTE_MS);
    return { leader: world.node('a').leader, elections: elected.length, warnings };
  }

  test('the preferred node is left alone as a witness', async () => {
    expect(await afterOneMinute(0)).toEqual({ leader: 'b', elections: 0, warnings: [] });
  });

  test('a lower priority does not keep leadership away from it', async () => {
    expect(await afterOneMinute(1)).toEqual({ leader: 'a', elections: 1, warnings: [] });
  });
});

describe('work that fails on the preferred node', () => {
  async function attemptsInTenMinutes(load) {
    const work = async ({ id, clock }) => {
      if (id !== 'a') return;
      await sleep(clock, 2_000);
      throw new Error('the volume is not mounted');
    };
    const { world, elected } = await start({ load, timings: SLOW, work });
    world.heal();
    await world.run(10 * MINUTE_MS);
    const attempts = elected.filter(({ id }) => id === 'a').map(({ atMs }) => atMs);
    expect(elected).toHaveLength(2 * attempts.length);
    return attempts;
  }

  test('is tried ever more rarely, for two elections each time', async () => {
    const attempts = await attemptsInTenMinutes(listing);
    const gaps = attempts.slice(1).map((atMs, index) => atMs - attempts[index]);
    expect(gaps.map((ms) => Math.floor(ms / 30_000) * 30)).toEqual([30, 60, 120, 240]);
  });

  test('mutant: with a fixed wait, it keeps interrupting the healthy leader', async () => {
    expect(
      (await attemptsInTenMinutes(without('waitMs = Math.min(2 * waitMs, hourMs);'))).length,
    ).toBeGreaterThanOrEqual(10);
  });
});

// The node is a stub, since an hour of heartbeats takes seconds to simulate.
test.each([
  { times: 1, minutes: 59, waitMs: 60_000 },
  { times: 1, minutes: 60, waitMs: 30_000 },
  { times: 9, minutes: 1, waitMs: 60 * MINUTE_MS },
])('after it has led $times times for $minutes minutes, the wait is $waitMs ms', ({ times, minutes, waitMs }) => {
  const node = {
    leader: 'b',
    isLeader: () => node.leader === 'b',
    status: () => ({ heir: 'a' }),
    transfer: async ({ to }) => Object.assign(node, { leader: to }),
  };
  let tick: () => void;
  let [nowMs, intervalMs] = [0, 0];
  listing({ setInterval: (...given) => ([tick, intervalMs] = given) })(node, 'a');
  const runWhile = (condition: () => boolean) => {
    for (nowMs = 0; condition(); nowMs += intervalMs) tick();
  };
  for (let time = 0; time < times; time++) {
    runWhile(node.isLeader);
    runWhile(() => nowMs < minutes * MINUTE_MS);
    node.leader = 'b';
  }
  runWhile(node.isLeader);
  expect(nowMs).toBe(waitMs);
});

test('a rejected transfer is logged, the work resumes, and a later attempt succeeds', async () => {
  const working = new Set<string>();
  let isDraining = false;
  const work = async ({ id, clock }, { signal }) => {
    working.add(id);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    isDraining = id !== 'a';
    await sleep(clock, 2_000);
    working.delete(id);
  };
  const { world, elected, warnings, cutOff, secondsToReturn } = await start({ work });
  world.heal();
  await world.until(() => isDraining);
  await cutOff();
  expect([warnings, elected, [...working]]).toEqual([['NO_HEIR'], [], [world.leader.id]]);
  expect(await secondsToReturn()).toBe(62);
});

test('the timer ends with the node, so that the process can exit', async () => {
  const { world, intervals, warnings } = await start();
  world.heal();
  await world.run(29_000);
  expect(intervals.size).toBe(3);
  await world.settled(Promise.all(['a', 'b', 'c'].map((id) => world.node(id).close())));
  await world.run(100);
  expect([intervals.size, warnings]).toEqual([0, []]);
});
