// `npm test` and `npm run test:all`, which also work in an empty clone. Arguments after `--` go to vitest:
// `npm test -- test/election/core`. `--all --ci` leaves out the tests that only `.ci/run --release` runs.
import { builtPackage } from './build/built-package.mjs';
import { runVitest } from './harness/run-vitest.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { ensureNatsServer, FOR_JETSTREAM_CLUSTERS } from './install/ensure-nats-server.mjs';

const given = process.argv.slice(2);
const runsAll = given.includes('--all');
// In vitest.config.ts, the projects of the long tests have names that begin with `long`.
// vitest runs the projects that match any filter, so ours would undo the caller's.
const choosesProjects = runsAll || given.some((one) => one.startsWith('--project'));
const forVitest = given.filter((one) => one !== '--all' && one !== '--ci');
const args = [...(choosesProjects ? [] : ['--project=!long*']), ...forVitest];
// The `.full` files run if they or their folders are named, and count for the coverage.
const namesFiles = given.some((one) => /^(\.\/)?test\//.test(one));
const mode = runsAll ? 'all' : namesFiles || given.includes('--coverage') ? 'named' : 'quick';

try {
  ensureDependencies();
  const { path, version } = await ensureNatsServer();
  console.error(`nats-server ${version}: ${path}`);
  // Installing one takes longer than a test may.
  if (runsAll) await ensureNatsServer({ atLeast: FOR_JETSTREAM_CLUSTERS });
  // Otherwise the first test that needs it builds it, and takes processor time from tests on real clocks.
  if (!namesFiles) await builtPackage();
  // These are read by vitest.config.ts and test/support/rounds.ts.
  const selection = { GRAFT_TESTS: mode, GRAFT_RELEASE_CHECKS: given.includes('--ci') ? '0' : '1' };
  process.exitCode = await runVitest(args, { GRAFT_NATS_SERVER: path, ...selection });
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
