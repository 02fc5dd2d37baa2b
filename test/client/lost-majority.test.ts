// Rule 43, recovery: what `graft status` says when too few voters have their log.
import { expect, test } from 'vitest';
import { lostMajority } from '../../src/client/lost-majority.ts';
import { troublesOf } from '../../src/client/problems.ts';

const VOTERS = ['a', 'b', 'c'];
const whole = (id: string) => ({ id, isLeader: false, replica: { counts: true, lastIndex: 9 } });
const empty = (id: string) => ({ id, isLeader: false, replica: { counts: false, lastIndex: 0 } });

test('two empty directories of three are a lost majority, and the advice names the command and the survivor', () => {
  expect(lostMajority([empty('a'), whole('b'), empty('c')], VOTERS)).toEqual([
    expect.stringMatching(/^a majority is lost: the directories of a, c are empty.*force-new-cluster --dir DIR on b /),
  ]);
});

test('a new directory is no survivor, even if the last leader has sent it entries', () => {
  const filled = { ...empty('c'), replica: { counts: false, lastIndex: 9, role: 'joining' } };
  expect(lostMajority([empty('a'), whole('b'), filled], VOTERS)).toEqual([
    expect.stringMatching(/of a, c are .* on b /),
  ]);
});

test('no other advice contradicts it', () => {
  const nodes = [empty('a'), whole('b'), empty('c')];
  expect(troublesOf(nodes, VOTERS)).toEqual(lostMajority(nodes, VOTERS));
});

test('voters that do not respond may only be down, so starting them comes first', () => {
  expect(lostMajority([whole('a'), empty('b')], VOTERS)).toEqual([
    expect.stringMatching(/^no majority has its log: start c\. If .* for good, .*force-new-cluster/),
  ]);
});

test.each([
  ['a first start', [empty('a'), empty('b')]],
  ['an election with one lost disk', [whole('a'), whole('b'), empty('c')]],
  ['a leader whose followers do not reach the client', [{ ...whole('a'), isLeader: true }]],
  ['nodes without a log', [{ id: 'a', isLeader: false, replica: undefined }]],
])('%s is no lost majority', (_case, nodes) => {
  expect(lostMajority(nodes, VOTERS)).toEqual([]);
});
