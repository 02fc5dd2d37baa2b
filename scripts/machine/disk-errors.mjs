// Lets the disk fail under each store. The store must say what is wrong, and work again after a restart. A power cut
// follows, since the page cache can hide a write that has failed.
import assert from 'node:assert/strict';
import { check } from '../package/check.mjs';
import { BLOCK_BYTES } from './recorded-disk.mjs';
import { FILE_SYSTEMS, StoreClient } from './store-client.mjs';

/**
 * @typedef {import('./guest.mjs').Guest} Guest
 * @typedef {import('./recorded-disk.mjs').DiskState} DiskState
 */

/** Whether each store needs free space. The others overwrite their files in place. */
const NEEDS_SPACE = { 'vote file': false, 'pool voter': false, map: true, SQLite: true, host: true };

const FILL = `fallocate -l $(($(df -B1 --output=avail /data | tail -1) - 8000000)) /data/filler-1
  cat /dev/zero >/data/filler-2 || true`;
const FREE = 'rm /data/filler-*';

/** Keeps a read transaction open, which stops checkpoints. */
const START_READER = `systemd-run --collect -u reader -p Type=exec --working-directory=/opt/check node -e "
  globalThis.db = require('better-sqlite3')('/data/a-db/state.db', { readonly: true }).exec('BEGIN; SELECT * FROM total');
  fs.writeFileSync('/run/reader-ready', '');
  setInterval(() => {}, 1e9)"
  until rm /run/reader-ready; do sleep 1; done`;

/** The WAL gets a row before the main file does, and the log has it in upper case. */
const isOfWal = (/** @type {Buffer} */ bytes) => bytes.includes('payload');
/** Later transactions leave the overflow pages of a row alone. Only in the main file do two of them fill two blocks. */
function isOfMainFile(/** @type {Buffer} */ bytes) {
  const isOverflowPage = (at) => /^[payload0;]{4092}$/.test(bytes.toString('latin1', at + 4, at + BLOCK_BYTES));
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    if (isOverflowPage(at) && isOverflowPage(at + BLOCK_BYTES)) return true;
  }
  return false;
}

/**
 * @typedef {object} FailedSync
 * @property {(bytes: Buffer) => boolean} selects the write that fails.
 * @property {number} steps suffice for that write to happen.
 * @property {'stays' | 'leaves'} [reader] an outside reader, which stays until the cut or leaves before the failure.
 * @property {boolean} [isFull] at the first restart.
 * @type {Record<string, FailedSync>}
 */
const FAILED_SYNCS = {
  'of its WAL': { selects: isOfWal, steps: 5 },
  'of its WAL, beside an outside reader': { selects: isOfWal, steps: 5, reader: 'stays' },
  'of its WAL, and a restart on a full disk': { selects: isOfWal, steps: 5, isFull: true },
  'during a checkpoint': { selects: isOfMainFile, steps: 35 },
  'during a checkpoint that a reader has delayed': { selects: isOfMainFile, steps: 5, reader: 'leaves' },
};

/** @param {Guest} guest */
export async function checkDiskErrors(guest) {
  const stores = new StoreClient(guest);
  await stores.start();
  for (const fileSystem of Object.keys(FILE_SYSTEMS)) {
    const empty = await stores.format(fileSystem);
    // By now the log has lost its first segment, so the database cannot be rebuilt from it.
    await stores.using('SQLite', empty, () => stores.work(45, { from: 1 }));
    const compacted = guest.disk.cutNow('all');
    for (const [when, failure] of Object.entries(FAILED_SYNCS)) {
      await check(`disk errors: SQLite on ${fileSystem} loses nothing after a failed sync ${when}`, () =>
        failOneSync(guest, stores, compacted, failure),
      );
    }
    for (const name of Object.keys(NEEDS_SPACE)) {
      await check(
        `disk errors: ${name} on ${fileSystem} reports a full, failing or read-only disk, and loses nothing`,
        () => failDisk(guest, stores, empty, name),
      );
    }
  }
  await stores.stop();
}

/**
 * @param {Guest} guest
 * @param {StoreClient} stores
 * @param {DiskState} empty
 * @param {string} name
 */
async function failDisk(guest, stores, empty, name) {
  const errorOfWork = () => errorOf(stores.work(name.includes('vote') ? 3 : 20, { failsOnReport: true }));
  const state = await stores.using(name, empty, async () => {
    await stores.work(2, { from: 1 });
    await guest.sh(FILL);
    const error = await errorOfWork();
    if (error !== undefined || NEEDS_SPACE[name]) assertClear(error, /ENOSPC|is full|free/);
    await stores.close();
    await guest.sh(FREE);
    await stores.reopen(name);
    await stores.work(2);
    // ext4 then turns read-only, and XFS shuts down.
    guest.disk.fails = () => true;
    assertClear(await errorOfWork(), /EIO|EROFS|I\/O error/);
    return guest.disk.cutNow('some sectors');
  });
  const readOnly = stores.using(name, state, () => stores.work(1, { failsOnReport: true }), 'ro');
  assertClear(await errorOf(readOnly), /EROFS|read-only/);
  await stores.using(name, guest.disk.cutNow('all'), () => stores.work(1));
}

/**
 * Fails one write. The replica is restarted, as its error advises, and compacts its log. Then the power is cut.
 * @param {Guest} guest
 * @param {StoreClient} stores
 * @param {DiskState} compacted
 * @param {FailedSync} failure
 */
async function failOneSync(guest, stores, compacted, { selects, steps, reader, isFull }) {
  const state = await stores.using('SQLite', compacted, async () => {
    await stores.work(5, { from: 46 });
    if (reader !== undefined) await guest.sh(START_READER);
    try {
      let failed = 0;
      guest.disk.fails = (request) => request.kind === 'write' && selects(request.bytes) && ++failed === 1;
      if (reader === 'leaves') {
        // SQLite checkpoints the rows that the reader has seen, and leaves their sync to a later checkpoint.
        await stores.work(30);
        await guest.sh('systemctl stop reader');
      }
      const error = await errorOf(stores.work(steps, { failsOnReport: true }));
      assert.ok(failed > 0, 'no write has failed');
      assertClear(error, /EIO|I\/O error/);
      await stores.close();
      if (isFull) {
        await guest.sh(FILL);
        const refusal = await errorOf(stores.reopen('SQLite'));
        if (refusal !== undefined) assertClear(refusal, /ENOSPC|is full/);
        await stores.close();
        await guest.sh(FREE);
      }
      await stores.reopen('SQLite');
      await stores.work(10);
      return guest.disk.cutNow('all');
    } finally {
      await guest.sh('systemctl stop reader || true');
    }
  });
  await stores.using('SQLite', state, () => stores.work(1));
}

/** @type {(call: Promise<unknown>) => Promise<Error | undefined>} */
const errorOf = (call) =>
  call.then(
    () => undefined,
    (error) => error,
  );

/**
 * @param {Error | undefined} error
 * @param {RegExp} cause
 */
function assertClear(error, cause) {
  assert.ok(
    error?.name === 'GraftError' && cause.test(error.message),
    `expected a GraftError with ${cause}, got ${error}`,
  );
}
