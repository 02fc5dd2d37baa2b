// Rule 22, lost disk: a voter that comes back with an empty directory is a new one. It does not vote before the others have
// given it the seat again.
import { expect, test } from 'vitest';
import { seededRng } from '../../../../src/testing/random.ts';
import { CoreWorld, type CoreWorldOptions } from './core-world.ts';
import { IgnoresTheCandidatesList, TakesAnyDirectoryForTheVoters } from './mutants/without.ts';

const CALM_MS = 200;

function start(options: CoreWorldOptions = {}) {
  const world = new CoreWorld(seededRng(1), options);
  const [a, b, c] = world.machines;
  if (a === undefined || b === undefined || c === undefined) throw new Error('three machines were asked for');
  const campaign = (candidate: typeof a) => world.campaign(candidate, { isPartial: false });
  return { world, a, b, c, campaign };
}

/** Two of three voters commit an entry. One of them loses its disk, and the other one is cut off. */
function loseOneOfTwoCopies(options?: CoreWorldOptions) {
  const { world, a, b, c, campaign } = start(options);
  campaign(a);
  world.calm(CALM_MS);
  world.cutOff.add(c);
  world.propose();
  world.calm(CALM_MS);
  expect([a.committed, b.committed, c.committed]).toEqual([2, 2, 1]);
  b.loseDisk();
  world.cutOff.clear();
  world.cutOff.add(a);
  campaign(c);
  const isElected = c.election.leads;
  const goOn = (): void => {
    world.calm(CALM_MS);
    world.cutOff.clear();
    world.heal();
  };
  return { world, isElected, goOn };
}

test('the voter that lost a committed entry with its disk does not elect the one that has missed it', () => {
  const { world, isElected, goOn } = loseOneOfTwoCopies();
  expect(isElected).toBe(false);
  goOn();
  expect(world.committed.length).toBeGreaterThan(2);
});

test('mutant: the entry is lost if an empty directory votes under its old id', () => {
  const { isElected, goOn } = loseOneOfTwoCopies({ Configuration: TakesAnyDirectoryForTheVoters });
  expect(isElected).toBe(true);
  expect(goOn).toThrow(/entry 2 was committed as|would have to replace the committed entry 2/);
});

test('a voter that has lost its disk gets its seat again, and counts as before', () => {
  const { world, a, b, c, campaign } = start();
  campaign(a);
  b.loseDisk();
  expect(b.replicator.configuration.isVoter).toBe(false);
  world.calm(CALM_MS);
  expect(b.replicator.configuration.isVoter).toBe(true);
  const { committed } = a;
  world.cutOff.add(c);
  world.propose();
  world.calm(CALM_MS);
  expect([a.committed, b.committed]).toEqual([committed + 1, committed + 1]);
});

/** A former directory comes back after another one has taken the seat, and has committed an entry. */
function putDirectoryBack(options?: CoreWorldOptions) {
  const { world, a, b, c, campaign } = start(options);
  campaign(a);
  b.loseDisk();
  world.calm(CALM_MS);
  world.cutOff.add(c);
  world.propose();
  world.calm(CALM_MS);
  const [former] = b.formerDisks;
  if (former !== undefined) b.changeDisk(former);
  world.cutOff.clear();
  world.cutOff.add(a);
  campaign(c);
  const isElected = c.election.leads;
  const goOn = (): void => {
    world.calm(CALM_MS);
    world.cutOff.clear();
    world.heal();
  };
  return { world, isElected, goOn };
}

test('a former directory that is put back does not vote, since another one has its seat', () => {
  const { isElected, goOn } = putDirectoryBack();
  expect(isElected).toBe(false);
  goOn();
});

test('mutant: an entry is lost if it votes for whoever counts the other one', () => {
  const { isElected, goOn } = putDirectoryBack({ Configuration: IgnoresTheCandidatesList });
  expect(isElected).toBe(true);
  expect(goOn).toThrow(/was committed as|would have to replace the committed entry/);
});

test('a cluster starts for the first time when all voters are there, and a majority is not enough', () => {
  const { world, a, b, c, campaign } = start({ isFirstStart: true });
  world.cutOff.add(c);
  world.calm(CALM_MS);
  campaign(a);
  expect(a.election.leads || a.replicator.configuration.isVoter || b.replicator.configuration.isVoter).toBe(false);
  world.cutOff.clear();
  world.calm(CALM_MS);
  expect(world.machines.every(({ replicator }) => replicator.configuration.isVoter)).toBe(true);
});

test.each([true, false])(
  'the first voter to begin may lose its disk at once (its last messages arrive: %s)',
  (arrive) => {
    const { world, a, b, c } = start({ isFirstStart: true });
    while (!a.replicator.configuration.isVoter) world.calm(1);
    expect(b.replicator.configuration.isVoter || c.replicator.configuration.isVoter).toBe(false);
    if (!arrive) world.flights.length = 0;
    a.loseDisk();
    world.heal();
    expect(world.machines.every(({ replicator }) => replicator.configuration.isVoter)).toBe(true);
  },
);

test('when two of three disks are lost, nobody is elected until one of them is put back', () => {
  const { world, a, b, c, campaign } = start();
  campaign(a);
  world.propose();
  world.calm(CALM_MS);
  b.loseDisk();
  c.loseDisk();
  a.crash();
  world.calm(CALM_MS);
  for (const machine of world.machines) campaign(machine);
  expect(world.machines.some(({ election }) => election.leads)).toBe(false);
  const [former] = b.formerDisks;
  if (former !== undefined) b.changeDisk(former);
  world.heal();
  expect(c.replicator.configuration.isVoter).toBe(true);
});
