import { defineConfig } from 'vitest/config';

/** What `npm run test:interop` runs: it needs what scripts/test-interop.mjs builds with Go. */
export default defineConfig({
  test: {
    include: ['test/verification/interop/**/*.test.ts'],
    // Each file has several processes at a time, which keep heartbeats of 100 ms and mostly wait.
    maxWorkers: 2,
    // failover.test.ts kills leaders until chance has elected each kind ten times. Each wait has its own, shorter limit.
    testTimeout: 360_000,
    hookTimeout: 60_000,
  },
});
