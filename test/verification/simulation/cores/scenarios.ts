import { ELECTOR_COVERAGE, World as ElectorWorld } from '../../../core/election/world/world.js';
import { BUCKET_COVERAGE, BucketWorld } from '../../../core/pool/jetstream/world/bucket-world.js';
import { POOL_CORE_COVERAGE, PoolWorld } from '../../../core/pool/world/world.js';
import { coreScenario } from './core-world.js';

export const JETSTREAM_SCENARIO = coreScenario((options) => new BucketWorld(options), BUCKET_COVERAGE);
export const ELECTION_CORE_SCENARIO = coreScenario((options) => new ElectorWorld(options), ELECTOR_COVERAGE);
export const POOL_CORE_SCENARIO = coreScenario((options) => new PoolWorld(options), POOL_CORE_COVERAGE);
