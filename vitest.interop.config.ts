import { defineConfig } from 'vitest/config';

/** What `npm run test:interop` runs: it needs what scripts/test-interop.mjs builds with Go. */
export default defineConfig({
  test: {
    include: ['test/verification/interop/**/*.test.ts'],
    // Each file has several processes at a time, which keep heartbeats of 100 ms and mostly wait.
    maxWorkers: 2,
    testTimeout: 180_000,
    hookTimeout: 60_000,
  },
});
