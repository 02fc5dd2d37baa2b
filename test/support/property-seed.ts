// Runs before each test file (vitest.config.ts). Property tests try the same cases for every commit, so that an old, rare
// fault cannot fail an unrelated change. `.ci/run --release` draws another seed each time.
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['GRAFT_PROPERTY_SEED'] ?? 1) });
