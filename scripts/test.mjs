// `npm test` and `npm run test:all`, which also work in an empty clone. Arguments after `--` go to vitest:
// `npm test -- test/core/election`.
import { spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensureDependencies } from './ensure-dependencies.mjs';
import { ensureNatsServer, FOR_JETSTREAM_CLUSTERS } from './ensure-nats-server.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));
const given = process.argv.slice(2);
const runsAll = given.includes('--all');
// `long` and `long, alone` are projects in vitest.config.ts.
const args = runsAll ? given.filter((one) => one !== '--all') : ['--project=!long*', ...given];
// Files or folders that are named run even if they are expensive.
const namesFiles = given.some((one) => /^(\.\/)?test\//.test(one));
const mode = runsAll ? 'all' : namesFiles ? 'named' : 'quick';

try {
  ensureDependencies();
  const { path, version } = await ensureNatsServer();
  console.error(`nats-server ${version}: ${path}`);
  // Installing one takes longer than a test may.
  if (runsAll) await ensureNatsServer({ atLeast: FOR_JETSTREAM_CLUSTERS });
  const vitest = spawn(process.execPath, [join(project, 'node_modules/vitest/vitest.mjs'), 'run', ...args], {
    cwd: project,
    // GRAFT_TESTS is read by vitest.config.ts and test/support/rounds.ts.
    env: { ...process.env, GRAFT_NATS_SERVER: path, GRAFT_TESTS: mode },
    stdio: 'inherit',
  });
  // Ctrl-C reaches vitest as well. It must end first, since it stops the servers and nodes that its tests have started.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => vitest.kill('SIGTERM'));
  vitest.on('error', fail);
  vitest.on('exit', (code) => {
    process.exitCode = code ?? 1;
  });
} catch (error) {
  fail(error);
}

function fail(error) {
  console.error(error.message);
  process.exitCode = 1;
}
