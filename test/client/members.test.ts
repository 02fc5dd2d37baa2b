// What the client, graft status, graft watch and the dashboard make of the members that replicas report.
import { expect, test } from 'vitest';
import { Observation } from '../../src/cli/dashboard/observation.ts';
import { membersOf, roleText } from '../../src/cli/dashboard/page/members.ts';
import { changeText, memberLines } from '../../src/cli/text/cluster-text.ts';
import { changesBetween } from '../../src/client/cluster-status.ts';
import { following, leading, statusOf } from '../cli/dashboard/reports.ts';

/** The reports of the running members. `a` leads. The client was given the voters a, b and c. */
function clusterOf(roles: Readonly<Record<string, string>>, { down = '', hasLeader = true } = {}) {
  const members = Object.entries(roles).map(([id, role]) => ({
    ...{ id, role, isLeader: id === 'a', isActive: !down.includes(id), entriesBehind: role === 'staging' ? 7 : 0 },
  }));
  const voters = members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  const reports = members.flatMap(({ id, role, isActive }) => {
    const replica = {
      counts: role === 'voter',
      lastIndex: 9,
      commitIndex: 9,
      appliedIndex: 9,
      role,
      members,
      format: 2,
    };
    const more = { voters, size: voters.length, replica } as never;
    return isActive ? [id === 'a' && hasLeader ? leading(id, 1, more) : following(id, 'a', 1, more)] : [];
  });
  return statusOf(1, ...reports);
}

test('the voters are those of the log, even if the client was given the founders', () => {
  for (const hasLeader of [true, false]) {
    const status = clusterOf({ a: 'voter', d: 'voter', e: 'voter' }, { down: 'e', hasLeader });
    expect(status).toMatchObject({ voters: ['a', 'd', 'e'], missing: ['e'], troubles: [] });
  }
});

test('a learner is no problem unless it is silent; a staging member is one until it votes', () => {
  expect(clusterOf({ a: 'voter', d: 'learner' }).troubles).toEqual([]);
  expect(clusterOf({ a: 'voter', d: 'learner' }, { down: 'd' })).toMatchObject({
    missing: [],
    troubles: ['the learner d is silent: start or remove it'],
  });
  expect(clusterOf({ a: 'voter', d: 'staging' }).troubles).toEqual([expect.stringContaining('it is catching up')]);
});

test('watch names who joins, is promoted and is removed', () => {
  const now = clusterOf({ a: 'voter', c: 'voter', d: 'learner' });
  const changes = changesBetween(clusterOf({ a: 'voter', b: 'voter', c: 'staging' }), now);
  const texts = changes
    .filter(({ kind }) => kind === 'member')
    .map((change) => changeText(change, now, { paint: (_style, text) => text }));
  expect(texts).toEqual(['b was removed', 'c: staging -> voter', 'd has joined: learner']);
});

test('the dashboard shows each role, and the lag that the leader reports', () => {
  const observation = new Observation(0);
  observation.take(clusterOf({ a: 'voter', c: 'staging', d: 'learner' }));
  const shown = membersOf(observation.snapshot(1, 0)).map((one) => [roleText(one), one.node?.replica?.entriesBehind]);
  expect(shown).toEqual([
    ['leads', 0],
    ['staging', 7],
    ['learner', 0],
  ]);
});

test('the list of members shows how much of a snapshot has arrived', () => {
  const members = [{ id: 'c', role: 'staging', entriesBehind: 7, snapshot: { bytes: 450, totalBytes: 1_000 } }];
  const lines = memberLines({ cluster: 'flags', leader: 'a', members }, { paint: (_style, text) => text });
  expect(lines.at(-1)).toContain('7 (snapshot 45%)');
});
