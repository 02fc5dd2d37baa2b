// The rows of replicas that lag or do not answer.
import { expect, test } from 'vitest';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { membersOf } from '../../../src/cli/dashboard/page/members.ts';
import { following, leading, statusOf } from './reports.ts';

/** The leader commits one entry each millisecond. */
function laggingAfter(appliedOfC: (commitIndex: number) => number): readonly string[] {
  const observation = new Observation(0);
  for (let atMs = 10_000; atMs <= 15_000; atMs += 250) {
    const log = (appliedIndex: number) => ({
      replica: { counts: true, lastIndex: atMs, commitIndex: atMs, appliedIndex },
    });
    const followers = [following('b', 'a', 1, log(atMs - 500)), following('c', 'a', 1, log(appliedOfC(atMs)))];
    observation.take(statusOf(atMs, leading('a', 1, log(atMs)), ...followers));
  }
  return observation.snapshot(0, 0).nodes.flatMap(({ id, isLagging }) => (isLagging ? id : []));
}

test('a replica lags if it is seconds behind, whether or not it makes progress', () => {
  expect([() => 10_000, (index) => index - 5_000, (index) => index - 1].map(laggingAfter)).toEqual([['c'], ['c'], []]);
});

test('a learner that does not answer keeps its row, also if nobody answers, and is no missing voter', () => {
  const members = [...'abcd'].map((id) => ({ id, role: id === 'd' ? 'learner' : 'voter' }));
  const observation = new Observation(0);
  observation.take({ ...statusOf(1, leading('a', 1), following('b', 'a', 1), following('c', 'a', 1)), members });
  const lastRow = () => membersOf(observation.snapshot(0, 0)).at(-1);
  expect([lastRow(), observation.snapshot(0, 0).missing]).toMatchObject([{ id: 'd', role: 'missing' }, []]);
  observation.take(statusOf(2));
  expect(lastRow()).toMatchObject({ id: 'd', role: 'missing' });
});
