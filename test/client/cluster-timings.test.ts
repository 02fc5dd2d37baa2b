// What the nodes of a cluster have measured together: the worst counts, since each of them may lead tomorrow.
import { Writable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { parseClusterName } from '../../src/base/names.ts';
import { parseTimings } from '../../src/base/timings.ts';
import { tuneLines } from '../../src/cli/commands/tune.ts';
import { Output } from '../../src/cli/output/output.ts';
import { Terminal } from '../../src/cli/output/terminal.ts';
import { Round } from '../../src/client/cluster-status.ts';
import { adviseCluster } from '../../src/client/cluster-timings.ts';
import type { NodeReport } from '../../src/transport/control/node-report.ts';
import { FAST, steady, toldReport } from './told-voters.ts';

const jobs = parseClusterName('jobs');

function round(...reports: readonly NodeReport[]) {
  const all = new Round(jobs, undefined);
  for (const each of reports) all.add(each);
  return all.end(0);
}

describe('the advice for a cluster', () => {
  test("is by the leader's timings and by the worst stall and write of any voter", () => {
    const told = adviseCluster(
      round(
        toldReport('a', { leads: true, measured: FAST }),
        toldReport('b', { measured: { eventLoopDelay: steady(300) } }),
        toldReport('c', { measured: { persist: steady(40, 1) } }),
      ),
    );
    expect(told).toMatchObject({ verdict: 'tooTight', timings: parseTimings({}) });
    expect(told?.measured).toEqual({ roundTrip: steady(1), eventLoopDelay: steady(300), persist: steady(40, 1) });
  });

  test('heeds no observer, who never leads', () => {
    const measured = { eventLoopDelay: steady(9_000) };
    const web = toldReport('web', { observer: true, timings: { electionTimeoutMaxMs: 900 }, measured });
    expect(adviseCluster(round(toldReport('a', { leads: true, measured: FAST }), web))?.verdict).toBe('fits');
  });

  test('includes former leaders, unless they led briefly and another node for long', () => {
    const leader = toldReport('a', { leads: true, measured: FAST });
    const long = toldReport('b', { measured: { roundTrip: steady(180) } });
    expect(adviseCluster(round(leader, long))?.measured.roundTrip.p99Ms).toBe(180);
    const moment = toldReport('b', { measured: { roundTrip: steady(180, 12) } });
    expect(adviseCluster(round(leader, moment))?.measured.roundTrip.p99Ms).toBe(1);
  });

  test('is available without a leader, from short-lived leaders, which is when it is needed', () => {
    const flapping = ['a', 'b', 'c'].map((id) => toldReport(id, { measured: { roundTrip: steady(440, 7) } }));
    expect(adviseCluster(round(...flapping))).toMatchObject({
      verdict: 'tooTight',
      recommended: { electionTimeoutMinMs: 4400, electionTimeoutMaxMs: 8800, heartbeatIntervalMs: 880 },
    });
  });

  test('is undefined if no voter reports its timings', () => {
    const older = { ...toldReport('a', { leads: true }), timings: undefined, measured: undefined };
    expect(adviseCluster(round(older))).toBeUndefined();
    expect(adviseCluster(round())).toBeUndefined();
  });
});

test('voters whose lease timings differ are no problem', () => {
  const leader = toldReport('b', { leads: true });
  const other = toldReport('c', {
    timings: { electionTimeoutMinMs: 400, maxClockDrift: 0.01, heartbeatIntervalMs: 50 },
  });
  const web = toldReport('web', { observer: true, timings: { electionTimeoutMaxMs: 900 } });
  expect(round(toldReport('a'), leader, other, web).troubles).toEqual([]);
});

test('is printed with the settings to use, as options of Node.start and of graft run', () => {
  const status = round(
    toldReport('a', { leads: true, measured: { ...FAST, roundTrip: steady(200) } }),
    toldReport('b', { measured: { persist: steady(3, 1) } }),
  );
  const tuned = adviseCluster(status);
  if (tuned === undefined) throw new Error('there is no advice');
  const nowhere = new Output(new Writable());
  const terminal = new Terminal({ out: nowhere, error: nowhere, env: {}, json: false, noColor: true });
  expect(tuneLines(status, tuned, terminal)).toEqual([
    'jobs: a leads, term 4; the timings are too tight',
    '',
    '                      current  recommended  graft run',
    'electionTimeoutMinMs  500      2000         --election-timeout-min',
    'electionTimeoutMaxMs  1000     4000         --election-timeout-max',
    'heartbeatIntervalMs   100      400          --heartbeat-interval',
    '',
    'measured          by  samples  p50     p99     recurring  max',
    'round trip        a   1000     200 ms  200 ms  200 ms     200 ms',
    'event loop delay  a   1000     5.0 ms  5.0 ms  5.0 ms     5.0 ms',
    'write             a   1        2.0 ms  2.0 ms  2.0 ms     2.0 ms',
    '                  b   1        3.0 ms  3.0 ms  3.0 ms     3.0 ms',
    '',
    'no answer from c',
    '',
    'lease                 2 heartbeat intervals of 100 ms + round trip 200 ms + stall of the event loop 5 ms = 405 ms, ' +
      'within the lease of 452 ms: the leader survives one lost heartbeat',
    'election              an election is 3 round trips of 200 ms + 2 writes of 3 ms = 606 ms, more than ' +
      'electionTimeoutMinMs 500 ms: another candidate starts before it ends',
    'electionTimeoutMinMs  2000 ms: 10 round trips of 200 ms, so that network delays cause no election',
    'electionTimeoutMaxMs  4000 ms: 2 times electionTimeoutMinMs, so that votes rarely split',
    'heartbeatIntervalMs   400 ms: 4.5 heartbeats in each lease of 1809 ms',
    '',
    'set on all nodes: ' +
      'timings: { electionTimeoutMinMs: 2000, electionTimeoutMaxMs: 4000, heartbeatIntervalMs: 400 }',
    'restart one node at a time, and wait for graft status to exit with 0 after each',
  ]);
});

test('during a rollout the shortest timings are judged, and afterwards the leases that they cost no longer count', () => {
  const leader = toldReport('a', { leads: true, timings: 'relaxed', measured: { ...FAST, leaseGap: steady(800, 5) } });
  const status = round(leader, toldReport('b'));
  const text = tuneLines(status, adviseCluster(status), { paint: (_style, each) => each }).join('\n');
  expect(text).toMatch(/too tight.*\na +3000 +6000 +300\nb +500 +1000 +100\n.*restart one node at a time/s);
  expect(adviseCluster(round(leader, toldReport('b', { timings: 'relaxed' })))?.verdict).toBe('fits');
});
