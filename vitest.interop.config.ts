import { defineConfig } from 'vitest/config';

/** What `npm run test:interop` runs: it needs what scripts/test-interop.mjs builds with Go. */
export default defineConfig({
  test: {
    include: ['test/verification/interop/**/*.test.ts'],
    globalSetup: 'test/support/spare-workers.ts',
    // Each file has several processes at a time, which keep heartbeats of 100 ms and mostly wait.
    maxWorkers: 3,
    // Loading the library for each file anew costs more than most files do.
    isolate: false,
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: 180_000,
    hookTimeout: 60_000,
  },
});
