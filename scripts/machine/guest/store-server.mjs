// Runs in the guest: opens a store of stores.mjs, works on it and closes it, as the requests on a serial port say.
// Acknowledgements leave through the same port. One process does everything, so a stale lock always names a live pid.
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { createReadStream, openSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { MemoryNetwork } from 'graft-election/testing';
import { STORES } from './stores.mjs';

const fd = openSync('/dev/virtio-ports/stores', 'r+');
/** @param {object} message */
const send = (message) => writeFileSync(fd, `${JSON.stringify(message)}\n`);

/** One life of a store, from its start until it is closed. */
class Run {
  network = new MemoryNetwork();
  /** @type {import('./stores.mjs').Store | undefined} */
  store;
  isClosed = false;
  /** @type {((error: Error) => void) | undefined} */
  onError;
  /** @type {{ close(): unknown }[]} */
  #opened = [];

  /** @type {(name: string, number: number) => void} */
  ack = (name, number) => void (this.isClosed || send({ ack: { [name]: number } }));

  /** @type {(error: Error & { code?: string }) => void} A blocked event loop is normal under emulation. */
  report = (error) => void (error.code === 'EVENT_LOOP_BLOCKED' || this.onError?.(error));

  /**
   * Closes what `starting` resolves with at the end of this run.
   * @template {{ close(): unknown }} T
   * @param {T | Promise<T>} starting
   * @returns {Promise<T>}
   */
  async keep(starting) {
    const opened = await starting;
    this.#opened.push(opened);
    return opened;
  }

  async close() {
    this.isClosed = true;
    // Closing may fail on a failed disk. What matters is the next start.
    for (const opened of this.#opened.splice(0).reverse()) await Promise.allSettled([opened.close()]);
  }
}

let run = new Run();

const REQUESTS = {
  /** Starts a store, and compares it with what it has acknowledged. */
  async open({ name, facts }) {
    run = new Run();
    run.store = await STORES[name](run, facts);
    for (const [fact, acknowledged] of Object.entries(facts)) {
      const stored = await run.store.find(fact);
      assert.ok(stored >= acknowledged, `lost: ${fact} was acknowledged as ${acknowledged}, and is ${stored}`);
    }
  },

  /** With `failsOnReport`, an error that the library reports to its handler ends the work too. */
  work({ from, steps, failsOnReport }) {
    const current = run;
    return new Promise((resolve, reject) => {
      current.onError = failsOnReport ? reject : undefined;
      const work = async () => {
        for (let step = from; step < from + steps && !current.isClosed; step++) await current.store.step(step);
      };
      work().then(resolve, reject);
    });
  },

  close: () => run.close(),
  mount: ({ options }) => execSync(`blockdev --flushbufs /dev/vdb && mount -o ${options} /dev/vdb /data`),
  // mountpoint(1) fails with EIO once XFS has shut down, although the file system is still mounted.
  unmount: () => execSync("! grep -q ' /data ' /proc/mounts || umount /data"),
};

writeFileSync('/run/stores-ready', '');
for await (const line of createInterface(createReadStream('', { fd }))) {
  const { id, kind, ...request } = JSON.parse(line);
  try {
    await REQUESTS[kind](request);
    send({ id });
  } catch (error) {
    send({ id, error: { name: error.name, code: error.code, message: error.message } });
  }
}
