/** Which timings suit the measurements, given the lease of rule 8 and the order of magnitude of diss. 3.9. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { leaseDurationMs } from '../../../../src/base/lease.ts';
import { DEFAULT_TIMINGS, parseTimings, type Timings } from '../../../../src/base/timings.ts';
import {
  adviseTimings,
  ENOUGH_ROUND_TRIPS,
  judgeTimings,
  timingsSetting,
} from '../../../../src/election/core/tuning/advise-timings.ts';
import {
  type Measured,
  NO_SPREAD,
  NOTHING_MEASURED,
  type Spread,
  worstOf,
} from '../../../../src/election/core/tuning/measured.ts';

const DEFAULTS = parseTimings({});

function steady(ms: number, count = 1000): Spread {
  return { count, p50Ms: ms, p99Ms: ms, recurringMs: ms, longestMs: ms };
}

interface Costs {
  readonly roundTripMs: number;
  readonly stallMs?: number;
  readonly writeMs?: number;
}

function measured({ roundTripMs, stallMs = 0, writeMs = 0 }: Costs): Measured {
  return { roundTrip: steady(roundTripMs), eventLoopDelay: steady(stallMs), persist: steady(writeMs, 3) };
}

const verdictOf = (costs: Costs, timings: Partial<Timings> = {}) =>
  adviseTimings(measured(costs), parseTimings(timings)).verdict;

describe('the verdict on timings', () => {
  test.each<[what: string, costs: Costs, timings: Partial<Timings>, verdict: string]>([
    ['the defaults fit a LAN', { roundTripMs: 0.5, stallMs: 20, writeMs: 5 }, {}, 'fits'],
    ['the defaults fit an idle loopback interface', { roundTripMs: 0.05 }, {}, 'fits'],
    ['the defaults fit round trips within a continent', { roundTripMs: 60, stallMs: 20, writeMs: 10 }, {}, 'fits'],
    ['the defaults are too tight across an ocean', { roundTripMs: 180, stallMs: 20 }, {}, 'tooTight'],
    ['the defaults are too tight with recurring stalls of 260 ms', { roundTripMs: 1, stallMs: 260 }, {}, 'tooTight'],
    ['the defaults are too tight with writes of 300 ms', { roundTripMs: 1, writeMs: 300 }, {}, 'tooTight'],
    [
      'ten times the default timeouts still fit a LAN',
      { roundTripMs: 0.5 },
      { electionTimeoutMinMs: 5000, electionTimeoutMaxMs: 10_000 },
      'fits',
    ],
    [
      'a timeout of 15 s is needlessly slack on a LAN',
      { roundTripMs: 0.5 },
      { electionTimeoutMinMs: 15_000, electionTimeoutMaxMs: 30_000 },
      'needlesslySlack',
    ],
    [
      'a timeout of 15 s fits a round trip to the moon',
      { roundTripMs: 2600 },
      { electionTimeoutMinMs: 15_000, electionTimeoutMaxMs: 30_000 },
      'fits',
    ],
  ])('%s', (_what, costs, timings, verdict) => {
    expect(verdictOf(costs, timings)).toBe(verdict);
  });

  test('the defaults are never needlessly slack, whatever was measured', async () => {
    await fc.assert(fc.property(anyCosts(), (costs) => void expect(verdictOf(costs)).not.toBe('needlesslySlack')));
  });

  test('timings fit only while one lost heartbeat, a round trip and a stall stay within the lease', () => {
    const leaseMs = leaseDurationMs(500, 0.05);
    const stallMs = leaseMs - 2 * 100 - 20;
    expect(verdictOf({ roundTripMs: 20, stallMs: stallMs - 0.01 })).toBe('fits');
    expect(verdictOf({ roundTripMs: 20, stallMs: stallMs + 0.01 })).toBe('tooTight');
  });

  test('timings fit only while three round trips and two writes stay within electionTimeoutMinMs', () => {
    expect(verdictOf({ roundTripMs: 20, writeMs: 220 })).toBe('fits');
    expect(verdictOf({ roundTripMs: 20, writeMs: 220.01 })).toBe('tooTight');
  });

  test('the verdict uses the recurring write time, so a single slow write does not make timings too tight', () => {
    const outlier = { ...measured({ roundTripMs: 1 }), persist: { ...steady(4, 30), longestMs: 900 } };
    expect(adviseTimings(outlier, DEFAULTS).verdict).toBe('fits');
    // Counterexample: with too few other writes, the slow one counts as recurring.
    const first = { ...outlier, persist: { ...steady(4, 2), recurringMs: 900, longestMs: 900 } };
    expect(adviseTimings(first, DEFAULTS).verdict).toBe('tooTight');
  });

  test('with too few samples, the verdict is notEnoughSamples, states their number and recommends nothing', () => {
    const few = { ...measured({ roundTripMs: 1 }), roundTrip: steady(1, ENOUGH_ROUND_TRIPS - 1) };
    expect(adviseTimings(few, DEFAULTS)).toMatchObject({ verdict: 'notEnoughSamples', recommended: undefined });
    expect(adviseTimings(few, DEFAULTS).reasons[0]?.text).toContain('199 round trips');
    expect(adviseTimings(NOTHING_MEASURED, DEFAULTS).verdict).toBe('notEnoughSamples');
  });

  test('a few samples give tooTight if their median is too long, since short-lived leaders collect no more', () => {
    const hopeless = { ...measured({ roundTripMs: 1 }), roundTrip: steady(440, 5) };
    expect(adviseTimings(hopeless, DEFAULTS).verdict).toBe('tooTight');
    // Counterexample: one long round trip among a few short ones is an outlier.
    const outlier = { ...hopeless, roundTrip: { ...steady(440, 5), p50Ms: 1 } };
    expect(adviseTimings(outlier, DEFAULTS).verdict).toBe('notEnoughSamples');
  });
});

test('judgeTimings equals adviseTimings without the reasons, for any number of samples', async () => {
  await fc.assert(
    fc.property(anyCosts(), fc.nat({ max: 2 * ENOUGH_ROUND_TRIPS }), (costs, count) => {
      const few = { ...measured(costs), roundTrip: steady(costs.roundTripMs, count) };
      const { reasons, ...judgement } = adviseTimings(few, DEFAULTS);
      expect(judgeTimings(few, DEFAULTS)).toEqual(judgement);
      expect(reasons.length).toBe(judgement.recommended === undefined ? 1 : 5);
    }),
  );
});

const anyDrift = fc.double({ min: 0, max: 0.25, noNaN: true });
function anyCosts(longestMs = 10_000) {
  const time = fc.double({ min: 0, max: longestMs, noNaN: true });
  return fc.record({ roundTripMs: time, stallMs: time, writeMs: time });
}

function recommendedFor(costs: Costs, maxClockDrift = DEFAULT_TIMINGS.maxClockDrift) {
  const { recommended } = adviseTimings(measured(costs), parseTimings({ maxClockDrift }));
  if (recommended === undefined) throw new Error('nothing is recommended');
  return { ...recommended, maxClockDrift };
}

describe('the recommended timings', () => {
  test('recommended timings are valid for any measurements and any clock drift', async () => {
    await fc.assert(
      fc.property(anyCosts(1e9), anyDrift, (costs, drift) => void parseTimings(recommendedFor(costs, drift))),
    );
  });

  test('recommended timings fit their measurements, and would be recommended again', async () => {
    await fc.assert(
      fc.property(anyCosts(), anyDrift, (costs, drift) => {
        const recommended = recommendedFor(costs, drift);
        const again = adviseTimings(measured(costs), parseTimings(recommended));
        expect(again.verdict).toBe('fits');
        expect({ ...again.recommended, maxClockDrift: drift }).toEqual(recommended);
      }),
    );
  });

  test('recommended timings allow for two lost heartbeats in a row, and for ten round trips per timeout', async () => {
    await fc.assert(
      fc.property(anyCosts(), anyDrift, (costs, drift) => {
        const { electionTimeoutMinMs, heartbeatIntervalMs } = recommendedFor(costs, drift);
        const leaseMs = leaseDurationMs(electionTimeoutMinMs, drift);
        expect(3 * heartbeatIntervalMs + costs.roundTripMs + costs.stallMs).toBeLessThanOrEqual(leaseMs);
        expect(10 * costs.roundTripMs).toBeLessThanOrEqual(electionTimeoutMinMs);
      }),
    );
  });

  test('recommended timings never shrink when round trips, stalls or writes get longer', async () => {
    await fc.assert(
      fc.property(anyCosts(), anyCosts(), anyDrift, (costs, more, drift) => {
        const worse = {
          roundTripMs: costs.roundTripMs + more.roundTripMs,
          stallMs: costs.stallMs + more.stallMs,
          writeMs: costs.writeMs + more.writeMs,
        };
        const [before, after] = [recommendedFor(costs, drift), recommendedFor(worse, drift)];
        expect(after.electionTimeoutMinMs).toBeGreaterThanOrEqual(before.electionTimeoutMinMs);
        expect(after.electionTimeoutMaxMs).toBeGreaterThanOrEqual(before.electionTimeoutMaxMs);
        expect(after.heartbeatIntervalMs).toBeGreaterThanOrEqual(before.heartbeatIntervalMs);
      }),
    );
  });

  test('recommended timings are formatted ready to paste, with a reason for each', () => {
    const advice = adviseTimings(measured({ roundTripMs: 150, stallMs: 30, writeMs: 8 }), DEFAULTS);
    expect(advice.recommended && timingsSetting(advice.recommended)).toBe(
      'timings: { electionTimeoutMinMs: 1500, electionTimeoutMaxMs: 3000, heartbeatIntervalMs: 300 }',
    );
    expect(advice.reasons).toEqual([
      {
        about: 'lease',
        text:
          '2 heartbeat intervals of 100 ms + round trip 150 ms + stall of the event loop 30 ms = 380 ms, within the lease ' +
          'of 452 ms: the leader survives one lost heartbeat',
      },
      {
        about: 'election',
        text:
          'an election is 3 round trips of 150 ms + 2 writes of 8 ms = 466 ms, within electionTimeoutMinMs 500 ms: ' +
          'it ends before another candidate starts',
      },
      {
        about: 'electionTimeoutMinMs',
        text: '1500 ms: 10 round trips of 150 ms, so that network delays cause no election',
      },
      { about: 'electionTimeoutMaxMs', text: '3000 ms: 2 times electionTimeoutMinMs, so that votes rarely split' },
      { about: 'heartbeatIntervalMs', text: '300 ms: 4.5 heartbeats in each lease of 1357 ms' },
    ]);
  });
});

test('worstOf takes the maximum of each statistic across nodes', () => {
  const [one, other] = [{ ...steady(1, 300), longestMs: 90 }, steady(7, 5)];
  expect(worstOf([one, other])).toEqual({ count: 300, p50Ms: 7, p99Ms: 7, recurringMs: 7, longestMs: 90 });
  expect(worstOf([])).toEqual(NO_SPREAD);
});
