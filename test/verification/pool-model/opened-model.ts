// The explorer needs the opened core (open-names.ts). What a test imports without the query is the core as it ships.

export { WithFenceOfOneVoter } from '../../pool/core/mutants/without.ts?opened';
export { POOL_BUGS } from './bugs.ts?opened';
export { checkPool, makersWith } from './check.ts?opened';
export { exploreLists } from './lists.ts?opened';
export { PoolCluster } from './pool-cluster.ts?opened';
export { tellPool } from './story.ts?opened';
