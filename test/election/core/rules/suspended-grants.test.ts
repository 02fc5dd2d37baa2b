// Rules 8 and G7: after a suspension, a long grant from before it ends later than a short new one only by the monotonic clock.
import { expect, test } from 'vitest';
import { leaseLeftMs } from '../../../../src/base/lease.js';
import { LeaderState } from '../../../../src/election/core/leader-state.js';
import { settle } from '../../../../src/election/core/options.js';
import { Sleep } from '../../../../src/election/core/sleep.js';
import { heartbeatResponse } from '../electors.js';

const START = { nowMs: 0, wallMs: 0 };
/** The machine was suspended for 800 ms. */
const RESUMED = { nowMs: 100, wallMs: 900 };

/** It has a lease of 1000 ms from the start. */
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

test('an awake leader renews by the short grant', () => {
  expect(leaseLeftMs(renewed(leader(), 'c', 500, RESUMED).leaseEnd, RESUMED)).toBe(500);
});

test('a sleeping leader counts the short cover, or its lease would lapse and return, and keeps that when it wakes', () => {
  const state = leader();
  const covers = [cover('b', START, 1_000), cover('c', RESUMED, 500)];
  state.sleep = new Sleep(covers, covers, 1, START);
  expect(leaseLeftMs(state.leaseEnd, RESUMED)).toBe(500);
  state.wake();
  expect(leaseLeftMs(state.leaseEnd, RESUMED)).toBe(500);
  expect(['b', 'c'].map((id) => state.isBackedBy(id))).toEqual([false, true]);
});

test('a lease that needs both covers ends with the first on each clock', () => {
  const covers = [cover('b', START, 1_000), cover('c', RESUMED, 500)];
  expect(new Sleep(covers, covers, 2, START).leaseEnd).toEqual({ endMs: 600, endWallMs: 1_000 });
});
