// Rule 43, recovery: what `graft status` says when nodes of two clusters with one name respond.
import { expect, test } from 'vitest';
import { AdminClient } from '../../src/client/admin-client.ts';
import { Round } from '../../src/client/cluster-status.ts';
import { STALL_MS, StallWatch } from '../../src/client/problems.ts';

function report(id: string, voters: readonly string[], node = {}, replica = {}) {
  const members = voters.map((voter) => ({ id: voter, role: 'voter' }));
  return {
    ...{ id, voters, size: voters.length, term: 5, incarnation: 1, isLeader: false, ...node },
    replica: {
      format: 2,
      clusterId: 1,
      counts: true,
      lastIndex: 9,
      commitIndex: 9,
      appliedIndex: 9,
      members,
      ...replica,
    },
  };
}

const VOTERS = ['a', 'b', 'c'];
const HELD = report('c', ['c'], { term: 2 ** 41 }, { clusterId: 2, lastIndex: 50, counts: false, isHeld: true });
const WORKING = [report('a', VOTERS, { isLeader: true, leader: 'a' }), report('b', VOTERS, { leader: 'a' })];

function roundOf(...reports): Round {
  const round = new Round('flags', undefined);
  for (const each of reports) round.add(each);
  return round;
}

test.each([
  ['has a leader', WORKING],
  ['is in an election', [report('a', VOTERS), report('b', VOTERS)]],
])('a held node is the only problem of a cluster that %s, and changes neither its term nor its voters', (_, nodes) => {
  const [status, stalls] = [roundOf(HELD, ...nodes).end(0), new StallWatch()];
  stalls.take(status, 0);
  expect(stalls.take(status, STALL_MS)).toMatchObject({
    term: 5,
    voters: VOTERS,
    troubles: [expect.stringMatching(/^c is held/)],
  });
});

test('a round goes on if the held node responds first', () => {
  expect([roundOf(HELD).hasAllVoters, roundOf(HELD, ...WORKING).hasAllVoters]).toEqual([false, true]);
});

test('a held node is not proposed as the survivor of a lost majority', () => {
  expect(roundOf(HELD, report('a', VOTERS)).end(0).troubles.at(-1)).toMatch(/force-new-cluster --dir DIR on a /);
});

test('two clusters that both work are named, and an empty directory belongs to neither', () => {
  const other = report('d', ['d'], { isLeader: true, term: 2 ** 41 }, { clusterId: 2 });
  const empty = report('e', [], {}, { clusterId: 0, lastIndex: 0 });
  expect(roundOf(...WORKING, other, empty).end(0).troubles).toEqual([
    expect.stringMatching(/^2 separate clusters .*\(a, b; d\)/),
  ]);
});

test('a backup comes from a held node only on request, even if that has applied most', async () => {
  const held = { ...HELD, replica: { ...HELD.replica, appliedIndex: 50 } };
  const save = (reports, from?: string) => {
    const status = async () => ({ nodes: reports.map((node) => ({ ...node, allowAdmin: true })) });
    const choose = (members) => {
      throw new Error(`offered ${members.map(({ id }) => id)}.`);
    };
    return new AdminClient('flags', {}, { status }).request({ op: 'snapshot', from, choose, limitMs: 1_000 });
  };
  await expect(save([held, report('a', VOTERS)])).rejects.toThrow('offered a.');
  await expect(save([held])).rejects.toMatchObject({ code: 'NO_LEADER', message: expect.stringMatching(/^c is held/) });
  await expect(save([held], 'c')).rejects.toThrow('offered c.');
});
