// What the seed decides: everything that is done to the cluster, and nothing that would void what safety rests on.
import { describe, expect, test } from 'vitest';
import { type Action, type Fault, LEADER, type Transport } from './fault.ts';
import { drawCast, drawSchedule } from './schedule.ts';

const FIVE_MINUTES_MS = 290_000;
const SEEDS = Array.from({ length: 20 }, (_, index) => index * 7919);
const LEASE_MS = 452.38;

function drawn(transport: Transport, seed: number, lengthMs = FIVE_MINUTES_MS) {
  const cast = drawCast({ transport, seed });
  return { cast, faults: drawSchedule(cast, { seed, lengthMs }) };
}

function overlap(one: Fault, other: Fault): boolean {
  return one.startMs <= other.startMs + other.durationMs && other.startMs <= one.startMs + one.durationMs;
}

function overlapping(faults: readonly Fault[], isOfOne: (one: Action, other: Action) => boolean): readonly Fault[][] {
  return faults.flatMap((one, index) =>
    faults
      .slice(index + 1)
      .filter((other) => isOfOne(one.action, other.action) && overlap(one, other))
      .map((other) => [one, other]),
  );
}

describe.each(['nats', 'http', 'grpc'] as const)('The faults over %s', (transport) => {
  test('are the same for the same seed, and others for another', () => {
    expect(drawn(transport, 7)).toEqual(drawn(transport, 7));
    expect(drawn(transport, 7).faults).not.toEqual(drawn(transport, 8).faults);
  });

  test('come in the order of their starts, and are over before the quiet end', () => {
    for (const seed of SEEDS) {
      const { faults } = drawn(transport, seed);
      const starts = faults.map(({ startMs }) => startMs);
      expect(starts).toEqual(starts.toSorted((one, other) => one - other));
      const outside = faults.filter(
        ({ startMs, durationMs }) => startMs < 0 || durationMs < 0 || startMs + durationMs > FIVE_MINUTES_MS,
      );
      expect(outside).toEqual([]);
    }
  });

  test('are of every kind in each run of five minutes, the leader and others hit', () => {
    const everywhere = ['kill', 'terminate', 'pause', 'diskFull', 'clockStep', 'cut', 'silence', 'delay', 'throttle'];
    const ofServers = ['serverKill', 'serverFreeze', 'serverRestart'];
    for (const seed of SEEDS) {
      const { faults } = drawn(transport, seed);
      const kinds = new Set<string>(faults.map(({ action }) => action.kind));
      expect([...kinds].sort()).toEqual([...everywhere, ...(transport === 'nats' ? ofServers : [])].sort());
      const hit = new Set(faults.flatMap(({ action }) => ('member' in action ? [action.member] : [])));
      expect(hit).toContain(LEADER);
      expect(hit.size).toBeGreaterThan(2);
    }
  });

  test('stop processes for less than the lease and for more', () => {
    const { faults } = drawn(transport, 1);
    const pauses = faults.filter(({ action }) => action.kind === 'pause');
    expect(pauses.some(({ durationMs }) => durationMs < LEASE_MS)).toBe(true);
    expect(pauses.some(({ durationMs }) => durationMs > LEASE_MS)).toBe(true);
  });

  test('go one way as well as both', () => {
    const { faults } = drawn(transport, 1);
    const ways = faults.flatMap(({ action }) => ('direction' in action ? [action.direction] : []));
    expect(new Set(ways)).toEqual(new Set(['in', 'out', 'both']));
  });

  test('overlap, but never two of one disk, of one wall clock or of one server', () => {
    for (const seed of SEEDS) {
      const { faults } = drawn(transport, seed);
      expect(overlapping(faults, () => true).length).toBeGreaterThan(100);
      expect(overlapping(faults, (one, other) => one.kind === 'diskFull' && other.kind === 'diskFull')).toEqual([]);
      expect(overlapping(faults, (one, other) => one.kind === 'clockStep' && other.kind === 'clockStep')).toEqual([]);
      expect(
        overlapping(faults, (one, other) => 'server' in one && 'server' in other && one.server === other.server),
      ).toEqual([]);
    }
  });
});

