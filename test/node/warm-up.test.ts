/** The warm-up of a node: it runs to its end, stops when it should, and leaves nothing behind but compiled code. */
import { channel, subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type Profiler, Session } from 'node:inspector/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Message, MessageKind } from '../../src/base/messages.js';
import { Node } from '../../src/node/node.js';
import { WarmUp } from '../../src/node/warm-up.js';
import { type Clock, systemClock, type Timer } from '../../src/runtime/clock.js';
import { LastWarmUp, WarmUpSchedule } from '../../src/runtime/warm-up.js';
import { MemoryLog } from '../../src/storage/vote-file/term-log.js';
import { MemoryNetwork } from '../../src/testing/network/memory-network.js';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.js';
import { processClock } from '../../src/thread/between/shared-status.js';

/** The limit is generous, since the machine may be busy. */
const LIMIT = { timeout: 30_000 };

/**
 * A clock that stands still. On a busy machine turns of the event loop take long, and a warm-up would be broken off; by
 * this clock they take no time. No deadline comes either, so the node elects nobody.
 */
const STILL: Clock = { ...systemClock, nowMs: () => 0, watchDelay: () => ({ cancel: () => undefined }) };

describe('a warm-up', () => {
  test('runs to its end, with messages of every kind, a crash and a handover', async () => {
    const handed: Message[] = [];
    expect(await new WarmUp(1, (message) => void handed.push(message)).run(noPause)).toBe(true);
    expect([...new Set(handed.map(({ kind }) => kind))].sort()).toEqual([
      'heartbeat',
      'heartbeatResponse',
      'preVoteRequest',
      'presence',
      'timeoutNow',
      'voteRequest',
      'voteResponse',
    ] satisfies MessageKind[]);
    const leaders = handed.flatMap((message) => (message.kind === 'heartbeat' ? [message.leader] : []));
    expect(new Set(leaders).size).toBe(3);
    const standing = handed.filter((message) => message.kind === 'voteResponse' && message.standsBy);
    expect(new Set(standing.map(({ term }) => term)).size).toBe(2);
  });

  test.each<[kind: MessageKind, isWhole: boolean]>([
    ['heartbeat', false],
    ['heartbeatResponse', false],
    ['voteResponse', false],
    // A node that is not asked to take over campaigns by itself later.
    ['timeoutNow', true],
  ])('ends even if a driver spoils every %s that it receives', async (kind, isWhole) => {
    const spoil = (message: Message): void => {
      if (message.kind === kind) Object.assign(message, { term: 0 });
    };
    expect(await new WarmUp(1, spoil).run(noPause)).toBe(isWhole);
  });

  test('publishes nothing, and leaves no timer', async () => {
    const heard: unknown[] = [];
    const names = ['state-change', 'leader-change', 'election', 'vote', 'lease', 'heartbeat', 'persist', 'error'];
    const note = (event: unknown): void => void heard.push(event);
    for (const name of names) subscribe(`graft-election:${name}`, note);
    onTestFinished(() => {
      for (const name of names) unsubscribe(`graft-election:${name}`, note);
    });
    expect(names.every((name) => channel(`graft-election:${name}`).hasSubscribers)).toBe(true);
    const before = process.getActiveResourcesInfo();
    await new WarmUp(1, () => undefined).run(noPause);
    expect(process.getActiveResourcesInfo()).toEqual(before);
    expect(heard).toEqual([]);
  });
});

const noPause = async (): Promise<boolean> => true;

async function stepsOfOne(): Promise<number> {
  // There is one pause before the first step.
  let steps = 1;
  await new WarmUp(1, () => undefined).run(async () => {
    steps += 1;
    return true;
  });
  return steps;
}

/**
 * A clock that is read before and after every step. Each reading advances it by the time that a step of the present
 * warm-up should take.
 */
class Stopwatch implements Clock {
  /** The number of turns of the event loop. */
  turns = 0;
  /** The time that each of those turns takes. */
  turnMs = 0;
  /** After this many turns, each takes longer than a warm-up waits for. */
  busyAfterTurns = Number.POSITIVE_INFINITY;
  #looks = 0;
  #nowMs = 0;
  readonly #looksOfOne: number;
  readonly #stepMs: (warmUp: number) => number;

