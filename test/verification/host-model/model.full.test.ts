/** The host's core under the model checker (docs/internals/verification.md). `npm run model` runs all configurations and mutants. */
import { expect, test } from 'vitest';
import { findHostBug, HOST_BUGS } from './bugs.ts';
import { checkHosts } from './check.ts';
import { hostConfigurationNamed } from './configurations.ts';

const QUICK = [
  'hosts-namesakes',
  'hosts-restore-unreadable',
  'hosts-removal-joining',
  'hosts-repair-unwell',
  'hosts-shared-paths',
];

test.each(QUICK)('%s keeps all invariants, and reaches its situations', (name) => {
  expect(checkHosts(hostConfigurationNamed(name))).toMatchObject({ story: undefined, complete: true, unreached: [] });
});

test('a situation that no run reaches is reported', () => {
  const { unreached } = checkHosts({ ...hostConfigurationNamed('hosts-namesakes'), sometimes: ['host removed'] });
  expect(unreached).toEqual(['host removed']);
});

test.each(HOST_BUGS.filter(({ configuration }) => QUICK.includes(configuration)))(
  'mutant: $name breaks "$breaks"',
  (bug) => {
    expect(findHostBug(bug).lines.at(-1)).toContain(bug.breaks);
  },
);
