/** Whole nodes in simulated worlds: one seed decides everything, and what a world is told to do it does. */
import { describe, expect, test } from 'vitest';
import { TraceOf } from '../../../src/testing/engine/report.ts';
import { digestOf } from '../../../src/testing/engine/runner.ts';
import {
  type Fault,
  type Invariant,
  InvariantViolation,
  runWorld,
  type ServiceFactory,
  World,
} from '../../../src/testing/index.ts';
import { drawPlan } from '../../../src/testing/nodes/draw-plan.ts';
import { describeEvent } from '../../../src/testing/nodes/events.ts';
import { rounds } from '../../support/rounds.ts';

const digest = (seed: number) => digestOf((write) => runWorld(seed, { hearers: [new TraceOf(write, describeEvent)] }));

describe('one seed', () => {
  test.each([1, 2, 3, 5, 8, 13, 21, 34])('%i: run twice, the same world, byte for byte', async (seed) => {
    const [one, other] = [await digest(seed), await digest(seed)];
    expect(one.report.steps).toBeGreaterThan(20);
    expect(one.digest).toBe(other.digest);
  });

  test('gives the same plan in every release', () => {
    const plans = [1, 2, 3, 4, 5, 6, 7, 8].map((seed) => {
      const { harm, machines, schedule } = drawPlan(seed);
      return { seed, harm, machines: machines.length, kinds: schedule.map(({ kind }) => kind).join(' ') };
    });
    expect(plans).toMatchSnapshot();
  });

  test('and another one differ', async () => {
    expect((await digest(1)).digest).not.toBe((await digest(2)).digest);
  });

  const first = rounds({ quick: 15, all: 40 });
  test(`the first ${first} keep every invariant`, { timeout: 120_000 }, async () => {
    const failed = [];
    for (let seed = 1; seed <= first; seed++) {
      const { verdict, breach } = await runWorld(seed);
      if (verdict !== 'passed') failed.push({ seed, breach });
    }
    expect(failed).toEqual([]);
  });
});

describe('a plan', () => {
  test('has every size from 1 to 7, both ways to say who votes, observers, witnesses and every harm within 500 seeds', () => {
    const plans = Array.from({ length: 500 }, (_, seed) => drawPlan(seed));
    const sizes = new Set(plans.map(({ machines }) => machines.filter(({ observer }) => !observer).length));
    expect([...sizes].sort()).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(new Set(plans.map(({ cluster }) => 'size' in cluster)).size).toBe(2);
    expect(plans.some(({ machines }) => machines.some(({ observer }) => observer))).toBe(true);
    expect(plans.some(({ machines }) => machines.some(({ priority }) => priority === 0))).toBe(true);
    expect(new Set(plans.map(({ harm }) => harm))).toEqual(
      new Set(['none', 'fastClocks', 'lostDisks', 'surplusVoters']),
    );
  });

  test('has every kind of fault within 500 seeds, and clocks off by more than maxClockDrift where harm is expected only', () => {
    const plans = Array.from({ length: 500 }, (_, seed) => drawPlan(seed));
    const kinds = new Set(plans.flatMap(({ schedule }) => schedule.map(({ kind }) => kind)));
    const all: Record<Fault['kind'], true> = {
      cut: true,
      isolate: true,
      split: true,
      shape: true,
      freeze: true,
      storm: true,
      crash: true,
      crashAtWrite: true,
      failWrites: true,
      hangWrites: true,
      pause: true,
      suspend: true,
      wallJump: true,
      transfer: true,
      stepDown: true,
      restart: true,
      rollingRestart: true,
      position: true,
      replaceDisk: true,
    };
    expect([...kinds].sort()).toEqual(Object.keys(all).sort());
    for (const { machines, timings, harm } of plans) {
      const drift = Math.max(...machines.map(({ rate }) => Math.abs(rate - 1)));
      if (harm !== 'fastClocks') expect(drift).toBeLessThanOrEqual(timings.maxClockDrift + 1e-9);
    }
  });

  test('loses a disk only in peace, unless harm is expected: no other fault is in force until the new log has waited', () => {
    const plans = Array.from({ length: 3_000 }, (_, seed) => drawPlan(seed)).filter(({ harm }) => harm !== 'lostDisks');
    let replaced = 0;
    for (const { schedule, timings } of plans) {
      const index = schedule.findIndex(({ kind }) => kind === 'replaceDisk');
      if (index < 0) continue;
      replaced += 1;
      const { atMs } = schedule[index] ?? { atMs: 0 };
      expect(index).toBe(0);
      expect(schedule.every((item, at) => at === 0 || item.atMs > atMs + timings.electionTimeoutMaxMs)).toBe(true);
    }
    expect(replaced).toBeGreaterThan(20);
  });
});

