import { ELECTOR_COVERAGE, World as ElectorWorld } from '../../../election/core/world/world.ts';
import { BUCKET_COVERAGE, BucketWorld } from '../../../pool/core/jetstream/world/bucket-world.ts';
import { POSTGRES_FAULTS } from '../../../pool/core/jetstream/world/faults.ts';
import { LEADERSHIP_COVERAGE } from '../../../pool/core/world/invariants.ts';
import { POOL_CORE_COVERAGE, PoolWorld } from '../../../pool/core/world/world.ts';
import { coreScenario } from './core-world.ts';

export const JETSTREAM_SCENARIO = coreScenario((options) => new BucketWorld(options), BUCKET_COVERAGE);
export const POSTGRES_SCENARIO = coreScenario(
  (options) => new BucketWorld({ ...options, faults: POSTGRES_FAULTS, shards: options.seed % 4 === 0 ? 12 : 0 }),
  [...POSTGRES_FAULTS, ...LEADERSHIP_COVERAGE],
);
export const ELECTION_CORE_SCENARIO = coreScenario((options) => new ElectorWorld(options), ELECTOR_COVERAGE);
export const POOL_CORE_SCENARIO = coreScenario((options) => new PoolWorld(options), POOL_CORE_COVERAGE);
