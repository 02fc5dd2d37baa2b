import { expect, test } from 'vitest';
import { LeaderContact } from '../../../../src/replica/core/raft/leader-contact.ts';

test.each([
  ['no heartbeat', false, [], 0, 0],
  ['a burst after the start', false, [0, 1, 499], 900, 900],
  ['heartbeats for the minimum election timeout', true, [0, 500], 500, 500],
  ['some lost heartbeats', true, [0, 500, 1_500], 1_500, 1_500],
  ['a freeze', false, [0, 500], 1_501, 1_501],
  ['a suspension that only the wall clock shows', false, [0, 500], 500, 1_501],
  ['a burst after a freeze', false, [0, 500, 2_000, 2_001], 2_900, 2_900],
  ['heartbeats that continue after a freeze', true, [0, 2_000, 2_500], 2_500, 2_500],
])('contact with the leader is steady after %s: %s', (_, expected, heartbeats, nowMs, wallMs) => {
  const contact = new LeaderContact({ electionTimeoutMinMs: 500, electionTimeoutMaxMs: 1_000 });
  for (const atMs of heartbeats) contact.onHeartbeat({ nowMs: atMs, wallMs: atMs });
  expect(contact.isSteady({ nowMs, wallMs })).toBe(expected);
});
