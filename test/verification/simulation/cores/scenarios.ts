import { ELECTOR_COVERAGE, World as ElectorWorld } from '../../../election/core/world/world.js';
import { BUCKET_COVERAGE, BucketWorld } from '../../../pool/core/jetstream/world/bucket-world.js';
import { POSTGRES_FAULTS } from '../../../pool/core/jetstream/world/faults.js';
import { LEADERSHIP_COVERAGE } from '../../../pool/core/world/invariants.js';
import { POOL_CORE_COVERAGE, PoolWorld } from '../../../pool/core/world/world.js';
import { coreScenario } from './core-world.js';

export const JETSTREAM_SCENARIO = coreScenario((options) => new BucketWorld(options), BUCKET_COVERAGE);
export const POSTGRES_SCENARIO = coreScenario(
  (options) => new BucketWorld({ ...options, faults: POSTGRES_FAULTS, shards: options.seed % 4 === 0 ? 12 : 0 }),
  [...POSTGRES_FAULTS, ...LEADERSHIP_COVERAGE],
);
export const ELECTION_CORE_SCENARIO = coreScenario((options) => new ElectorWorld(options), ELECTOR_COVERAGE);
export const POOL_CORE_SCENARIO = coreScenario((options) => new PoolWorld(options), POOL_CORE_COVERAGE);
