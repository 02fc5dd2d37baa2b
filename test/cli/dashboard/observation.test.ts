// The history that graft dashboard collects: leaders, changes, missing nodes.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { Observation, PollTimeout } from '../../../src/cli/dashboard/observation.ts';
import { following, leading, statusOf } from './reports.ts';

const ALL = statusOf(1_000, leading('a', 1, { heir: 'b' }), following('b', 'a', 1), following('c', 'a', 1));

/** `a` dies, nobody leads, and then `b` leads. */
function failover(): Observation {
  const observation = new Observation(500);
  observation.take(ALL);
  observation.take(statusOf(2_000, { id: 'b', term: 1 }, { id: 'c', term: 1 }));
  observation.take(statusOf(2_400, leading('b', 2), following('c', 'b', 2)));
  return observation;
}

describe('a failover', () => {
  test('has three periods: the old leader, no leader, and the new leader, which still lasts', () => {
    expect(failover().snapshot(2_500, 5).periods).toEqual([
      { kind: 'leader', leader: 'a', term: 1, sinceMs: 1_000, untilMs: 2_000 },
      { kind: 'nobody', leader: null, term: 1, sinceMs: 2_000, untilMs: 2_400 },
      { kind: 'leader', leader: 'b', term: 2, sinceMs: 2_400, untilMs: null },
    ]);
  });

  test('has the missing voter, and the changes in the words of graft watch', () => {
    const { leader, term, missing, nodes, changes, ageMs } = failover().snapshot(2_500, 5);
    expect({ leader, term, missing, ageMs }).toEqual({ leader: 'b', term: 2, missing: ['a'], ageMs: 5 });
    expect(nodes.map(({ id }) => id)).toEqual(['b', 'c']);
    expect(changes.map(({ text }) => text)).toEqual([
      ...['a leads term 1', 'a answers', 'b answers', 'c answers'],
      ...['nobody leads', 'a does not answer'],
      ...['b leads term 2', 'b: FOLLOWER -> LEADER in term 2'],
    ]);
  });

  test('twin: rounds without a change add nothing', () => {
    const observation = new Observation(500);
    observation.take(ALL);
    const before = observation.snapshot(1_000, 5);
    observation.take({ ...ALL, atMs: 1_250 });
    expect(observation.snapshot(1_000, 5)).toEqual(before);
  });
});

test('a leader of two terms in a row has two periods', () => {
  const observation = new Observation(0);
  observation.take(statusOf(1, leading('a', 1)));
  observation.take(statusOf(2, leading('a', 2)));
  expect(observation.snapshot(2, 0).periods.map(({ term, untilMs }) => [term, untilMs])).toEqual([
    [1, 2],
    [2, null],
  ]);
});

test('a clock that is set back makes no period end before it began', () => {
  const observation = new Observation(0);
  observation.take(statusOf(9_000, leading('a', 1)));
  observation.take(statusOf(2_000, leading('b', 2)));
  expect(observation.snapshot(2_000, 0).periods[0]).toMatchObject({ sinceMs: 9_000, untilMs: 9_000 });
});

test('without a leader, several terms are one period', () => {
  const observation = new Observation(0);
  for (const term of [1, 2, 3]) observation.take(statusOf(term, { id: 'a', term }));
  expect(observation.snapshot(3, 0).periods).toEqual([
    { kind: 'nobody', leader: null, term: 1, sinceMs: 1, untilMs: null },
  ]);
});

describe('while the cluster cannot be asked', () => {
  test('there is a period for it, the last known state stays, and the reason is listed once', () => {
    const observation = new Observation(0);
    observation.take(ALL);
    observation.recordOutage('the server is away', 2_000);
    observation.recordOutage('the server is away', 2_250);
    const lost = observation.snapshot(2_250, 1_250);
    expect(lost).toMatchObject({ obstacle: 'the server is away', leader: 'a', ageMs: 1_250 });
    expect(lost.periods.at(-1)).toEqual({ kind: 'unseen', leader: null, term: 1, sinceMs: 2_000, untilMs: null });
    expect(lost.changes.filter(({ kind }) => kind === 'obstacle')).toHaveLength(1);
    observation.take({ ...ALL, atMs: 3_000 });
    const back = observation.snapshot(3_000, 5);
    expect(back.obstacle).toBeNull();
    expect(back.periods.map(({ kind }) => kind)).toEqual(['leader', 'unseen', 'leader']);
  });
});

test('if no node answers, the leader is unknown, and that is no period without a leader', () => {
  const observation = new Observation(0);
  observation.take(ALL);
  observation.take(statusOf(2_000));
  observation.take({ ...ALL, atMs: 3_000 });
  const { periods, obstacle } = observation.snapshot(3_000, 5);
  expect([obstacle, periods.map(({ kind }) => kind)]).toEqual([null, ['leader', 'unseen', 'leader']]);
});

