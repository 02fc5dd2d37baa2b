// `npm run chaos`: lets everything go wrong with real processes and real servers; see docs/internals/verification.md.
import { setMaxListeners } from 'node:events';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cacheModules } from './harness/compile-cache.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { ensureFaketime } from './install/ensure-faketime.mjs';
import { ensureNatsServer, FOR_JETSTREAM_CLUSTERS } from './install/ensure-nats-server.mjs';
import { ensurePostgres } from './install/ensure-postgres.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));
const CANNOT_RUN = 2;
const BROKEN_OFF = { SIGINT: 130, SIGTERM: 143 };

async function natsServer({ isForJetstream }) {
  const server = await ensureNatsServer(isForJetstream ? { atLeast: FOR_JETSTREAM_CLUSTERS } : {});
  process.env.GRAFT_NATS_SERVER = server.path;
  return server;
}

const breaking = new AbortController();
// Every fault adds a listener.
setMaxListeners(0, breaking.signal, process);
let brokenOff;
for (const signal of Object.keys(BROKEN_OFF)) {
  process.once(signal, () => {
    brokenOff = signal;
    breaking.abort();
  });
}

try {
  ensureDependencies();
  cacheModules();
  const { main } = await import('../test/verification/chaos/cli.ts');
  process.exitCode = await main(process.argv.slice(2), {
    defaultFolder: join(project, '.cache/chaos'),
    natsServer,
    postgres: ensurePostgres,
    clock: async () => ensureFaketime(),
    signal: breaking.signal,
  });
} catch (error) {
  if (brokenOff === undefined) console.error(error.stack);
  process.exitCode = BROKEN_OFF[brokenOff] ?? CANNOT_RUN;
}
