// Rule P11 (limits): a pool with little CPU to spare recovers from the loss of all its leases.
import { describe, expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import { Stage, type StageOptions } from '../stage.ts';
import { WithoutHeartbeatWindow, WithoutInvitationBackoff } from './without.ts';

const VOTERS = ['v1', 'v2', 'v3', 'v4', 'v5'];
const MEMBERS = ['m1', 'm2', 'm3', 'm4'];
const ELECTIONS = Array.from({ length: 20 }, (_, index) => parseElectionName(`job-${index}`));
const GROUP = { group: parseElectionName('shard'), shards: 200 };
const TOTAL = 1 + ELECTIONS.length + GROUP.shards;

/** Slows some processes down, pauses the members for a second, and counts the leaders ten seconds later. */
function ledAfterPause(
  slow: readonly string[],
  messageMs: number,
  options: StageOptions = {},
  shards = GROUP.shards,
): number {
  const stage = new Stage({ voters: VOTERS, ...options }).startVoters().startMembers(...MEMBERS);
  const countLed = () => MEMBERS.flatMap((name) => stage.ledBy(name)).length;
  for (const name of MEMBERS) {
    for (const election of ELECTIONS) stage.tell(name, { kind: 'join', election });
    stage.tell(name, { kind: 'joinGroup', group: { ...GROUP, shards } });
  }
  stage.run(2_000);
  for (const name of slow) stage.slowDown(name, { messageMs, effortMs: messageMs / 50 });
  expect(stage.run(2_000).events).toHaveLength(1 + ELECTIONS.length + shards);
  for (const [index, name] of MEMBERS.entries()) stage.pause(name, 1_000 + 70 * index);
  stage.run(900);
  expect(countLed()).toBe(0);
  expect(stage.run(10_000).overlaps).toEqual([]);
  return countLed();
}

describe('after a pause of all members', () => {
  const all = [...VOTERS, ...MEMBERS];

  test.each([
    ['the voters', 10, VOTERS],
    ['the members', 6, MEMBERS],
    ['all processes', 5, all],
  ])('all elections are led again, though %s need %i ms for a message', (_, messageMs, slow) => {
    expect(ledAfterPause(slow, messageMs)).toBe(TOTAL);
  });

  test('so are 1,000 shards, which are too many for one round of votes', () => {
    expect(ledAfterPause(all, 5, {}, 1_000)).toBe(1 + ELECTIONS.length + 1_000);
  });

  test('mutant: none of those is led if voters invite without backoff', () => {
    expect(ledAfterPause(all, 5, { makeVoter: (start) => new WithoutInvitationBackoff(start) }, 1_000)).toBe(0);
  });

  test('mutant: none is led if members send early heartbeats without limit', () => {
    expect(ledAfterPause(all, 5, { makeMember: (start) => new WithoutHeartbeatWindow(start) })).toBe(0);
  });
});

test('candidacies that start together draw one timeout', () => {
  let draws = 0;
  const rng = { next: () => ++draws / 100 };
  const stage = new Stage({ makeMember: (start) => new MemberRules({ ...start, rng }) });
  stage.startVoters().startMembers('m1');
  for (const election of ELECTIONS) stage.tell('m1', { kind: 'join', election });
  expect(stage.run(1_000).ledBy('m1')).toHaveLength(1 + ELECTIONS.length);
  expect(draws).toBe(1);
});

test('the wait for room in the heartbeat window does not count toward the candidacy timeout', () => {
  const stage = new Stage({ voters: ['v1'] }).startVoters().startMembers('m1').run(1_000);
  const [job] = ELECTIONS;
  // The voter invites 30 ms after the first claim. The next three heartbeats fill the window.
  stage.tell('m1', { kind: 'join', election: job }).run(25).hold('m1', 'v1');
  for (const election of ELECTIONS.slice(1, 4)) stage.tell('m1', { kind: 'join', election });
  // The timeout is 226 ms here.
  expect(stage.run(290).release('m1', 'v1').run(1).ledBy('m1')).toContain(job);
});
