// `npm run test:interop`: tests mixed clusters, the migration, and the messages between Go and JavaScript, against the
// newest nats-server, and the gRPC service with clients in Go
// (test/verification/interop, docs/operations/migrating-from-go.md). Arguments after `--` go to vitest. Exits with code 3 if there is
// no Go toolchain. `--ci` avoids the long Go builds: it uses an installed nats-server, and leaves out two files.
import { buildCheckers, buildInterop, NO_GO_EXIT_CODE, NoGoToolchain } from './build/build-interop.mjs';
import { runVitest } from './harness/run-vitest.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { ensureNatsServer } from './install/ensure-nats-server.mjs';

/** These need grpcurl, a gRPC client and a patched nats-server. */
const WITH_LONG_BUILDS = '**/{grpc,server-clocks}.test.ts';
const given = process.argv.slice(2);
const args = given.map((one) => (one === '--ci' ? `--exclude=${WITH_LONG_BUILDS}` : one));

try {
  const { natsServer, clockServer, frames, histories, grpcClient, grpcurl, version } = await preparePrograms();
  ensureDependencies();
  console.error(`nats-server ${version}: ${natsServer}`);
  process.exitCode = await runVitest(['--config', 'vitest.interop.config.ts', ...args], {
    GRAFT_NATS_SERVER: natsServer,
    GRAFT_NATS_SERVER_CLOCK: clockServer,
    GRAFT_GO_FRAMES: frames,
    GRAFT_GO_HISTORIES: histories,
    GRAFT_GO_GRPC_CLIENT: grpcClient,
    GRAFT_GRPCURL: grpcurl,
  });
} catch (error) {
  console.error(error.message);
  process.exitCode = error instanceof NoGoToolchain ? NO_GO_EXIT_CODE : 1;
}

async function preparePrograms() {
  if (!given.includes('--ci')) return buildInterop();
  const { path, version } = await ensureNatsServer();
  return { ...buildCheckers(), natsServer: path, version };
}
