// `npm run simulate`: runs simulated clusters of whole nodes, each decided by one seed; see docs/internals/verification.md.
import { join } from 'node:path';
import { ensureDependencies } from './install/ensure-dependencies.mjs';

try {
  ensureDependencies();
  const { compiledSimulation, withBug } = await import('./simulate/compile.mjs');
  const home = compiledSimulation();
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
