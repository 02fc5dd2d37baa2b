import { compiledModelDir } from '../../../scripts/model/compile.mjs';

// The explorer needs the opened core. Everything that a test imports from src is the sealed one, as it ships.
const from = `${compiledModelDir()}/test/verification/pool-model`;

export const { POOL_BUGS }: typeof import('./bugs.js') = await import(`${from}/bugs.js`);
export const { checkPool, makersWith }: typeof import('./check.js') = await import(`${from}/check.js`);
export const { PoolCluster }: typeof import('./pool-cluster.js') = await import(`${from}/pool-cluster.js`);
export const { tellPool }: typeof import('./story.js') = await import(`${from}/story.js`);
export const { exploreLists }: typeof import('./lists.js') = await import(`${from}/lists.js`);
export const { WithFenceOfOneVoter }: typeof import('../../pool/core/mutants/without.js') = await import(
  `${from}/../../pool/core/mutants/without.js`
);
