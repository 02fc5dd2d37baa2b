// The least that a commit can cost with our design: node floor.mjs <JSON>. This is the ceiling, with the work on bytes that
// docs/replica-design.md asks for. It has no code of the library, and still knows nothing of Raft.
import { open, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { createFile, runCrudeLeader } from './crude-leader.mjs';

const config = JSON.parse(process.argv[2]);
const { directory, payloadBytes } = config;
const zeros = Buffer.alloc(4 * 1_048_576);
const folder = await open(directory);
const machine = { lastCommand: undefined };
let segments = 0;
let file = await beginSegment();
let position = 0;

/** A log keeps what it has written, in segments that have their full length from the beginning (section 4). */
async function beginSegment() {
  const temporary = join(directory, 'segment.tmp');
  const created = await createFile(temporary, zeros);
  await rename(temporary, join(directory, `${segments++}.log`));
  await folder.sync();
  return created;
}

await runCrudeLeader(config, {
  // Each follower gets what it lacks, at its own pace (rule 29, bounds).
  subjectOf: (place) => `crude.batch.${place}`,
  // A driver may use the memory of a message again.
  keep: (bytes) => new Uint8Array(bytes),
  async store(batches) {
    if (batches.reduce((end, { length }) => end + length, position) > zeros.length) {
      await file.close();
      file = await beginSegment();
      position = 0;
    }
    // Rule 30, damage.
    for (const batch of batches) crc32(batch);
    position += (await file.writev(batches, position)).bytesWritten;
  },
  // Each replica hands each command to its state machine.
  apply(batch) {
    const bytes = new Uint8Array(batch.buffer, batch.byteOffset, batch.length);
    for (let at = 0; at < bytes.length; at += payloadBytes) machine.lastCommand = bytes.subarray(at, at + payloadBytes);
  },
});