  private constructor(looksOfOne: number, stepMs: (warmUp: number) => number) {
    this.#looksOfOne = looksOfOne;
    this.#stepMs = stepMs;
  }

  /** @param slow the warm-ups that find nothing compiled, counted from 0. */
  static async of(...slow: readonly number[]): Promise<Stopwatch> {
    return new Stopwatch(2 * (await stepsOfOne()) + 2, (warmUp) => (slow.includes(warmUp) ? 1 : 0.2));
  }

  /** A clock by which steps are so fast that the code must have been compiled. */
  static async quick(): Promise<Stopwatch> {
    return new Stopwatch(2 * (await stepsOfOne()) + 2, () => 0.01);
  }

  nowMs(): number {
    this.#nowMs += this.#stepMs(Math.floor(this.#looks / this.#looksOfOne));
    this.#looks += 1;
    return this.#nowMs;
  }

  wallMs(): number {
    return 0;
  }

  setTimer(): never {
    throw new Error('the node has a timer');
  }

  afterPendingInput(callback: () => void): Timer {
    this.turns += 1;
    this.#nowMs += this.turns > this.busyAfterTurns ? 51 : this.turnMs;
    return systemClock.afterPendingInput(callback);
  }
}

interface Alarm {
  readonly delayMs: number;
  readonly ring: () => void;
}

