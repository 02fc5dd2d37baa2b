/** Hosts with real beats and electors (docs/internals/verification.md). `npm run model` runs all configurations and mutants. */
import { expect, test } from 'vitest';
import { COVER_BUGS, findCoverBug } from './bugs.ts?opened';
import { checkCovers } from './check.ts?opened';
import { coverConfigurationNamed } from './configurations.ts';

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
