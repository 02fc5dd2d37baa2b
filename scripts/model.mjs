// `npm run model`: visits every state of small clusters of real electors; see docs/internals/verification.md.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { cacheModules } from './harness/compile-cache.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';

const IN_LARGE_HEAP = 'GRAFT_MODEL_IN_LARGE_HEAP';
/** Large configurations need more memory than Node allows by default. The jobs leave no core for parallel collection. */
const V8_SETTINGS = [
  '--max-old-space-size=12000',
  '--min-semi-space-size=32',
  '--single-threaded-gc',
  // Events have two dozen shapes, and by default V8 gives up fast property access at five.
  '--max-valid-polymorphic-map-count=24',
];
/** The tables of states are large and read at random, so glibc is asked for huge pages. */
const GLIBC_TUNABLES = 'glibc.malloc.hugetlb=1';

try {
  ensureDependencies();
  if (process.env[IN_LARGE_HEAP] === undefined) {
    const { status } = spawnSync(
      process.execPath,
      [...V8_SETTINGS, fileURLToPath(import.meta.url), ...process.argv.slice(2)],
      { stdio: 'inherit', env: { GLIBC_TUNABLES, ...process.env, [IN_LARGE_HEAP]: '1' } },
    );
    process.exitCode = status ?? 1;
  } else {
    cacheModules();
    await import('../test/verification/model/open-names.ts');
    const { main } = await import('../test/verification/model/cli.ts?opened');
    process.exitCode = await main(process.argv.slice(2));
  }
} catch (error) {
  console.error(error.message);
  process.exitCode = 3;
}
