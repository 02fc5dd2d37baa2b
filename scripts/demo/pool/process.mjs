// One voter or one service instance of the demo's pool, in its own process. It reports to its parent in JSON lines.
// SIGTERM shuts it down gracefully, and the end of its stdin ends it at once.
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { startPart } from './part.mjs';

const { servers, ...options } = JSON.parse(process.argv[2]);

// Ctrl-C in a terminal reaches every process. The parent decides when this one ends.
process.on('SIGINT', () => undefined);
// This also ends the program when its parent was killed.
process.stdin.on('close', () => process.exit(1)).resume();

const part = await startPart({
  ...options,
  rpc: new NatsRpcDriver({ servers }),
  report: (facts) => process.stdout.write(`${JSON.stringify(facts)}\n`),
});
process.on('SIGTERM', async () => {
  await part.close();
  process.exit(0);
});
