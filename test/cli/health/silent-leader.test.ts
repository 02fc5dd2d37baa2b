// A leader that does not answer the client, such as a Go node or a slow one, is not the same as no leader.
import { expect, test } from 'vitest';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { clusterVerdict } from '../../../src/client/cluster-verdict.ts';
import { following, leading, statusOf } from '../dashboard/reports.ts';

const [b, c] = ['b', 'c'].map((id) => following(id, 'a', 1));
const replica = { counts: true, lastIndex: 9, commitIndex: 9, appliedIndex: 9 };

test.each([
  ['both followers name it', [b, c]],
  ['only one follower answers', [b]],
  ['only one replica answers', [{ ...b, replica }]],
  ['a voter that is cut off campaigns', [b, { id: 'c', term: 7 }]],
])('the leader is silent, and nobody is told to start it or to recover, if %s', (_name, reports) => {
  const status = statusOf(0, ...reports);
  const verdict = clusterVerdict(status);
  expect(status).toMatchObject({ leader: undefined, silentLeader: 'a', troubles: [] });
  expect(verdict).toMatchObject({ severity: 'degraded', headline: 'Leader a does not answer' });
  expect(verdict.findings.filter(({ subject }) => subject.includes('a'))).toMatchObject([{ code: 'leaderSilent' }]);
});

test.each([
  ['the followers have timed out', [{ id: 'b' }, { id: 'c' }]],
  ['the named node says that it does not lead', [{ id: 'a' }, b, c]],
  ['a majority does not follow it', [{ id: 'b' }, { id: 'c' }, following('web', 'a', 1, { observer: true })]],
])('nobody leads if %s', (_name, reports) => {
  expect(clusterVerdict(statusOf(0, ...reports))).toMatchObject({ severity: 'outage', headline: 'Nobody leads' });
});

test.each([
  ['answers again', 1_500, [leading('a', 1), b, c], ['leader a', 'unseen a', 'leader a'], 'a leads term 1'],
  ['is replaced', 1_500, [leading('b', 2)], ['leader a', 'nobody null', 'leader b'], 'b leads term 2'],
  ['is not replaced', 1_500, [{ id: 'b' }], ['leader a', 'nobody null'], 'nobody leads'],
  ['dies much later', 60_000, [{ id: 'b' }], ['leader a', 'unseen a', 'nobody null'], 'nobody leads'],
])('the history of a leader that falls silent and %s', (_name, atMs, reports, expected, lastChange) => {
  const observation = new Observation(0);
  observation.take(statusOf(0, leading('a', 1), b, c));
  observation.take(statusOf(1_000, b, c));
  observation.take(statusOf(atMs, ...reports));
  const { periods, changes } = observation.snapshot(atMs, 0);
  expect(periods.map(({ kind, leader }) => `${kind} ${leader}`)).toEqual(expected);
  const texts = changes.filter(({ kind }) => kind === 'leader').map(({ text }) => text);
  expect(texts).toEqual(['a leads term 1', 'leader a does not answer', lastChange]);
});

test.each([
  [true, 0, 'degraded'],
  [true, 1, 'outage'],
  [false, 0, 'outage'],
])(
  'groups led by a host that does not answer (active: %s, reported leaderless: %i): %s',
  (isActive, noLeader, severity) => {
    const groups = { listed: 6, leading: 2, retiring: [], unhealthy: [], problems: { noLeader } };
    const members = [{ id: 'c', role: 'voter', isActive }];
    const status = statusOf(0, leading('a', 1, { groups, replica: { ...replica, members } }), {
      ...b,
      groups,
      replica,
    });
    expect(clusterVerdict(status).severity).toBe(severity);
  },
);
