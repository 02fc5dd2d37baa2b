// Operates the stores of guest/stores.mjs from outside the guest, for the checks of power cuts and of disk errors.

/** @typedef {import('./recorded-disk.mjs').DiskState} DiskState */

/** The options of mkfs and of mount. By default, ext4 would hide some missing syncs by doing them itself. */
export const FILE_SYSTEMS = {
  ext4: {
    mkfs: '-b 4096 -N 2048 -m 0 -J size=4 -E lazy_itable_init=0',
    mount: 'errors=remount-ro,commit=600,noauto_da_alloc',
  },
  xfs: { mkfs: '-f', mount: 'defaults' },
};

export class StoreClient {
  #guest;
  #nextStep = 1;
  #mountOptions = '';

  /** @param {import('./guest.mjs').Guest} guest */
  constructor(guest) {
    this.#guest = guest;
  }

  /** Starts a new process for the stores. With `syncs: false`, fsync and O_DSYNC do nothing in it. */
  async start({ syncs = true } = {}) {
    await this.stop();
    await this.#guest.sh(
      `systemd-run --collect -u stores ${syncs ? '' : 'eatmydata'} node /opt/check/store-server.mjs`,
    );
    await this.#guest.until('test -e /run/stores-ready');
  }

  async stop() {
    this.#guest.disk.fails = undefined;
    await this.#guest.sh('systemctl stop stores || true; umount /data || true; rm -f /run/stores-ready');
  }

  /**
   * @param {keyof typeof FILE_SYSTEMS} fileSystem
   * @returns {Promise<DiskState>} an empty file system.
   */
  async format(fileSystem) {
    this.#mountOptions = FILE_SYSTEMS[fileSystem].mount;
    this.#guest.disk.load();
    await this.#guest.sh(
      `blockdev --flushbufs /dev/vdb; mkfs.${fileSystem} -q ${FILE_SYSTEMS[fileSystem].mkfs} /dev/vdb`,
    );
    return this.#guest.disk.cutNow('all');
  }

  /**
   * Mounts a disk, starts the store, checks that it has all that it acknowledged, and runs `body`.
   * @template T
   * @param {string} name
   * @param {DiskState} state
   * @param {() => T | Promise<T>} body
   * @param {'rw' | 'ro'} access
   * @returns {Promise<T>}
   */
  async using(name, state, body, access = 'rw') {
    this.#guest.disk.load(state);
    try {
      await this.#request('mount', { options: `${this.#mountOptions},${access}` });
      await this.#request('open', { name, facts: state.facts });
      return await body();
    } finally {
      this.#guest.disk.fails = undefined;
      // A process that hangs, or that keeps the disk busy, would fail all later checks too.
      await this.close()
        .then(() => this.#request('unmount'))
        .catch(async (error) => {
          await this.start();
          throw error;
        });
    }
  }

  /**
   * @param {number} steps
   * @param {{ from?: number, failsOnReport?: boolean }} options `from` is the first step. By default it continues.
   */
  work(steps, { from = this.#nextStep, failsOnReport = false } = {}) {
    this.#nextStep = from + steps;
    return this.#request('work', { from, steps, failsOnReport });
  }

  close() {
    return this.#request('close');
  }

  /**
   * Starts the store again after {@link close}, and checks it. The guest keeps its page cache.
   * @param {string} name
   */
  reopen(name) {
    return this.#request('open', { name, facts: this.#guest.disk.cutNow('none').facts });
  }

  /**
   * Rejects with a copy of the guest's error.
   * @param {string} kind
   * @param {object} [request]
   */
  async #request(kind, request) {
    const { error } = await this.#guest.ask('stores', { kind, ...request });
    if (error !== undefined) throw Object.assign(new Error(), error, { message: `${error.code}: ${error.message}` });
  }
}
