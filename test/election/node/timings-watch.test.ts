/** Warnings about timings are rare, and are reported only if their cause persists. */
import { describe, expect, test } from 'vitest';
import { parseTimings, type Timings } from '../../../src/base/timings.ts';
import { type Measured, NOTHING_MEASURED } from '../../../src/election/core/tuning/measured.ts';
import { TimingsWatch } from '../../../src/election/node/timings-watch.ts';

const MINUTE = 60_000;

/** A leader that is checked every second. The test sets its round-trip time. */
class Watched {
  readonly codes: string[] = [];
  nowMs = 0;
  roundTrips = 0;
  leads = true;
  roundTripMs = 1;
  readonly #watch: TimingsWatch;

  constructor(timings: Partial<Timings> = {}) {
    this.#watch = new TimingsWatch({
      timings: parseTimings(timings),
      measurements: this,
      report: ({ code }) => this.codes.push(code),
    });
  }

  get measured(): Measured {
    const ms = this.roundTripMs;
    return { ...NOTHING_MEASURED, roundTrip: { count: 1000, p50Ms: ms, p99Ms: ms, recurringMs: ms, longestMs: ms } };
  }

  run(minutes: number): void {
    const endMs = this.nowMs + minutes * MINUTE;
    while (this.nowMs < endMs) {
      this.nowMs += 1000;
      if (this.leads) this.roundTrips += 1;
      this.#watch.check();
    }
  }
}

describe('timings that are too tight', () => {
  test('tight timings are reported at the second consecutive check that finds them, and not again for six hours', () => {
    const watched = new Watched();
    watched.roundTripMs = 300;
    watched.run(1.9);
    expect(watched.codes).toEqual([]);
    watched.run(6 * 60);
    expect(watched.codes).toEqual(['TIMINGS_TOO_TIGHT']);
    watched.run(2);
    expect(watched.codes).toEqual(['TIMINGS_TOO_TIGHT', 'TIMINGS_TOO_TIGHT']);
  });

  test('timings that are tight every other minute are not reported, but two consecutive minutes are', () => {
    const watched = new Watched();
    for (let minute = 0; minute < 60; minute++) {
      watched.roundTripMs = minute % 2 === 0 ? 300 : 1;
      watched.run(1);
    }
    expect(watched.codes).toEqual([]);
    watched.roundTripMs = 300;
    watched.run(3);
    expect(watched.codes).toEqual(['TIMINGS_TOO_TIGHT']);
  });

  test('tight timings are reported by the leader, and not by a former leader', () => {
    const watched = new Watched();
    watched.run(5);
    watched.leads = false;
    watched.roundTripMs = 300;
    watched.run(60);
    expect(watched.codes).toEqual([]);
    watched.leads = true;
    watched.run(3);
    expect(watched.codes).toEqual(['TIMINGS_TOO_TIGHT']);
  });
});

test('timings that are needlessly slack are reported once, and the defaults never are', () => {
  const slack = new Watched({ electionTimeoutMinMs: 20_000, electionTimeoutMaxMs: 40_000 });
  slack.run(48 * 60);
  expect(slack.codes).toEqual(['TIMINGS_SLACK']);
  const defaults = new Watched();
  defaults.run(48 * 60);
  expect(defaults.codes).toEqual([]);
});
