/** Hosts with real beats and electors (docs/internals/verification.md). `npm run model` runs all configurations and mutants. */
import { expect, test } from 'vitest';
import { compiledModelDir } from '../../../scripts/model/compile.mjs';
import { coverConfigurationNamed } from './configurations.js';

// The explorer needs the opened core, whose private names can be read.
const from = compiledModelDir();
const { checkCovers }: typeof import('./check.js') = await import(`${from}/test/verification/cover-model/check.js`);
const { COVER_BUGS, findCoverBug }: typeof import('./bugs.js') = await import(
  `${from}/test/verification/cover-model/bugs.js`
);

test('whichever message is late or repeated, a quorum backs the lease of a sleeping leader', () => {
  const checked = checkCovers({ ...coverConfigurationNamed('covers-messages'), faults: 2 });
  expect(checked).toMatchObject({ story: undefined, complete: true, unreached: [] });
  expect(checked.states).toBeGreaterThan(1_000);
});

test.each(COVER_BUGS.filter(({ configuration }) => configuration === 'covers-messages'))(
  'mutant: $name breaks "$breaks"',
  (bug) => {
    expect(findCoverBug(bug).lines.at(-1)).toContain(bug.breaks);
  },
);
