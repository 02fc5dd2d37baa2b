// The table of mutants: each is a subclass of what it replaces, and names invariants that there are.
import { expect, test } from 'vitest';
import * as elector from '../../../../src/election/core/elector.ts';
import * as writer from '../../../../src/election/node/log-writer.ts';
import * as view from '../../../../src/election/node/status.ts';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import { VoterRules } from '../../../../src/pool/core/voter/voter-rules.ts';
import * as loop from '../../../../src/runtime/step-loop.ts';
import { GroupCommit } from '../../../../src/storage/wal/group-commit.ts';
import { drawPlan } from '../../../../src/testing/nodes/draw-plan.ts';
import { everyInvariant } from '../../../../src/testing/nodes/invariants/index.ts';
import { everyPoolInvariant } from '../../../../src/testing/pools/invariants.ts';
import { calmPoolPlan } from '../../../../src/testing/pools/plan.ts';
import * as electors from '../../../election/core/mutants/without.ts';
import * as grants from '../../../election/core/mutants/without-grants.ts';
import * as pools from '../../../pool/core/mutants/without.ts';
import { BUGS } from './bugs.ts';
import * as nodes from './nodes.ts';
import { POOL_BUGS } from './pool-bugs.ts';
import * as poolParts from './pool-parts.ts';

/** The modules that bugs name. */
const MODULES: Readonly<Record<string, Readonly<Record<string, object>>>> = {
  'src/election/core/elector': elector,
  'src/runtime/step-loop': loop,
  'src/election/node/log-writer': writer,
  'src/election/node/status': view,
  'test/election/core/mutants/without': electors,
  'test/election/core/mutants/without-grants': grants,
  'test/verification/simulation/bugs/nodes': nodes,
  'src/pool/core/voter/voter-rules': { VoterRules },
  'src/pool/core/member/member-rules': { MemberRules },
  'src/storage/wal/group-commit': { GroupCommit },
  'test/pool/core/mutants/without': pools,
  'test/verification/simulation/bugs/pool-parts': poolParts,
};

const invariants = [...everyInvariant(drawPlan(1)), ...everyPoolInvariant(calmPoolPlan())].map(({ name }) => name);

function classAt({ module, className }: { readonly module: string; readonly className: string }): object {
  const named = MODULES[module]?.[className];
  if (named === undefined) throw new Error(`${module} has no ${className}`);
  return named;
}

test.each([...BUGS, ...POOL_BUGS])(
  '$name: $by.className is a kind of $replaces.className, and harms what is watched',
  (bug) => {
    const [real, buggy] = [classAt(bug.replaces), classAt(bug.by)];
    const ancestors: object[] = [];
    for (
      let each: object = Object.getPrototypeOf(buggy);
      each !== Function.prototype;
      each = Object.getPrototypeOf(each)
    ) {
      ancestors.push(each);
    }
    expect(ancestors).toContain(real);
    expect(bug.breaks.length).toBeGreaterThan(0);
    for (const name of bug.breaks) expect(invariants).toContain(name);
  },
);

test('each has a name of its own', () => {
  for (const bugs of [BUGS, POOL_BUGS]) expect(new Set(bugs.map(({ name }) => name)).size).toBe(bugs.length);
});
