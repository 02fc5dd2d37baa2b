// What the page of a pool without voters says while its server is down, and afterwards.
import { expect, test } from 'vitest';
import { PoolObservation } from '../../../src/cli/dashboard/pool-observation.ts';
import { overviewOfMembers } from '../../../src/pool/client/pool-overview.ts';

const UP = { servers: [{ server: 'db:5432', leads: true, answers: true }] };
const down = (trouble = 'PostgreSQL at db:5432 does not respond') =>
  overviewOfMembers('orders', [], { servers: [], trouble, isSilent: true });

/** @param sessions those of the members that answer, by name. */
function answering(sessions: Record<string, number>) {
  const groups = [{ group: 'shard', shards: 2 }];
  const reports = Object.entries(sessions).map(([member, session]) => ({ member, session, groups, elections: [] }));
  return overviewOfMembers('orders', reports, UP);
}

const membership = ({ snapshot }: PoolObservation) =>
  snapshot.changes.map(({ text }) => text).filter((text) => /gone|joined|members/.test(text));

test.each([
  ['PostgreSQL at db:5432 does not respond', 'PostgreSQL at db:5432 does not respond'],
  ['bucket graft does not answer', 'server db:5432 does not answer; bucket graft does not answer'],
])('the server is named if the status says %j', (trouble, text) => {
  const seen = new PoolObservation(answering({ a: 1 }), 0);
  seen.take(down(trouble), 1);
  expect(seen.snapshot.troubles).toEqual([`Unreachable, so this is the last known state: ${text}`]);
});

test('members that reconnect after a restart of the server are not called gone, whatever their sessions', () => {
  const seen = new PoolObservation(answering({ a: 1, b: 2 }), 0);
  seen.take(answering({ a: 1 }), 500);
  seen.take(down(), 1_000);
  seen.take(answering({}), 60_000);
  seen.take(answering({ b: 4 }), 61_000);
  seen.take(answering({ a: 3, b: 4 }), 62_000);
  expect(membership(seen)).toEqual([]);
});

test('after an outage, a member is gone once it has been silent for five seconds', () => {
  const seen = new PoolObservation(answering({ a: 1, b: 2 }), 0);
  seen.take(down(), 6_000);
  for (const atMs of [20_000, 24_999]) seen.take(answering({ a: 1 }), atMs);
  expect(membership(seen)).toEqual([]);
  for (const atMs of [25_000, 26_000]) seen.take(answering({ a: 1 }), atMs);
  seen.take(answering({ a: 1, b: 3 }), 27_000);
  expect(membership(seen)).toEqual(['shard: b is gone', 'shard: b has joined']);
});

test('members may also reconnect after the loss of one of several servers', () => {
  const seen = new PoolObservation(answering({ a: 1, b: 2 }), 0);
  const servers = [...UP.servers, { server: 'other', leads: false, answers: false }];
  seen.take({ ...answering({ a: 1 }), servers }, 1_000);
  seen.take({ ...answering({ a: 1, b: 3 }), servers }, 2_000);
  expect(membership(seen)).toEqual([]);
});

test('without an outage, a departure is listed at once, and so is a restart under the same name', () => {
  const seen = new PoolObservation(answering({ a: 1, b: 2 }), 0);
  seen.take(answering({ a: 1, b: 3 }), 1_000);
  seen.take(answering({ a: 1 }), 2_000);
  expect(membership(seen)).toEqual(['shard: b is gone', 'shard: b has joined', 'shard: b is gone']);
});
