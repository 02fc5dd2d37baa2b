// Records each store at work, and starts it on what a power cut would have left at many points of the recording. The
// second round continues from a cut of the first, so recoveries are cut too.
import assert from 'node:assert/strict';
import { closeSync, ftruncateSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { check } from '../package/check.mjs';
import { afterCut, BLOCK_BYTES, DISK_BYTES, SURVIVORS } from './recorded-disk.mjs';
import { FILE_SYSTEMS, StoreClient } from './store-client.mjs';

const ROUNDS = 2;
/** The steps of a round, for each store. They suffice for compaction, and for each operation of its workload. */
const STEPS = {
  'vote file': 4,
  'pool voter': 8,
  map: 16,
  SQLite: 45,
  'three SQLite replicas': 11,
  host: 9,
  'backup by the command': 2,
  "backup by the manual's program": 4,
};
const CONTROLS = ['map', 'SQLite', "backup by the manual's program"];

/**
 * @param {import('./guest.mjs').Guest} guest
 * @param {{ cuts: number }} options the number of cuts in each round.
 */
export async function checkPower(guest, { cuts }) {
  const stores = new StoreClient(guest);
  let survived = 0;
  for (const fileSystem of Object.keys(FILE_SYSTEMS)) {
    await stores.start();
    const empty = await stores.format(fileSystem);
    for (const [name, steps] of Object.entries(STEPS)) {
      await check(
        `power: ${name} on ${fileSystem} has all that it acknowledged after ${ROUNDS * cuts} cuts`,
        async () => {
          let base = empty;
          for (let round = 0; round < ROUNDS; round++) {
            await stores.using(name, base, () => stores.work(steps, { from: 1 + 1_000 * round }));
            const { recording } = guest.disk;
            for (const [index, { end, survivors }] of chooseCuts(recording, cuts).entries()) {
              const state = afterCut(recording, end, survivors);
              await stores
                .using(name, state, () => stores.work(name.startsWith('backup') ? 0 : 1, { from: 9_999 }))
                .catch((error) => {
                  const file = join(guest.folder, `${fileSystem}-${name.replace(/\W+/g, '-')}.img`);
                  saveImage(state.image, file);
                  throw new Error(`${error.message}\nround ${round}, event ${end}, keeping ${survivors}: see ${file}`);
                });
              survived++;
              if (index === Math.floor((cuts - 1) / 2)) base = state;
            }
          }
        },
      );
    }
    await stores.start({ syncs: false });
    for (const name of CONTROLS) {
      await check(`power: control: without fsync, ${name} on ${fileSystem} loses data`, () =>
        loseData(guest, stores, empty, name),
      );
    }
  }
  await stores.stop();
  console.log(`power: the stores survived ${survived} cuts`);
}

/**
 * Tries a cut after each acknowledgement, since the file system's periodic flush saves some of them.
 * @param {import('./guest.mjs').Guest} guest
 * @param {StoreClient} stores
 * @param {import('./recorded-disk.mjs').DiskState} empty
 * @param {string} name
 */
async function loseData(guest, stores, empty, name) {
  await stores.using(name, empty, () => stores.work(4, { from: 1 }));
  const { recording } = guest.disk;
  await assert.rejects(async () => {
    for (const [index, { kind }] of recording.events.entries()) {
      if (kind === 'ack') await stores.using(name, afterCut(recording, index + 1, 'none'), () => undefined);
    }
  }, /lost: |ENOENT|_CORRUPT/);
}

/**
 * Spreads cuts over a recording. They come just before a flush completes, when most is at stake. The last one directly
 * follows the last acknowledgement, and keeps nothing that was not flushed.
 * @param {import('./recorded-disk.mjs').Recording} recording
 * @param {number} count
 * @returns {{ end: number, survivors: import('./recorded-disk.mjs').Survivors }[]}
 */
export function chooseCuts({ events }, count) {
  const lastAck = events.findLastIndex(({ kind }) => kind === 'ack');
  const flushes = events.flatMap(({ kind }, index) => (kind === 'flush' ? [index] : []));
  assert.ok(lastAck >= 0 && flushes.length > 0, 'the recording lacks acknowledgements or flushes');
  const first = Math.floor(Math.random() * SURVIVORS.length);
  const spread = Array.from({ length: count - 1 }, (_, index) => ({
    end: flushes[Math.floor(((index + Math.random()) / (count - 1)) * flushes.length)],
    survivors: SURVIVORS[(first + index) % SURVIVORS.length],
  }));
  return [...spread, { end: lastAck + 1, survivors: 'none' }];
}

/**
 * @param {import('./recorded-disk.mjs').Image} image
 * @param {string} file
 */
function saveImage(image, file) {
  const fd = openSync(file, 'w');
  ftruncateSync(fd, DISK_BYTES);
  for (const [number, block] of image) writeSync(fd, block, 0, BLOCK_BYTES, number * BLOCK_BYTES);
  closeSync(fd);
}
