// The least that a commit can cost with our design: node floor.mjs <JSON>. This is the ceiling, with the work on bytes and
// commands that docs/internals/replication.md asks for. It calls no code of the library, and still knows nothing of Raft.
import { statSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { crc32 } from 'node:zlib';
import { createFile, runCrudeLeader } from './crude-leader.mjs';

const SEGMENT_BYTES = 4 * 1_048_576;
const NAME_CHECK_MS = 20;

const config = JSON.parse(process.argv[2]);
const { library, directory, payloadBytes } = config;
// V8 collects garbage in another way once a process has so much code, and no replica can do without its code.
await import(pathToFileURL(join(library, 'replica/index.js')).href);
await import(pathToFileURL(join(library, 'transport/nats/index.js')).href);

const folder = await open(directory);
const machine = { index: 0, lastCommand: undefined, lastMs: 0 };
const segment = { number: 0, path: join(directory, '0.log'), position: 0, checkedAtMs: 0 };
const file = await createFile(segment.path, Buffer.alloc(SEGMENT_BYTES));

/** A full segment is followed by a spare one, which gets a new name (section 4). Here the same file serves again. */
async function beginSegment() {
  const path = join(directory, `${segment.number + 1}.log`);
  await rename(segment.path, path);
  await folder.sync();
  Object.assign(segment, { number: segment.number + 1, path, position: 0 });
}

await runCrudeLeader(config, {
  // Rule 32, batches.
  batchCommands: 128,
  async store(batches) {
    if (batches.reduce((end, { length }) => end + length, segment.position) > SEGMENT_BYTES) await beginSegment();
    // Rule 30, damage.
    for (const batch of batches) crc32(batch);
    const written = file.writev(batches, segment.position);
    // Some writes make sure that the file still has its name (section 4).
    if (performance.now() - segment.checkedAtMs >= NAME_CHECK_MS) {
      statSync(segment.path);
      segment.checkedAtMs = performance.now();
    }
    segment.position += (await written).bytesWritten;
  },
  // Each replica hands each command to its state machine, and looks whether messages need a turn (rule 29).
  apply({ buffer, byteOffset, length }) {
    for (let at = 0; at < length; at += payloadBytes) {
      machine.index += 1;
      machine.lastCommand = new Uint8Array(buffer, byteOffset + at, payloadBytes);
      machine.lastMs = performance.now();
    }
  },
});
