// `npm run chaos` as a stranger runs it: real processes, real servers, real faults, a short while. The seeds are
// fixed, so the faults are the same each time; real time is not. `npm run chaos` itself draws new seeds.
// The run of replicas is in ../interop/histories.test.ts, where Porcupine checks its history too.
import { describe, expect, test, vi } from 'vitest';
import { ChaosProcess } from './chaos-process.ts';
import { LEADER, type Transport } from './fault.ts';
import { drawCast, drawSchedule } from './schedule.ts';

vi.setConfig({ testTimeout: 240_000 });

/** Long enough for most kinds of faults to come up. */
const MINUTES = 0.4;
/** Long enough for an election meanwhile: one who believes that it still leads is then wrong. */
const WELL_PAST_THE_LEASE_MS = 1800;
/** The time that a test has to kill a member, before the run may end the same one. */
const NO_END_BEFORE_MS = 5000;
const SHORT_RUN = ['--minutes', String(MINUTES), '--seed', '1'];

/** The first seed that stops leaders well past their lease often, and ends no member at the beginning. */
function seedOfLongPauses(transport: Transport): number {
  for (let seed = 0; ; seed++) {
    const faults = drawSchedule(drawCast({ transport, seed }), { seed, lengthMs: MINUTES * 60_000 * 0.8 });
    const pauses = faults.filter(
      ({ action, durationMs }) =>
        action.kind === 'pause' && action.member === LEADER && durationMs > WELL_PAST_THE_LEASE_MS,
    );
    const ends = faults.filter(({ action }) => action.kind === 'kill' || action.kind === 'terminate');
    if (pauses.length >= 3 && ends.every(({ startMs }) => startMs > NO_END_BEFORE_MS)) return seed;
  }
}

/** The first seed that crashes PostgreSQL in a short run. */
function seedOfPostgresCrash(): number {
  for (let seed = 0; ; seed++) {
    const cast = drawCast({ transport: 'nats', postgres: true, seed });
    const faults = drawSchedule(cast, { seed, lengthMs: MINUTES * 60_000 * 0.8 });
    if (faults.some(({ action }) => action.kind === 'serverKill')) return seed;
  }
}

describe('Chaos', () => {
  test.concurrent.each([
    { transport: 'nats', over: 'three nats-servers', kinds: /SIGKILL of s\d|SIGSTOP of s\d|restart of s\d/ },
    { transport: 'http', over: 'plain HTTP', kinds: /SIGKILL of/ },
  ] as const)(
    'over $over, five processes never have two leaders, and have one when all is well again',
    async ({ transport, kinds }) => {
      await using chaos = await ChaosProcess.start(['--transport', transport, ...SHORT_RUN]);
      expect(await chaos.end(), chaos.output).toBe(0);
      const { violations, counts, faults, availability } = await chaos.report();
      expect(violations).toEqual([]);
      // A run that was idle shows nothing.
      expect(faults.filter(({ skipped }) => skipped === undefined).length).toBeGreaterThan(15);
      expect(faults.map(({ what }) => what).join('\n')).toMatch(kinds);
      expect(counts['elections']).toBeGreaterThan(0);
      expect(counts['writesTaken']).toBeGreaterThan(10);
      expect(counts['answers']).toBeGreaterThan(1_000);
      expect(availability.share).toBeGreaterThan(0);
      expect(await chaos.picture()).toContain('no violation');
      expect(await chaos.leftovers()).toEqual([]);
    },
  );

  test('of a pool, four members never have two leaders while voters are updated, replaced, stopped and killed', async () => {
    await using chaos = await ChaosProcess.start(['--pool', ...SHORT_RUN]);
    expect(await chaos.end(), chaos.output).toBe(0);
    const { violations, counts, faults } = await chaos.report();
    expect(violations).toEqual([]);
    expect(faults.filter(({ skipped }) => skipped === undefined).length).toBeGreaterThan(15);
    expect(counts['shardLeaderships']).toBeGreaterThan(0);
    expect(counts['elections']).toBeGreaterThan(0);
    expect(counts['writesTaken']).toBeGreaterThan(10);
    expect(await chaos.leftovers()).toEqual([]);
  });

  test('of a pool on JetStream, four members never have two leaders while the servers that keep the votes are stopped, killed and cut off', async () => {
    await using chaos = await ChaosProcess.start(['--jetstream', ...SHORT_RUN]);
    expect(await chaos.end(), chaos.output).toBe(0);
    const { violations, counts, faults } = await chaos.report();
    expect(violations).toEqual([]);
    expect(faults.filter(({ skipped }) => skipped === undefined).length).toBeGreaterThan(15);
    expect(counts['elections']).toBeGreaterThan(0);
    expect(counts['writesTaken']).toBeGreaterThan(10);
    expect(await chaos.leftovers()).toEqual([]);
  });

  test('of a pool on PostgreSQL, four members never have two leaders while the server crashes, and need no nats-server', async () => {
    const args = ['--postgres', '--minutes', String(MINUTES), '--seed', String(seedOfPostgresCrash())];
    await using chaos = await ChaosProcess.start(args, { GRAFT_NATS_SERVER: process.execPath });
    expect(await chaos.end(), chaos.output).toBe(0);
    const { violations, counts, faults } = await chaos.report();
    expect(violations).toEqual([]);
    const played = faults.filter(({ skipped }) => skipped === undefined).map(({ what }) => what);
    expect(played.length).toBeGreaterThan(15);
    expect(played).toContain('SIGKILL of s1');
    expect(counts['shardLeaderships']).toBeGreaterThan(0);
    expect(counts['elections']).toBeGreaterThan(0);
    expect(counts['writesTaken']).toBeGreaterThan(10);
    expect(await chaos.leftovers()).toEqual([]);
  });

  test('twin: members that trust events, a register without a guard and a member killed by a stranger are caught', async () => {
    const seed = seedOfLongPauses('nats');
    const args = ['--transport', 'nats', '--minutes', String(MINUTES), '--seed', String(seed), '--trust-events'];
    await using chaos = await ChaosProcess.start(args);
    await chaos.prints(/faults follow/);
    const [stranger] = await chaos.memberPids();
    if (stranger === undefined) throw new Error('there is no member');
    process.kill(stranger, 'SIGKILL');
    expect(await chaos.end(), chaos.output).toBe(1);
    const { violations, crashes } = await chaos.report();
    expect(crashes).toEqual([expect.stringMatching(/^[a-e]#\d+ ended by itself, with SIGKILL$/)]);
    expect(violations).toContainEqual(expect.stringMatching(/ lead at one instant$/));
    expect(violations).toContainEqual(expect.stringMatching(/^the register took token \d+ of .* after \d+ of /));
    expect(chaos.output).toContain(`npm run chaos -- ${args.join(' ')}\n`);
    expect(await chaos.picture()).toMatch(/\d VIOLATIONS, the first/);
  });

  test('that is broken off ends what it started: servers, members that stand still, the full disk', async () => {
    await using chaos = await ChaosProcess.start(['--minutes', '5', '--seed', '1']);
    await chaos.prints(/faults follow/);
    chaos.signal('SIGINT');
    expect(await chaos.end(), chaos.output).toBe(130);
    expect(await chaos.leftovers()).toEqual([]);
  });

  test('over HTTP needs no nats-server', async () => {
    const none = { GRAFT_NATS_SERVER: process.execPath };
    await using chaos = await ChaosProcess.start(['--transport', 'http', '--minutes', '5'], none);
    await chaos.prints(/faults follow/);
    chaos.signal('SIGTERM');
    expect(await chaos.end()).toBe(143);
  });
});
