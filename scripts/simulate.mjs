// `npm run simulate`: runs simulated clusters of whole nodes, each decided by one seed; see docs/internals/verification.md.
import { join } from 'node:path';
import { ensureDependencies } from './install/ensure-dependencies.mjs';

try {
  ensureDependencies();
  const { compiledSimulation, withBug } = await import('./simulate/compile.mjs');
  const home = compiledSimulation();
  if (process.argv.includes('--replicas')) {
    // Some of these worlds begin on the previous release. The workers inherit the variable.
    const { builtRelease } = await import('./build/built-release.mjs');
    process.env.GRAFT_PREVIOUS_RELEASE ??= join(builtRelease('03c27d7'), 'dist/replica/index.js');
  }
  const { main } = await import(join(home, 'test/verification/simulation/command/cli.js'));
  process.exitCode = await main(process.argv.slice(2), {
    print: (text) => console.log(text),
    home,
    bugHomes: (bug) => withBug(home, bug),
  });
} catch (error) {
  console.error(error);
  process.exitCode = 3;
}