test('The faults of replicas take the disk of one member, so that the others still know everything', () => {
  for (const seed of SEEDS) {
    const cast = drawCast({ transport: 'nats', seed, replica: true });
    const faults = drawSchedule(cast, { seed, lengthMs: FIVE_MINUTES_MS });
    expect(faults.filter(({ action }) => action.kind === 'diskLost').length).toBeGreaterThan(2);
    expect(overlapping(faults, (one, other) => one.kind === 'diskLost' && other.kind === 'diskLost')).toEqual([]);
    expect(cast.members).toContain(cast.diskMember);
  }
});

test('The faults of replicas add, remove, demote and destroy members, also the leader', () => {
  const cast = drawCast({ transport: 'nats', seed: 1, replica: true });
  const faults = drawSchedule(cast, { seed: 1, lengthMs: FIVE_MINUTES_MS });
  expect(faults.map(({ action }) => action)).toEqual(
    expect.arrayContaining([
      { kind: 'memberAdded' },
      ...['memberRemoved', 'memberDemoted', 'memberDied'].map((kind) => ({ kind, member: LEADER })),
    ]),
  );
});

describe('The faults of a pool', () => {
  const casts = SEEDS.map((seed) => drawCast({ transport: 'nats', seed, pool: true }));

  test('hit members and voters, update all voters in turn, and take the directory of one, never twice at once', () => {
    for (const [index, cast] of casts.entries()) {
      const faults = drawSchedule(cast, { seed: SEEDS[index] ?? 0, lengthMs: FIVE_MINUTES_MS });
      const hit = new Set(faults.flatMap(({ action }) => ('member' in action ? [action.member] : [])));
      expect([...hit]).toEqual(expect.arrayContaining([LEADER, ...cast.voters]));
      for (const kind of ['voterUpdate', 'voterReplaced']) {
        expect(faults.some(({ action }) => action.kind === kind)).toBe(true);
        expect(overlapping(faults, (one, other) => one.kind === kind && other.kind === kind)).toEqual([]);
      }
    }
  });

  test('move voters, and change their number often enough to go to five and back', () => {
    const cast = drawCast({ transport: 'nats', seed: 1, pool: true });
    const kinds = drawSchedule(cast, { seed: 1, lengthMs: 60_000 }).map(({ action }) => action.kind);
    expect(kinds).toContain('voterMoved');
    expect(kinds.filter((kind) => kind === 'votersResized').length).toBeGreaterThanOrEqual(4);
  });

  test('fill the disk of one voter alone: members have none', () => {
    for (const { voters, diskMember } of casts) expect(voters).toContain(diskMember);
  });
});

test('The faults on PostgreSQL crash and restart its one server and terminate its backends, and fill no disk', () => {
  const cast = drawCast({ transport: 'nats', seed: 1, postgres: true });
  expect(cast).toMatchObject({ transport: 'postgres', servers: ['s1'], voters: [] });
  const kinds = drawSchedule(cast, { seed: 1, lengthMs: FIVE_MINUTES_MS }).map(({ action }) => action.kind);
  const ofMembers = ['kill', 'terminate', 'pause', 'clockStep', 'cut', 'silence', 'delay', 'throttle'];
  expect(new Set(kinds)).toEqual(new Set([...ofMembers, 'serverKill', 'serverRestart', 'backendsTerminated']));
});

test('One disk alone fills up, and another member has the clock that jumps: which, the seed says', () => {
  const casts = SEEDS.map((seed) => drawCast({ transport: 'nats', seed }));
  expect(new Set(casts.map(({ diskMember }) => diskMember)).size).toBe(5);
  for (const { diskMember, clockMember } of casts) expect(diskMember).not.toBe(clockMember);
});