describe('a node warms up again', () => {
  /** Makes a schedule whose alarms the test can await and ring. */
  function warmUps(
    clock: Clock,
    drawn = 0,
    last = new LastWarmUp(),
  ): { made: WarmUpSchedule; alarm: () => Promise<Alarm> } {
    const set: Alarm[] = [];
    const awaited: ((alarm: Alarm) => void)[] = [];
    const made = new WarmUpSchedule({
      clock,
      rng: { next: () => drawn },
      last,
      timers: {
        setTimer: (delayMs, ring) => {
          const [next] = awaited.splice(0, 1);
          if (next === undefined) set.push({ delayMs, ring });
          else next({ delayMs, ring });
          return { cancel: () => undefined };
        },
      },
      run: (pause) => new WarmUp(1, () => undefined).run(pause),
    });
    const alarm = (): Promise<Alarm> => {
      const [first] = set.splice(0, 1);
      return first === undefined ? new Promise((resolve) => awaited.push(resolve)) : Promise.resolve(first);
    };
    return { made, alarm };
  }

  async function waitsOf(clock: Clock, { count, drawn }: { count: number; drawn?: number }): Promise<number[]> {
    const { made, alarm } = warmUps(clock, drawn);
    await made.warmUp();
    made.repeat();
    const waits: number[] = [];
    while (waits.length < count) {
      const { delayMs, ring } = await alarm();
      waits.push(delayMs / 1000);
      ring();
    }
    return waits;
  }

  test('after half a minute, and ever more rarely while its code stays compiled, down to once an hour', async () => {
    const waits = await waitsOf(await Stopwatch.of(0), { count: 10 });
    expect(waits).toEqual([30, 60, 120, 240, 480, 960, 1920, 3600, 3600, 3600]);
  });

  test('after half a minute again when its code had to be compiled anew', async () => {
    const waits = await waitsOf(await Stopwatch.of(0, 14), { count: 6 });
    expect(waits).toEqual([30, 60, 120, 30, 60, 120]);
  });

  test('once an hour from the beginning if its code was compiled when it started', async () => {
    expect(await waitsOf(await Stopwatch.of(), { count: 3 })).toEqual([3600, 3600, 3600]);
  });

  test('and runs only once if that was quick, since its code must have been compiled', async () => {
    const clock = await Stopwatch.quick();
    expect(await waitsOf(clock, { count: 1 })).toEqual([3600]);
    await expect.poll(() => clock.turns, LIMIT).toBe(2 * (await stepsOfOne()));
  });

  test('soon after it was broken off because the event loop has more urgent work', async () => {
    const clock = await Stopwatch.of();
    clock.busyAfterTurns = 0;
    expect(await waitsOf(clock, { count: 2 })).toEqual([30, 30]);
    await expect.poll(() => clock.turns, LIMIT).toBe(3);
  });

  test('soon after it was broken off because the pauses between its steps took too long', async () => {
    const clock = await Stopwatch.of(0);
    clock.turnMs = 45;
    expect(await waitsOf(clock, { count: 1 })).toEqual([30]);
    // Eleven turns of 45 ms take nearly half a second. The first turn of the next warm-up may have begun.
    expect(clock.turns).toBeLessThanOrEqual(12);
  });

  test.each<[what: string, plays: number, slow: readonly number[], brokenOffAfter?: number]>([
    ['ten times in a row if nothing was compiled, since V8 compiles frequent code once more', 10, [0]],
    ['twice in a row if its code was compiled', 2, []],
    ['no more than once if the second warm-up is broken off', 1, [0], 1],
    ['no more than four times if the fifth warm-up is broken off', 4, [0], 4],
  ])('%s', async (_what, plays, slow, brokenOffAfter = Number.POSITIVE_INFINITY) => {
    const clock = await Stopwatch.of(...slow);
    const steps = await stepsOfOne();
    clock.busyAfterTurns = brokenOffAfter * steps;
    await warmUps(clock).made.warmUp();
    expect(clock.turns).toBe(plays * steps + (brokenOffAfter === plays ? 1 : 0));
  });

  test('for half a second at most, however many warm-ups that are', async () => {
    const clock = await Stopwatch.of(0);
    clock.turnMs = 2;
    const { made } = warmUps(clock);
    const beganMs = clock.nowMs();
    await made.warmUp();
    expect(clock.turns).toBeGreaterThan(2 * (await stepsOfOne()));
    expect(clock.turns).toBeLessThan(10 * (await stepsOfOne()));
    expect(clock.nowMs() - beganMs).toBeLessThan(520);
  });

  test('not if another node of the process has done it meanwhile', async () => {
    const clock = await Stopwatch.of(0);
    const last = new LastWarmUp();
    const [one, other] = [warmUps(clock, 0, last), warmUps(clock, 0, last)];
    await one.made.warmUp();
    one.made.repeat();
    await other.made.warmUp();
    const { turns } = clock;
    (await one.alarm()).ring();
    // It waits as long as before, and has played nothing.
    expect([(await one.alarm()).delayMs, clock.turns]).toEqual([30_000, turns]);
  });

  test('somewhat earlier, at random, so that nodes which were started together do not all do it at once', async () => {
    expect(await waitsOf(await Stopwatch.of(0), { count: 3, drawn: 0.5 })).toEqual([22.5, 45, 90]);
  });

  test('in steps, with a turn of the event loop between them', async () => {
    const clock = await Stopwatch.of();
    await warmUps(clock).made.warmUp();
    expect(clock.turns).toBe(2 * (await stepsOfOne()));
  });

  test.each([1, 2, 5])(
    'but not after it has stopped, even in the middle of a warm-up: after %i turns',
    async (turns) => {
      const clock = await Stopwatch.of(0);
      const { made, alarm } = warmUps(clock);
      made.repeat();
      (await alarm()).ring();
      while (clock.turns < turns) await new Promise((resolve) => setImmediate(resolve));
      made.stop();
      for (let later = 0; later < 5; later++) await new Promise((resolve) => setImmediate(resolve));
      expect(clock.turns).toBe(turns);
    },
  );
});

/** Counts the calls of each function of the core while `act` runs. */
async function callsOfCore(act: () => Promise<void>): Promise<ReadonlyMap<string, number>> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
    await act();
    const { result } = await session.post('Profiler.takePreciseCoverage');
    await session.post('Profiler.stopPreciseCoverage');
    return callsIn(result.filter(({ url }) => /\/src\/core\/election\/.*\.[jt]s/.test(url)));
  } finally {
    session.disconnect();
  }
}

