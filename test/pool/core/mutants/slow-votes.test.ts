// Rule P6: after a late vote, a member's candidacies wait for the voters' writes.
import { describe, expect, test } from 'vitest';
import { Stage } from '../stage.ts';
import { WithLateCandidates, WithoutWaitForSlowVotes } from './without.ts';

const VOTERS = ['v1', 'v2', 'v3'];

function stageWith(syncMs, options = {}) {
  const stage = new Stage(options).startVoters().run(600);
  for (const voter of VOTERS) stage.slowDisk(voter, syncMs);
  return stage;
}

/** Runs until `condition` holds, and returns how long that took; `Infinity` after a minute. */
function msUntil(stage, condition) {
  const startMs = stage.nowMs;
  while (!condition()) if (stage.run(1).nowMs > startMs + 60_000) return Number.POSITIVE_INFINITY;
  return stage.nowMs - startMs;
}

const msUntilLed = (stage) => msUntil(stage, () => stage.leaders().length > 0);

describe('voters with slow writes', () => {
  test.each([500, 800, 2_000, 8_000])('of %i ms elect a member after two of them', (syncMs) => {
    expect(msUntilLed(stageWith(syncMs).startMembers('m1', 'm2'))).toBeLessThan(2 * syncMs + 500);
  });

  test('mutant: elect nobody if candidacies do not wait', () => {
    const stage = stageWith(800, { makeMember: (start) => new WithoutWaitForSlowVotes(start) });
    expect(msUntilLed(stage.startMembers('m1', 'm2'))).toBe(Number.POSITIVE_INFINITY);
  });
});

describe('a member that stops receiving in its candidacy', () => {
  /** How long it holds the voters' grants from then on. */
  function heldMs(stage) {
    expect(msUntil(stage, () => stage.standsBy('v1') === 'm1')).toBeLessThan(60_000);
    for (const voter of VOTERS) stage.cut(voter, 'm1');
    return msUntil(stage, () => stage.standsBy('v1') !== 'm1');
  }

  test('frees the voters after an ordinary candidacy', () => {
    expect(heldMs(stageWith(800).startMembers('m1'))).toBeLessThan(500);
  });

  test('frees them after twice the delay, if a vote has been late', () => {
    expect(heldMs(stageWith(800).startMembers('m1').run(1_000))).toBeLessThan(2 * 800 + 500);
  });

  test('also if that vote answers a heartbeat whose send time is forgotten', () => {
    expect(heldMs(stageWith(6_000).startMembers('m1').run(6_500))).toBeLessThan(2.5 * 6_000);
  });
});

test('after a long stall of all disks, a split vote ends with an ordinary candidacy', () => {
  const stage = new Stage().startVoters('v1', 'v2').run(600).holdDisk('v1').holdDisk('v2');
  stage.startMembers('m1', 'm2').run(5_000);
  // Each member gets its late votes, and then the grant of one voter.
  for (const member of ['m1', 'm2']) for (const voter of ['v1', 'v2']) stage.hold(member, voter);
  stage.run(1_500).releaseDisk('v1').releaseDisk('v2');
  stage.release('m1', 'v1').release('m2', 'v2').run(5).release('m1', 'v2').release('m2', 'v1');
  expect(msUntilLed(stage)).toBeLessThan(1_500);
});

describe('a member that gets every message 8 s late', () => {
  /** For how much of ten seconds it holds a voter's grant. */
  function heldMs(options) {
    const stage = new Stage(options).startVoters().run(600).startMembers('m1').run(600);
    for (const voter of VOTERS) stage.delay(voter, 'm1', 8_000);
    stage.run(20_000);
    return Array.from({ length: 1_000 }, () => stage.run(10).standsBy('v1')).filter((id) => id === 'm1').length * 10;
  }

  test('leaves the voters free', () => {
    expect(heldMs({})).toBe(0);
  });

  test('mutant: occupies them, if it follows their invitations', () => {
    expect(heldMs({ makeMember: (start) => new WithLateCandidates(start) })).toBeGreaterThan(5_000);
  });
});