describe('the history is limited', () => {
  test('after ten thousand changes of leader: the newest periods and changes', () => {
    const observation = new Observation(0);
    for (let term = 1; term <= 10_000; term++) {
      const leader = term % 2 === 0 ? 'a' : 'b';
      observation.take(statusOf(term, leading(leader, term)));
    }
    const { periods, changes } = observation.snapshot(10_000, 0);
    expect([periods.length, changes.length]).toEqual([64, 40]);
    expect(periods.at(-1)).toMatchObject({ leader: 'a', term: 10_000 });
  });

  test('with answers of more nodes than any cluster has', () => {
    const observation = new Observation(0);
    const crowd = Array.from({ length: 1_000 }, (_, index) => following(`n${index}`, 'a', 1, { observer: true }));
    observation.take(statusOf(1, leading('a', 1), ...crowd));
    const { nodes, unshownNodes } = observation.snapshot(1, 0);
    expect([nodes.length, unshownNodes]).toEqual([300, 701]);
  });

  test('and shows the leader and the voters before a great number of observers', () => {
    const observation = new Observation(0);
    const crowd = Array.from({ length: 1_000 }, (_, index) => following(`a${index}`, 'c', 1, { observer: true }));
    observation.take(statusOf(1, ...crowd, following('b', 'c', 1), leading('c', 1)));
    const { nodes } = observation.snapshot(1, 0);
    expect(nodes.slice(0, 2).map(({ id }) => id)).toEqual(['c', 'b']);
  });

  test('with countless problems that each name hundreds of voters', () => {
    const voters = Array.from({ length: 255 }, (_, index) => parseNodeId(`voter-${index}`, 'id'));
    const observation = new Observation(0);
    observation.take(statusOf(1, ...voters.map((id) => following(id, 'a', 1, { voters }))));
    const { troubles, changes } = observation.snapshot(1, 0);
    expect(troubles).toHaveLength(40);
    for (const text of [...troubles, ...changes.map((change) => change.text)]) {
      expect(text.length).toBeLessThanOrEqual(400);
    }
  });
});

test('the lease is shown in proportion to the longest one of this leadership', () => {
  const observation = new Observation(0);
  const longest = (leaseLeftMs: number, term: number) => {
    observation.take(statusOf(1, leading('a', term, { leaseLeftMs })));
    return observation.snapshot(1, 0).longestLeaseMs;
  };
  expect([longest(300, 1), longest(440, 1), longest(350, 1), longest(200, 2)]).toEqual([300, 440, 440, 200]);
});

test('in interop mode there is no lease, and none is shown', () => {
  const observation = new Observation(0);
  observation.take(statusOf(1, leading('a', 1, { leaseLeftMs: Number.POSITIVE_INFINITY })));
  const { longestLeaseMs, nodes } = observation.snapshot(1, 0);
  expect([longestLeaseMs, nodes[0]?.leaseLeftMs]).toEqual([0, null]);
});

describe('the limit of a round is', () => {
  /** Returns the limits of the requests of one poll, in which `b` and `c` need these times to respond. */
  async function limitsOf(timeout: PollTimeout, b: number, c: number): Promise<number[]> {
    const limits: number[] = [];
    const followers = Object.entries({ b, c }).map(([id, roundTripMs]) => following(id, 'a', 1, { roundTripMs }));
    await timeout.poll(async (limitMs) => {
      limits.push(limitMs);
      return statusOf(1, leading('a', 1), ...followers.filter(({ roundTripMs }) => roundTripMs < limitMs));
    });
    return limits;
  }
  const DEAD = Number.POSITIVE_INFINITY;

  test('the full one at first, and then as long as the answering nodes need; less if one is silent anyway', async () => {
    const timeout = new PollTimeout(1_000, { isPatient: false });
    expect(await limitsOf(timeout, 2, 2)).toEqual([1_000]);
    expect(await limitsOf(timeout, 10, DEAD)).toEqual([300]);
    expect(await limitsOf(timeout, 150, DEAD)).toEqual([200]);
    expect(await limitsOf(timeout, 150, DEAD)).toEqual([600]);
  });

  test('the full one again if nobody answers', async () => {
    const timeout = new PollTimeout(1_000, { isPatient: false });
    await timeout.poll(async () => statusOf(1));
    expect(await limitsOf(timeout, 2, 2)).toEqual([1_000]);
  });

  test('with --timeout, the full one only for a node that answered the previous poll', async () => {
    const timeout = new PollTimeout(5_000, { isPatient: true });
    await limitsOf(timeout, 2, 2);
    expect(await limitsOf(timeout, 2, DEAD)).toEqual([300, 5_000]);
    expect(await limitsOf(timeout, 2, DEAD)).toEqual([200]);
    expect(await limitsOf(timeout, 400, DEAD)).toEqual([200, 5_000]);
    expect(await limitsOf(timeout, 400, DEAD)).toEqual([1_600]);
  });

  test('long enough for a silent node that has come back slow, after forty polls', async () => {
    const timeout = new PollTimeout(5_000, { isPatient: true });
    await limitsOf(timeout, 2, DEAD);
    for (let round = 1; round < 40; round++) await limitsOf(timeout, 2, 400);
    expect(await limitsOf(timeout, 2, 400)).toEqual([1_600]);
  });

  test('never the full one because of a dead node', async () => {
    const timeout = new PollTimeout(5_000, { isPatient: true });
    await limitsOf(timeout, 2, DEAD);
    const short = statusOf(1, leading('a', 1), following('b', 'a', 1));
    const ask = (limitMs: number) => (limitMs < 5_000 ? Promise.resolve(short) : new Promise(() => undefined));
    for (let round = 0; round < 80; round++) expect(await timeout.poll(ask)).toBe(short);
  });
});