function callsIn(scripts: readonly Profiler.ScriptCoverage[]): ReadonlyMap<string, number> {
  const calls = new Map<string, number>();
  for (const { functionName, ranges } of scripts.flatMap((script) => script.functions)) {
    calls.set(functionName, (calls.get(functionName) ?? 0) + (ranges[0]?.count ?? 0));
  }
  return calls;
}

const { nowMs, wallMs, setTimer, afterPendingInput } = STILL;
const neverLate: Clock = { nowMs, wallMs, setTimer, afterPendingInput };

describe('a node that has started and elected nobody', () => {
  const ELECTION = [
    'campaign',
    'onGrant',
    'grantLeaseWithVote',
    'acceptLeader',
    'transferLeadership',
    'loseLeadership',
  ];

  async function start(options: { readonly clock?: Clock; readonly observer?: boolean; readonly interop?: boolean }) {
    const node = await Node.start({
      cluster: { name: 'warmed-up', size: 3 },
      id: 'a',
      rpc: new MockRpcDriver(new MemoryNetwork()),
      log: new MemoryLog(),
      clock: STILL,
      ...options,
    });
    await node.close();
  }

  test.each([
    ['', {}],
    [' in a thread of its own', { clock: { ...processClock, nowMs: () => 0 } }],
  ])('has run the code of an election%s', async (_where, options) => {
    const calls = await callsOfCore(() => start(options));
    for (const name of ELECTION) expect([name, (calls.get(name) ?? 0) > 0]).toEqual([name, true]);
  });

  test.each([
    ['without a warm-up, on a clock that is never late', { clock: neverLate }],
    ['as an observer', { observer: true }],
    ['in interop mode', { interop: true }],
  ])('control: %s, it has run none of it', async (_how, options) => {
    const calls = await callsOfCore(() => start(options));
    for (const name of ELECTION) expect([name, calls.get(name) ?? 0]).toEqual([name, 0]);
  });
});

describe('the driver in a warm-up', () => {
  test('a start that is aborted in the middle of the warm-up ends at once', async () => {
    const controller = new AbortController();
    let steps = 0;
    class Aborting extends MockRpcDriver {
      warmUp(): void {
        steps += 1;
        controller.abort(new Error('enough'));
      }
    }
    const log = new MemoryLog();
    const starting = Node.start({
      cluster: { name: 'warmed-up', size: 3 },
      id: 'a',
      rpc: new Aborting(new MemoryNetwork()),
      log,
      clock: STILL,
      signal: controller.signal,
    });
    await expect(starting).rejects.toThrow('enough');
    const stepsByThen = steps;
    expect(stepsByThen).toBeLessThan(10);
    for (let later = 0; later < 5; later++) await new Promise((resolve) => setImmediate(resolve));
    expect(steps).toBe(stepsByThen);
  });

  test('receives every kind of message before the node opens it', async () => {
    const heard: string[] = [];
    class WarmingUp extends MockRpcDriver {
      warmUp(message: Message): void {
        heard.push(message.kind);
      }
      override init(...given: Parameters<MockRpcDriver['init']>): Promise<void> {
        heard.push('init');
        return super.init(...given);
      }
    }
    const node = await Node.start({
      cluster: { name: 'warmed-up', size: 3 },
      id: 'a',
      rpc: new WarmingUp(new MemoryNetwork()),
      log: new MemoryLog(),
      clock: STILL,
    });
    await node.close();
    expect(heard.at(-1)).toBe('init');
    expect(new Set(heard).size).toBe(8);
  });

  test('is reported if it throws, and the node starts all the same', async () => {
    const codes: string[] = [];
    class Throwing extends MockRpcDriver {
      warmUp(): void {
        throw new Error('no');
      }
    }
    const node = await Node.start({
      cluster: { name: 'warmed-up', size: 1 },
      id: 'a',
      rpc: new Throwing(new MemoryNetwork()),
      handler: { asyncError: ({ code }) => void codes.push(code) },
      log: new MemoryLog(),
      clock: STILL,
    });
    await node.close();
    expect(new Set(codes)).toEqual(new Set(['DRIVER_FAILED']));
  });
});
