import { describe, expect, test } from 'vitest';
import type { ChaosEntry } from '../entries.ts';
import { type GroupChange, judgeHosts } from './verdict.ts';

const changes: readonly GroupChange[] = [
  { name: 'g0', value: 'g0.first', span: { fromUs: 0, untilUs: 10 } },
  { name: 'g0', value: undefined, span: { fromUs: 100, untilUs: 110 } },
  { name: 'g0', value: 'g0.second', span: { fromUs: 200, untilUs: 210 } },
];

function call(atUs: number, operation: 'read' | 'write', key: string, value: string | null): readonly ChaosEntry[] {
  return [
    { kind: 'call', atUs, number: atUs, operation, key, value: value ?? '' },
    { kind: 'return', atUs: atUs + 1, number: atUs, result: operation === 'read' ? value : null },
  ];
}

function violationsOf(...histories: readonly (readonly ChaosEntry[])[]): readonly string[] {
  const lives = histories.map((entries, index) => ({
    name: `h${index}#1`,
    id: `h${index}`,
    fault: undefined,
    entries,
  }));
  return judgeHosts({ lives, changes, steps: [] }).violations;
}

describe('The verdict on a run of hosts', () => {
  test('accepts either value during a change, and an empty register in a group that was created again', () => {
    const reads = [...call(104, 'read', 'g0', null), ...call(106, 'read', 'g0', 'g0.first')];
    const registers = [...call(20, 'write', 'g0.first/r', 'x'), ...call(220, 'read', 'g0.second/r', null)];
    expect(violationsOf(reads, registers)).toEqual([]);
  });

  test.each([
    ['has lost the value of its creation', 50, null, 'h0 found nothing in g0 at 50 us, not g0.first'],
    ['is found after its removal', 150, 'g0.first', 'h0 found g0.first in g0 at 150 us, not nothing'],
    ['stands in for its namesake', 250, 'g0.first', 'h0 found g0.first in g0 at 250 us, not g0.second'],
  ])('finds a group that %s', (_, atUs, found, violation) => {
    expect(violationsOf(call(atUs, 'read', 'g0', found))).toEqual([violation]);
  });

  test('finds a lost write', () => {
    const found = violationsOf(call(20, 'write', 'g0.first/r', 'x'), call(30, 'read', 'g0.first/r', null));
    expect(found).toEqual([expect.stringContaining('not linearizable')]);
  });

  test('finds leaderships of one group that overlap', () => {
    const leads = (atUs: number, token: number): ChaosEntry => ({
      kind: 'shards',
      atUs,
      untilUs: atUs,
      led: [[0, token]],
    });
    expect(violationsOf([leads(20, 1), leads(40, 1)], [leads(30, 2)])).toEqual([
      'h0#1 led group g0 with token 1 after h1#1 with 2',
    ]);
  });
});
