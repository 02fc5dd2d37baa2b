// `npm run fuzz`: sends random and damaged bytes to everything that reads bytes; see docs/internals/verification.md.
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cacheModules } from './harness/compile-cache.mjs';
import { NatsServer } from './harness/nats-server.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));

try {
  ensureDependencies();
  cacheModules();
  const { main } = await import('../test/verification/fuzz/cli.ts');
  process.exitCode = await main(process.argv.slice(2), {
    fixtures: join(project, 'test/fixtures/go-graft'),
    async startServer() {
      const server = await NatsServer.start();
      return { url: server.url, stop: () => server.stop() };
    },
  });
} catch (error) {
  console.error(error.message);
  process.exitCode = 3;
}
