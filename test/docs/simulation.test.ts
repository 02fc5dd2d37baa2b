// docs/internals/verification.md says what the code says: invariants, what has to happen, deliberate bugs.
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { allSometimes } from '../../src/testing/nodes/coverage.js';
import { drawPlan } from '../../src/testing/nodes/draw-plan.js';
import { everyInvariant } from '../../src/testing/nodes/invariants/index.js';
import { everyPoolInvariant } from '../../src/testing/pools/invariants.js';
import { calmPoolPlan } from '../../src/testing/pools/plan.js';
import { BUGS, type Bug } from '../verification/simulation/bugs/bugs.js';
import { POOL_BUGS } from '../verification/simulation/bugs/pool-bugs.js';
import { POOL_COVERAGE } from '../verification/simulation/pools/coverage.js';
import { REPLICA_BUGS } from '../verification/simulation/replica-bugs/replica-bugs.js';
import { REPLICA_INVARIANTS } from '../verification/simulation/replicas/replica-invariants.js';
import { readPage } from './pages.js';

const { text } = await readPage('docs/internals/verification.md');

/** The rows below a heading, without the head of their table. */
function rowsUnder(heading: string): readonly (readonly string[])[] {
  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`docs/internals/verification.md has no section ${heading}`);
  const rows = section.split('\n').filter((line) => line.startsWith('| '));
  return rows.slice(1).map((line) =>
    line
      .slice(1, -1)
      .split('|')
      .map((cell) => cell.trim()),
  );
}

function rowOf({ name, rule, breaks: [caughtBy], firstSeed, withinSeeds }: Bug): readonly string[] {
  return [name, rule, caughtBy, String(firstSeed), String(withinSeeds)];
}

describe('docs/internals/verification.md', () => {
  test('lists every invariant with its kind and its source, and no other', () => {
    expect(rowsUnder('What must always hold').map(([name, kind, , source]) => [name, kind, source])).toEqual(
      everyInvariant(drawPlan(1)).map(({ name, kind, source }) => [name, kind, source]),
    );
  });

  test('lists all that has to happen sometimes, with the rules it is about, and nothing else', () => {
    expect(rowsUnder('What has to happen sometimes')).toEqual(allSometimes().map(({ name, source }) => [name, source]));
  });

  test('lists every deliberate bug, the invariant that catches it at which seed, and within how many', () => {
    expect(rowsUnder('Deliberate bugs')).toEqual(BUGS.map(rowOf));
  });

  test('lists the same for pools', () => {
    expect(rowsUnder('Pools: what must always hold').map(([name, kind, , source]) => [name, kind, source])).toEqual(
      everyPoolInvariant(calmPoolPlan()).map(({ name, kind, source }) => [name, kind, source]),
    );
    expect(rowsUnder('Pools: what has to happen sometimes')).toEqual(
      POOL_COVERAGE.map(({ name, source }) => [name, source]),
    );
    expect(rowsUnder('Pools: deliberate bugs')).toEqual(POOL_BUGS.map(rowOf));
  });

  test('lists the invariants and the deliberate bugs of replicas', () => {
    expect(
      rowsUnder('Replicas: what must always hold').map(([name, kind, , source]) => [name, { kind, source }]),
    ).toEqual(Object.entries(REPLICA_INVARIANTS));
    expect(rowsUnder('Replicas: deliberate bugs')).toEqual(
      REPLICA_BUGS.map(({ name, rule, breaks, withinSeeds }) => [name, rule, breaks[0], String(withinSeeds)]),
    );
  });

  test('names a test that is there for each fault of the core that was found', () => {
    const [, section = ''] = text.split('## What it has found\n');
    const found = section.split(/\n(?=- )/).slice(1);
    expect(found.length).toBeGreaterThan(0);
    for (const finding of found) {
      const [, file = '', title = ''] = /`(test\/[^`]+)`: "([^"]+)"/.exec(finding.replaceAll(/\s+/g, ' ')) ?? [];
      expect(readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')).toContain(`'${title}'`);
    }
  });
});
