// What the CLI makes of the answers of two voter sets (rule P13), and of clones (rule P14).
import { expect, test } from 'vitest';
import { poolTroublesOf } from '../../src/pool/client/voter-health.ts';
import { VoterReports } from '../../src/pool/client/voter-reports.ts';
import { seenSpread, voterReport } from './pool-reports.ts';

const NAMES = ['v1', 'v2', 'v3'];
const MEETING = { list: undefined, hasBegun: false, membership: 'meeting', votes: false };

function setOf(voters, number, led, more = {}) {
  const list = { number, seats: voters.map((voter, index) => ({ voter, journal: 10 * number + index })) };
  return voters.map((voter) => voterReport(voter, seenSpread([led]), { voters, list, listNumber: number, ...more }));
}

function taken(...answers) {
  const reports = new VoterReports();
  for (const report of answers.flat()) reports.add(report);
  return reports;
}

test.each([
  ['a single voter', setOf(['dev'], 9, 0), 'dev'],
  ['a single voter of an earlier release', setOf(['dev'], 9, 0, { list: undefined }), 'dev'],
  ['a voter that waits for a first start', setOf(['w1'], 0, 0, { ...MEETING, foreignVoters: NAMES }), 'w1'],
  ['three voters with the same names', setOf(NAMES, 9, 0), 'v1, v2, v3'],
])('%s is named as foreign, and is not shown', (_name, stray, names) => {
  const { all } = taken(stray, setOf(NAMES, 5, 90));
  expect(all.map(({ voter, listNumber }) => [voter, listNumber])).toEqual(NAMES.map((voter) => [voter, 5]));
  expect(poolTroublesOf(all)).toEqual([expect.stringMatching(`^FOREIGN_VOTER: .*\\(${names}\\)`)]);
});

test('the answer of a stray voter does not end the wait for the others', () => {
  const stray = setOf(['dev'], 9, 0, { foreignVoters: NAMES });
  const own = setOf(NAMES, 5, 90, { foreignVoters: ['dev'] });
  expect([taken(stray), taken(own), taken(stray, own)].map(({ isComplete }) => isComplete)).toEqual([
    false,
    false,
    true,
  ]);
});

test('voters of an earlier release belong to the set of their upgraded peers', () => {
  const [first, ...others] = setOf(NAMES, 5, 90);
  const { all, isComplete } = taken({ ...first, list: undefined }, others);
  expect([all.length, isComplete, poolTroublesOf(all)]).toEqual([3, true, []]);
});

test('a clone is named', () => {
  const [first, ...others] = setOf(NAMES, 5, 90);
  const { all } = taken({ ...first, votes: false, isDuplicate: true }, others);
  expect(poolTroublesOf(all)).toContainEqual(expect.stringMatching(/^DUPLICATE_ID: .* of v1,/));
});
