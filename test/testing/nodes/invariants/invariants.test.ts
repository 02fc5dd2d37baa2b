// The judges of simulated worlds, judged: each is shown a world, made by hand, that breaks it, and one that comes
// close.
import { describe, expect, test } from 'vitest';
import { allInvariants, everyInvariant } from '../../../../src/testing/nodes/invariants/index.ts';
import { AVAILABILITY } from './availability.ts';
import { type HandMadeCase, HandMadeWorld, planOf } from './hand-made-world.ts';
import { LEASES } from './leases.ts';
import { ROLES } from './roles.ts';
import { VOTES } from './votes.ts';

const CASES = [...VOTES, ...LEASES, ...AVAILABILITY, ...ROLES];

/** The verdict of a case's invariant on one of its worlds. */
function verdict(
  { invariant, plan: changes }: HandMadeCase,
  story: (world: HandMadeWorld) => void,
): string | undefined {
  const plan = planOf(changes);
  const demanded = allInvariants(plan).find(({ name }) => name === invariant);
  if (demanded === undefined) throw new Error(`${invariant} is not demanded of such a world`);
  const world = new HandMadeWorld(plan, demanded);
  story(world);
  return world.breach;
}

describe.each(CASES)('$invariant: a world in which $harm', (made) => {
  test('is refused, and the failure names ids, terms and times', () => {
    expect(verdict(made, made.bad)).toMatch(made.says);
  });

  test('and one that comes close is not', () => {
    expect(verdict(made, made.good)).toBeUndefined();
  });
});

test('every invariant is shown a bad world and a good one', () => {
  const judged = new Set(CASES.map(({ invariant }) => invariant));
  expect([...judged].sort()).toEqual(
    everyInvariant(planOf())
      .map(({ name }) => name)
      .sort(),
  );
});

describe('of a world that expects harm, only what still holds is demanded', () => {
  const spared = (changes: Parameters<typeof planOf>[0]): string[] => {
    const plan = planOf(changes);
    const demanded = allInvariants(plan).map(({ name }) => name);
    return everyInvariant(plan)
      .map(({ name }) => name)
      .filter((name) => !demanded.includes(name));
  };

  test('a world without harm must keep every invariant, except the one about surplus voters', () => {
    expect(spared({})).toEqual(['nobody leads surplus voters']);
  });

  test('clocks beyond their drift break leases and tokens, never votes', () => {
    expect(spared({ harm: 'fastClocks' })).toEqual([
      'leases never overlap',
      'fencing tokens rise',
      'nobody leads surplus voters',
      'a leader after healing',
    ]);
  });

  test('lost disks break nothing', () => {
    expect(spared({ harm: 'lostDisks' })).toEqual(['nobody leads surplus voters']);
  });

  test('with surplus voters, quorums need not share a voter', () => {
    expect(spared({ harm: 'surplusVoters', cluster: { name: 'surplusVoters', size: 2 } })).toEqual([
      'leases never overlap',
      'one leader a term',
      'fencing tokens rise',
      'no leader change without cause',
      'leader heard, no election',
      'a leader after healing',
    ]);
  });
});
