import { afterEach, expect, test, vi } from 'vitest';
import { LeaderState } from '../../../src/election/core/leader-state.ts';
import { Cluster } from './cluster.ts';

/** Makes the round trips to this id longer than the interval between heartbeats. */
function moveAway(cluster: Cluster, id: string, roundTripMs = 150): void {
  cluster.delay(({ from, to }) => from.id === id || to.id === id, roundTripMs / 2);
}

afterEach(() => void vi.restoreAllMocks());

test.each([1, 2])('in format %i, a distant voter that has lost its disk votes again', async (format) => {
  const cluster = new Cluster();
  const [, , c] = await cluster.found('abc', () => ({ isOld: format === 1 }));
  moveAway(cluster, 'c');
  c.kill();
  const empty = await cluster.start('c', c.options);
  await cluster.until(() => empty.role === 'voter');
  expect(empty.map.peek('first')).toBe(true);
});

test('a distant replica that joins is promoted', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('abc');
  moveAway(cluster, 'd');
  await cluster.join('d');
  expect(a.roles).toBe('a b c d');
});

test.each([110, 150, 240])('a cluster of one grows by a voter that is %i ms away, and keeps its leader', async (ms) => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const { term } = a.status;
  moveAway(cluster, 'b', ms);
  await cluster.join('b');
  await cluster.write('second');
  await cluster.run(2_000);
  expect([a.roles, a.isLeader, a.status.term, a.codes]).toEqual(['a b', true, term, []]);
});

test('mutant: a leader that renews its lease all the time never promotes a distant second voter', async () => {
  vi.spyOn(LeaderState.prototype, 'pauseRenewal').mockImplementation(() => undefined);
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  moveAway(cluster, 'b');
  await cluster.start('b', { join: true });
  await cluster.run(5_000);
  expect(a.roles).toBe('a b:staging');
});

test.each([['b'], ['a'], ['a', 'b']])(
  'near voters can be removed, so that a distant one is needed: %s',
  async (...ids) => {
    const cluster = new Cluster();
    const [, , c] = await cluster.found('abc');
    moveAway(cluster, 'c', 240);
    await cluster.run(500);
    await cluster.settled(c.members.remove(...ids));
    await cluster.write('second', c);
    expect([c.roles, cluster.mostLeaders]).toEqual([[...'abc'].filter((id) => !ids.includes(id)).join(' '), 1]);
  },
);

test('a leader that waits for a distant voter keeps its lease if that one dies', async () => {
  const cluster = new Cluster();
  const [a, , c] = await cluster.found('abc', () => ({ timeoutMs: 2_000 }));
  const { term } = a.status;
  moveAway(cluster, 'c', 240);
  await cluster.run(500);
  c.kill();
  expect(await cluster.outcome(a.members.remove('b'))).toBe('UNSAFE_CHANGE');
  expect([a.roles, a.isLeader, a.status.term]).toEqual(['a b c', true, term]);
});

const ADVICE = { code: 'UNSAFE_CHANGE', message: expect.stringMatching(/round trip to b .*electionTimeoutMinMs/) };

test.each([300, 700])(
  'a voter that is %i ms away is too far for the lease, and the errors say what to set',
  async (ms) => {
    const cluster = new Cluster();
    const [a] = await cluster.found('a');
    moveAway(cluster, 'b', ms);
    await cluster.start('b', { join: true });
    await cluster.until(() => a.errors.length > 0);
    await expect(cluster.settled(a.members.promote('b'))).rejects.toMatchObject(ADVICE);
    expect(a.errors).toMatchObject([ADVICE]);
    expect([a.roles, a.isLeader]).toEqual(['a b:staging', true]);
  },
);

test('a removal that needs a voter that is too far says what to set', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('abc');
  moveAway(cluster, 'b', 300);
  await expect(cluster.settled(a.members.remove('c'))).rejects.toMatchObject(ADVICE);
});

test('with a longer election timeout, a voter that is 700 ms away joins', async () => {
  const cluster = new Cluster();
  const timings = { electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 3_000 };
  const [a] = await cluster.found('a', () => ({ timings }));
  moveAway(cluster, 'b', 700);
  await cluster.join('b', { timings });
  await cluster.write('second');
  expect([a.roles, a.codes]).toEqual(['a b', []]);
});
