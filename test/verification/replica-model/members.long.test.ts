// `npm run model -- --ci` explores the configurations with changes of members. This shows that they can find a harm.
import { expect, test } from 'vitest';
import { compiledModelDir } from '../../../scripts/model/compile.mjs';
import { replicaConfigurationNamed } from './configurations.js';

// The explorer needs the opened core, whose private names can be read.
const from = compiledModelDir();
const { checkReplicas }: typeof import('./check.js') = await import(`${from}/test/verification/replica-model/check.js`);
const mutants: typeof import('../../core/raft/mutants/without.js') = await import(
  `${from}/test/core/raft/mutants/without.js`
);

test('mutant: an entry is lost if a leader changes the members before its first commit', { timeout: 120_000 }, () => {
  const { story } = checkReplicas(replicaConfigurationNamed('raft-removals'), {
    Group: mutants.ChangesBeforeItsFirstCommit,
  });
  expect(story?.lines.at(-1)).toMatch(/was committed, and . is elected without it/);
});
