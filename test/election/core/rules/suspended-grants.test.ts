// Rules 8 and G7: a long grant from before a suspension can end later than a short new one by the monotonic clock,
// but earlier by wall time.
import { expect, test } from 'vitest';
import { leaseLeftMs } from '../../../../src/base/lease.ts';
import { LeaderState } from '../../../../src/election/core/leader-state.ts';
import { settle } from '../../../../src/election/core/options.ts';
import { Sleep } from '../../../../src/election/core/sleep.ts';
import { heartbeatResponse } from '../electors.ts';

const START = { nowMs: 0, wallMs: 0 };
/** The machine was suspended for 800 ms. */
const RESUMED = { nowMs: 100, wallMs: 900 };

/** A leader with a lease of 1000 ms from `START`. */
function leader() {
  const timings = { electionTimeoutMinMs: 1_000, maxClockDrift: 0 };
  const settings = settle('a', { cluster: { name: 'test', voters: ['a', 'b', 'c'] }, timings });
  return renewed(new LeaderState(settings, settings.electorate), 'b', 1_000, START);
}

function renewed(state, voter, grantMs, at) {
  state.recordResponse(heartbeatResponse({ term: 1, voter, round: state.nextRound(at), grantMs }), at);
  return state;
}

const cover = (voter, sent, leaseMs) => ({ voter, sent, leaseMs, isOver: false });

test('after a suspension, an awake leader renews its lease with a short new grant', () => {
  expect(leaseLeftMs(renewed(leader(), 'c', 500, RESUMED).leaseEnd, RESUMED)).toBe(500);
});

// With only the long cover, the lease would expire and then be revived.
test('after a suspension, a sleeping leader takes its lease from a short new cover, and keeps it on waking', () => {
  const state = leader();
  const covers = [cover('b', START, 1_000), cover('c', RESUMED, 500)];
  state.sleep = new Sleep(covers, covers, 1, START);
  expect(leaseLeftMs(state.leaseEnd, RESUMED)).toBe(500);
  state.wake();
  expect(leaseLeftMs(state.leaseEnd, RESUMED)).toBe(500);
  expect(['b', 'c'].map((id) => state.isBackedBy(id))).toEqual([false, true]);
});

test('a lease that needs two covers ends with the earlier one on each clock', () => {
  const covers = [cover('b', START, 1_000), cover('c', RESUMED, 500)];
  expect(new Sleep(covers, covers, 2, START).leaseEnd).toEqual({ endMs: 600, endWallMs: 1_000 });
});
