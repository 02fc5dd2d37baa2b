/** A pool in simulated time, as a test of a user's service has it. */
import { describe, expect, test } from 'vitest';
import { InvariantViolation, type PoolServiceFactory, PoolWorld } from '../../../src/testing/index.ts';

const NIGHTLY = 'nightly';

/** Every copy wants to lead `nightly`, and is listed while it works. */
function serviceListedIn(working: string[]): PoolServiceFactory {
  return ({ id }) => ({
    run: (pool) =>
      pool.lead(NIGHTLY, async ({ signal }) => {
        working.push(id);
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        working.splice(working.indexOf(id), 1);
      }),
  });
}

describe('a world of a pool', () => {
  test('elects a copy of the service; when it is killed another one leads, with a greater token', async () => {
    const working: string[] = [];
    const world = await PoolWorld.start({ members: ['a', 'b', 'c'], service: serviceListedIn(working) });
    const first = await world.untilLeader(NIGHTLY);
    const token = first.fencingToken(NIGHTLY) ?? 0;
    expect(working).toEqual([first.member]);
    world.strike({ kind: 'crash', whom: 'LEADER', how: 'kill', forMs: 5_000 });
    const second = await world.untilLeader(NIGHTLY, 1_000);
    expect(second.member).not.toBe(first.member);
    expect(second.fencingToken(NIGHTLY)).toBeGreaterThan(token);
    await world.close();
  });

  test('hands over when a copy is deployed, and work never runs twice', async () => {
    const working: string[] = [];
    const world = await PoolWorld.start({ seed: 3, members: 4, service: serviceListedIn(working) });
    const first = await world.untilLeader(NIGHTLY);
    world.strike({ kind: 'restart', whom: 'LEADER', forMs: 100 });
    await world.until(() => working.length === 1 && working[0] !== first.member, 100);
    expect(working).toEqual([world.leaderOf(NIGHTLY)?.member]);
    await world.close();
    expect(working).toEqual([]);
  });

  test('keeps its leader while the voters restart, one after the other', async () => {
    const world = await PoolWorld.start({ seed: 5, service: serviceListedIn([]) });
    const leader = await world.untilLeader(NIGHTLY);
    const deposed: unknown[] = [];
    leader.on('deposed', (loss) => deposed.push(loss));
    for (const id of world.voters.keys()) {
      world.strike({ kind: 'restart', whom: id, forMs: 300 });
      await world.until(() => (world.voters.get(id)?.status()?.inStepMs ?? 0) >= 500);
    }
    expect(deposed).toEqual([]);
    expect(world.voter('v1').status().votes).toBe(true);
    await world.close();
  });

  test('keeps its leader while a machine is lost and comes back, and three voters become five and three', async () => {
    const world = await PoolWorld.start({ members: 1, service: serviceListedIn([]) });
    const leader = await world.untilLeader(NIGHTLY);
    const token = leader.fencingToken(NIGHTLY);
    world.strike({ kind: 'loseMachine', voter: 'v3', how: 'down', awayMs: 1_000 });
    await world.until(() => world.isWell);
    for (const voter of ['v4', 'v5']) world.strike({ kind: 'addVoter', voter });
    for (const voter of ['v1', 'v4']) world.strike({ kind: 'removeVoter', voter });
    await world.until(() => world.isWell);
    const voting = [...world.voters.values()].filter((voter) => voter.status()?.votes);
    expect(voting.map(({ id }) => id)).toEqual(['v2', 'v3-4', 'v5']);
    expect(leader.fencingToken(NIGHTLY)).toBe(token);
    await world.close();
  });

  test('a voter that was removed tells its listeners so again after each start', async () => {
    const told: unknown[] = [];
    const world = await PoolWorld.start({
      members: 1,
      hearers: [{ hears: ['error'], hear: (event) => told.push(event) }],
    });
    world.strike({ kind: 'removeVoter', voter: 'v3' });
    await world.until(() => world.isWell);
    world.strike({ kind: 'restart', whom: 'v3', forMs: 10 });
    await world.run(200);
    const replaced = { by: 'v3', code: 'VOTER_REPLACED' };
    expect(told).toMatchObject([replaced, replaced]);
    await world.close();
  });

  // No voter is spare here, so in up to a tenth of the seeds the loss adds enough to the cut to end the lease (rule P5).
  test.each([
    { loss: 0, seeds: 5, minKept: 5 },
    { loss: 0.1, seeds: 40, minKept: 30 },
  ])(
    'leads on through a cut link and a voter that is away, at a loss of $loss, in $minKept of $seeds seeds or more',
    async ({ loss, seeds, minKept }) => {
      let kept = 0;
      for (let seed = 1; seed <= seeds; seed++) {
        const world = await PoolWorld.start({ seed, weather: { loss }, service: serviceListedIn([]) });
        const leader = await world.untilLeader(NIGHTLY);
        world.strike({ kind: 'isolate', whom: 'v1', ways: 'both', forMs: Number.POSITIVE_INFINITY });
        world.strike({ kind: 'cut', from: leader.member, to: 'v2', ways: 'one', forMs: 200 });
        await world.run(3_000);
        if (world.leaderOf(NIGHTLY) === leader) kept += 1;
        world.heal();
        await world.close();
      }
      expect(kept).toBeGreaterThanOrEqual(minKept);
    },
  );

  test('has an election for each thing that is to be led, and step-downs of one of them', async () => {
    const service: PoolServiceFactory = () => ({
      run: async (pool) => {
        const idle = ({ signal }: { readonly signal: AbortSignal }) =>
          new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
        await Promise.all([pool.lead('a', idle), pool.lead('b', idle)]);
      },
    });
    const world = await PoolWorld.start({ members: 2, service });
    const first = await world.untilLeader('a');
    await world.untilLeader('b');
    world.strike({ kind: 'stepDown', whom: first.member, election: 'a' });
    await world.until(() => world.leaderOf('a') !== undefined && world.leaderOf('a') !== first, 100);
    expect([...world.elections].sort()).toEqual(['a', 'b']);
    await world.close();
  });

  test('the same seed is the same world', async () => {
    const leaders = async (): Promise<unknown> => {
      const told: unknown[] = [];
      const hearer = { hears: ['elected', 'deposed'], hear: (event: unknown) => told.push(event) } as const;
      const world = await PoolWorld.start({ seed: 11, members: 5, service: serviceListedIn([]), hearers: [hearer] });
      await world.untilLeader(NIGHTLY);
      world.strike({ kind: 'pause', whom: 'LEADER', forMs: 900 });
      await world.run(2_000);
      await world.close();
      return [told, world.nowMs];
    };
    expect(await leaders()).toEqual(await leaders());
  });

  test('keeps invariants of its own too: one that breaks ends the wait', async () => {
    const nobodyLeads = {
      name: 'nobody leads',
      kind: 'safety',
      source: 'this test',
      hears: ['elected'],
      observe: () => 'somebody leads',
    } as const;
    const world = await PoolWorld.start({ service: serviceListedIn([]), invariants: [nobodyLeads] });
    const waiting = world.untilLeader(NIGHTLY);
    await expect(waiting).rejects.toBeInstanceOf(InvariantViolation);
    await expect(waiting).rejects.toThrow(/^nobody leads \(this test\): somebody leads; step \d+, t = \d+/);
  });

  const bug = new RangeError('a bug of the service');
  const fail = (): never => {
    throw bug;
  };
  test.each<[string, PoolServiceFactory]>([
    ['as it is made', fail],
    ['as it runs', () => ({ run: async () => fail() })],
    ['at work under lead()', () => ({ run: (pool) => pool.lead(NIGHTLY, fail) })],
    ['in a listener', () => ({ run: (pool) => pool.on('elected', fail).lead(NIGHTLY, () => undefined) })],
  ])('whose service throws %s: the call that waits rejects with what it threw', async (_where, service) => {
    const waiting = PoolWorld.start({ service }).then((world) => world.run(2_000));
    await expect(waiting).rejects.toBe(bug);
  });

  test('a name that two machines share, or that none has, is refused', async () => {
    await expect(PoolWorld.start({ members: ['v1'] })).rejects.toThrow(/^two machines are called "v1"/);
    const world = await PoolWorld.start();
    expect(() => world.strike({ kind: 'pause', whom: 'x', forMs: 1 })).toThrow(
      /x is no machine.*v1, v2, v3, m1, m2, m3/,
    );
  });
});
