// `npm run test:interop`: tests mixed clusters, the migration, and the messages between Go and JavaScript, against the
// newest nats-server, and the gRPC service with clients in Go
// (test/verification/interop, docs/operations/migrating-from-go.md). Arguments after `--` go to vitest. Exits with code 3 if there is
// no Go toolchain.
import { spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildInterop, NO_GO_EXIT_CODE, NoGoToolchain } from './build-interop.mjs';
import { ensureDependencies } from './ensure-dependencies.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));

try {
  const { natsServer, clockServer, frames, histories, grpcClient, grpcurl, version } = buildInterop();
  ensureDependencies();
  console.error(`nats-server ${version}: ${natsServer}`);
  const vitest = spawn(
    process.execPath,
    [
      join(project, 'node_modules/vitest/vitest.mjs'),
      ...['run', '--config', 'vitest.interop.config.ts', ...process.argv.slice(2)],
    ],
    {
      cwd: project,
      env: {
        ...process.env,
        GRAFT_NATS_SERVER: natsServer,
        GRAFT_NATS_SERVER_CLOCK: clockServer,
        GRAFT_GO_FRAMES: frames,
        GRAFT_GO_HISTORIES: histories,
        GRAFT_GO_GRPC_CLIENT: grpcClient,
        GRAFT_GRPCURL: grpcurl,
      },
      stdio: 'inherit',
    },
  );
  // Ctrl-C reaches vitest as well. It must end first, since it stops the programs that its tests have started.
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
  process.exitCode = error instanceof NoGoToolchain ? NO_GO_EXIT_CODE : 1;
}