describe('a world of a test', () => {
  test('elects; the leader killed, another leads a later term; healed, the first one follows', async () => {
    const world = await World.start({ voters: 3, seed: 7 });
    const first = await world.untilLeader(2_000);
    const { id, term } = first;
    world.strike({ kind: 'crash', whom: 'LEADER', how: 'kill', forMs: Number.POSITIVE_INFINITY });
    const second = await world.untilLeader(1_500);
    expect(second.id).not.toBe(id);
    expect(second.term).toBeGreaterThan(term);
    world.heal();
    await world.until(() => world.members.get(id)?.leader === second.id, 1_000);
    expect(world.node(id).state).toBe('FOLLOWER');
    await world.close();
  });

  test('runs a service of its own: work under lead() runs on the leader alone, before and after a hand-over', async () => {
    const working: string[] = [];
    const world = await World.start({
      voters: ['a', 'b', 'c'],
      service: ({ id }) => ({
        run: (node) =>
          node.lead(async ({ signal }) => {
            working.push(id);
            await new Promise((resolve) => signal.addEventListener('abort', resolve));
            working.splice(working.indexOf(id), 1);
          }),
      }),
    });
    const first = await world.untilLeader();
    expect(working).toEqual([first.id]);
    world.strike({ kind: 'transfer', whom: 'LEADER', to: undefined });
    await world.until(() => world.leader !== undefined && world.leader.id !== first.id, 500);
    expect(working).toEqual([world.leader?.id]);
    await world.close();
    expect(working).toEqual([]);
  });

  test('runs a service with hundreds of timers, which are no growth of the library', async () => {
    const world = await World.start({
      service: ({ clock }) => ({
        run: async () => {
          await Promise.all(Array.from({ length: 400 }, () => new Promise<void>((done) => clock.setTimer(500, done))));
        },
      }),
    });
    await world.untilLeader();
    await world.run(1_000);
    await world.close();
    expect([world.pendingTimers, world.serviceTimers]).toEqual([0, 0]);
  });

  test('keeps invariants of its own too: one that breaks ends the wait, with its name, source, step and time', async () => {
    const nobodyLeads: Invariant = {
      name: 'nobody leads',
      kind: 'safety',
      source: 'this test',
      hears: ['stateChange'],
      observe: (event) => (event.kind === 'stateChange' && event.to === 'LEADER' ? `${event.by} leads` : undefined),
    };
    const world = await World.start({ invariants: [nobodyLeads] });
    const waiting = world.untilLeader();
    await expect(waiting).rejects.toBeInstanceOf(InvariantViolation);
    await expect(waiting).rejects.toThrow(/^nobody leads \(this test\): n\d leads; step \d+, t = \d+/);
  });

  test('shows an invariant the messages that it names, and every other event that it hears', async () => {
    const heard = new Set<string>();
    const listener: Invariant = {
      name: 'listens',
      kind: 'safety',
      source: 'this test',
      hears: ['sent', 'delivered', 'started'],
      messages: ['heartbeat', 'voteRequest'],
      observe: (event) => {
        heard.add('message' in event ? `${event.kind} ${event.message.kind}` : event.kind);
        return undefined;
      },
    };
    const world = await World.start({ invariants: [listener] });
    await world.untilLeader();
    await world.close();
    expect([...heard].sort()).toEqual([
      'delivered heartbeat',
      'delivered voteRequest',
      'sent heartbeat',
      'sent voteRequest',
      'started',
    ]);
  });

  const bug = new RangeError('a bug of the service');
  const fail = (): never => {
    throw bug;
  };
  test.each<[string, ServiceFactory]>([
    ['as it is made', fail],
    ['as it runs', () => ({ run: async () => fail() })],
    ['at work under lead()', () => ({ run: (node) => node.lead(fail) })],
    ['in a hook of its handler', () => ({ handler: { stateChange: fail } })],
    ['in a listener', () => ({ run: (node) => void node.on('leaderChange', fail) })],
  ])('whose service throws %s: the call that waits rejects with what it threw', async (_where, service) => {
    const waiting = World.start({ service }).then((world) => world.untilLeader());
    await expect(waiting).rejects.toBe(bug);
  });

  test('whose service uses the library wrongly: the call that waits says how', async () => {
    const service: ServiceFactory = () => ({ drainTimeoutMs: -1 });
    await expect(World.start({ service })).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  });

  test('whose service tries again what it throws goes on', async () => {
    const heard: string[] = [];
    const world = await World.start({
      service: () => ({
        handler: { asyncError: ({ code }) => heard.push(code) },
        run: (node) => node.lead(() => (heard.length === 0 ? fail() : undefined), { retry: true }),
      }),
    });
    await world.untilLeader();
    expect(heard).toEqual(['WORK_FAILED']);
    await world.close();
  });

  test('whose service dies of a fault: its process is started again', async () => {
    const lives: number[] = [];
    const world = await World.start({
      voters: ['a'],
      service: ({ life }) => ({
        run: async (node) => {
          lives.push(life);
          await node.untilLeader();
          if (life < 3) await node.transfer();
        },
      }),
    });
    await world.run(10_000);
    expect(lives).toEqual([1, 2, 3]);
    await world.close();
  });

  test('healed in the middle of everything and closed, leaves no timer and no message behind', async () => {
    for (let seed = 1; seed <= 10; seed++) {
      const { schedule } = drawPlan(seed);
      const world = await World.start({ seed, voters: 3 });
      for (const { atMs, ...fault } of schedule) {
        if (/\b[no][3-9]\b|o\d/.test(JSON.stringify(fault))) continue;
        world.strike(fault);
        await world.run(Math.min(100, atMs / 10));
      }
      await world.close();
      expect([world.pendingTimers, world.inFlight]).toEqual([0, 0]);
    }
  });

  test('a fault at a machine that does not exist is refused, with the ids that do', async () => {
    const world = await World.start();
    expect(() => world.strike({ kind: 'pause', whom: 'n9', forMs: 1 })).toThrow(/n9 is no machine.*n0, n1, n2/);
  });
});

test.each([1, 2, 3, 4, 5])('close() starts no further leadership, whichever node leads: seed %i', async (seed) => {
  const leaders: string[] = [];
  const world = await World.start({
    seed,
    voters: ['a', 'b', 'c'],
    service: ({ id }) => ({
      run: (node) =>
        node.lead(async ({ sleep }) => {
          leaders.push(id);
          for (;;) await sleep(100);
        }),
    }),
  });
  const { id } = await world.untilLeader();
  await world.run(1_000);
  await world.close();
  expect(leaders).toEqual([id]);
});
