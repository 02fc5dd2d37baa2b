// Runs before each test file (vitest.config.ts). The commit decides the cases of property tests, as it does the seeds of
// the simulation. Each commit tries new ones, and a failure in CI can be reproduced by checking that commit out.
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number.parseInt(process.env['GRAFT_PROPERTY_SEED'] ?? '1', 16) });
