// Records each store at work, and starts it on what a power cut would have left at many points of the recording. The
// second round continues from a cut of the first, so recoveries are cut too.
import assert from 'node:assert/strict';
import { closeSync, ftruncateSync, mkdtempSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { check } from '../package/check.mjs';
import { afterCut, BLOCK_BYTES, DISK_BYTES, SURVIVORS } from './recorded-disk.mjs';
import { FILE_SYSTEMS, StoreClient } from './store-client.mjs';

/**
 * @typedef {import('./guest.mjs').Guest} Guest
 * @typedef {import('./recorded-disk.mjs').DiskState} DiskState
 */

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
 * @param {Guest} guest
 * @param {{ cuts: number }} options the number of cuts in each round.
 */
export async function checkPower(guest, { cuts }) {
  const stores = new StoreClient(guest);
  let survived = 0;
  for (const fileSystem of Object.keys(FILE_SYSTEMS)) {
    await stores.start();
    const empty = await stores.format(fileSystem);
    for (const name of Object.keys(STEPS)) {
      // A start of three replicas takes several times as long.
      const count = name.startsWith('three') ? Math.max(2, Math.ceil(cuts / 4)) : cuts;
      await check(`power: ${name} on ${fileSystem} loses nothing in ${ROUNDS * count} cuts`, async () => {
        let base = empty;
        for (let round = 0; round < ROUNDS; round++) {
          await stores.using(name, base, () => stores.work(STEPS[name], { from: 1 + 1_000 * round }));
          base = await tryCuts(guest, stores, name, count);
          survived += count;
        }
      });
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
 * Starts a store after cuts of the disk's present recording.
 * @param {Guest} guest
 * @param {StoreClient} stores
 * @param {string} name
 * @param {number} count
 * @returns {Promise<DiskState>} the disk after the middle cut.
 */
async function tryCuts(guest, stores, name, count) {
  const { recording } = guest.disk;
  const states = [];
  for (const { end, survivors } of chooseCuts(recording, count)) {
    const state = afterCut(recording, end, survivors);
    states.push(state);
    try {
      await stores.using(name, state, () => stores.work(name.startsWith('backup') ? 0 : 1, { from: 9_999 }));
    } catch (error) {
      const file = join(mkdtempSync(join(guest.folder, 'cut-')), 'disk.img');
      saveImage(state.image, file);
      throw new Error(`${error.message}\nThe cut came before event ${end}, and kept ${survivors}: see ${file}`);
    }
  }
  return states[Math.floor((count - 1) / 2)];
}

/**
 * Tries a cut after each acknowledgement, since the file system's periodic flush saves some of them.
 * @param {Guest} guest
 * @param {StoreClient} stores
 * @param {DiskState} empty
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
