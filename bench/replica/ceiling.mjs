// The crudest possible replication in Node.js over NATS: node ceiling.mjs <JSON>. It publishes each batch once, writes over
// one file again and again, and never looks at a byte. It shows what the runtime, the server and the disk allow.
import { join } from 'node:path';
import { createFile, runCrudeLeader } from './crude-leader.mjs';

const FILE_BYTES = 32 * 1_048_576;

const config = JSON.parse(process.argv[2]);
const file = await createFile(join(config.directory, 'log'), Buffer.alloc(FILE_BYTES));
let position = 0;

await runCrudeLeader(config, {
  batchCommands: Number.POSITIVE_INFINITY,
  async store(batches) {
    const { bytesWritten } = await file.writev(batches, position);
    position = (position + bytesWritten) % FILE_BYTES;
  },
  apply: () => undefined,
});