test('a snapshot has the state of the log of a replica; twin: null for any other node', () => {
  const observation = new Observation(0);
  const replica = { counts: true, lastIndex: 9, commitIndex: 8, appliedIndex: 7 };
  observation.take(statusOf(1_000, leading('a', 1, { replica }), following('b', 'a', 1)));
  expect(observation.snapshot(1_000, 5).nodes.map((node) => node.replica)).toEqual([replica, null]);
});

test('a replica that catches up has its lag, and its share of the snapshot that the leader sends', () => {
  const observation = new Observation(0);
  const replica = { counts: true, lastIndex: 9, commitIndex: 8, appliedIndex: 7 };
  const members = [{ id: 'b', role: 'staging', entriesBehind: 8, snapshot: { bytes: 3, totalBytes: 8 } }];
  const status = statusOf(1_000, leading('a', 1, { replica }), following('b', 'a', 1, { replica }));
  observation.take({ ...status, members });
  expect(observation.snapshot(1_000, 5).nodes[1]?.replica).toMatchObject({ entriesBehind: 8, snapshotPercent: 37 });
});

test('the groups of hosts are counted, and the unhealthy ones named', () => {
  const none = { failed: 0, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0, underReplicated: 0 };
  const healthy = {
    ...{ listed: 900, maxGroups: 5_000, local: 900, leading: 400, resting: 800, queued: 0, diskBytes: 1 },
    ...{ problems: none, unhealthy: [], retiring: [parseNodeId('c')] },
  };
  const sick = { ...healthy, problems: { ...none, noLeader: 100 }, unhealthy: [{ name: 't1', problem: 'noLeader' }] };
  const observation = new Observation(0);
  observation.take(ALL);
  expect(observation.snapshot(1, 1)).not.toHaveProperty('groups');
  observation.take(statusOf(2_000, leading('a', 1, { groups: healthy }), following('b', 'a', 1, { groups: sick })));
  const { groups, troubles } = observation.snapshot(2_000, 1);
  expect(groups).toEqual({
    headline: '900 of at most 5000 groups; these hosts lead 800',
    rows: [
      ['host', 'groups', 'leading', 'resting', 'queued', 'unhealthy', 'log'],
      ['a', '900', '400', '800', '0', '0', '1 MiB'],
      ['b', '900', '400', '800', '0', '100', '1 MiB'],
    ],
    unhealthy: ['b: 100 without a leader: "t1", …'],
  });
  expect(troubles).toEqual([
    expect.stringMatching(/^some groups have no leader/),
    expect.stringMatching(/^host c does not answer/),
    expect.stringMatching(/^c is being removed/),
  ]);
});

test.each([
  ['by name', ALL, ['a', 'b', 'c'], 0],
  ['by their number', { ...statusOf(1, leading('a', 1)), voters: undefined, missing: [], missingCount: 2 }, ['a'], 2],
])('if no node answers, the term and the voters stay, if those are known %s', (_, last, missing, unnamedMissing) => {
  const observation = new Observation(0);
  observation.take(last);
  for (const atMs of [2_000, 3_000]) {
    observation.take({ ...statusOf(atMs), voters: undefined, missing: [], missingCount: 0 });
    const snapshot = observation.snapshot(atMs, 5);
    expect(snapshot).toMatchObject({ term: 1, nodes: [], missing, unnamedMissing });
    expect(snapshot.changes.map(({ text }) => text)).not.toContain('nobody leads');
  }
});
