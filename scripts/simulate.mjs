// `npm run simulate`: runs simulated clusters of whole nodes, each decided by one seed; see docs/internals/verification.md.
import { cacheModules } from './harness/compile-cache.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';

try {
  ensureDependencies();
  cacheModules();
  const { main } = await import('../test/verification/simulation/command/cli.ts');
  process.exitCode = await main(process.argv.slice(2), console.log);
} catch (error) {
  console.error(error);
  process.exitCode = 3;
}
