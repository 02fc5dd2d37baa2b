// `npm run api-report`: regenerates the report in test/compatibility/api. The test that checks the report also writes it.
import { spawnSync } from 'node:child_process';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { ensureNatsServer } from './install/ensure-nats-server.mjs';

ensureDependencies();
const { path } = await ensureNatsServer();
const vitest = ['node_modules/vitest/vitest.mjs', 'run', 'test/compatibility/api.long.test.ts'];
const { status } = spawnSync(process.execPath, vitest, {
  cwd: dirname(dirname(fileURLToPath(import.meta.url))),
  env: { ...process.env, GRAFT_NATS_SERVER: path, GRAFT_API_REPORT: 'write' },
  stdio: 'inherit',
});
process.exitCode = status ?? 1;
