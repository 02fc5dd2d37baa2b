// A Debian guest under qemu's software emulation, with one processor and no network card. Its serial ports and its data
// disk are Unix sockets in its folder. The programs in guest/ run inside it.
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Subprocess } from '../harness/subprocess.mjs';
import { RecordedDisk } from './recorded-disk.mjs';

/** The checks judge outcomes, so this limit only keeps a hang from lasting for ever. */
const TIMEOUT_MS = 300_000;
const PORTS = /** @type {const} */ (['shell', 'stores']);
const QEMU_FLAGS = [
  '-accel tcg -cpu Nehalem -smp 1 -m 3G -nodefaults -nic none -display none -no-reboot',
  '-serial file:console.log -kernel kernel -initrd initrd -device virtio-rng -device virtio-serial',
  ...PORTS.map((id) => `-chardev socket,id=${id},path=${id}.sock -device virtserialport,chardev=${id},name=${id}`),
  '-drive file=root.img,format=raw,if=virtio,cache=unsafe',
  '-drive file=nbd:unix:disk.sock,format=raw,if=virtio,werror=report',
];
const IMAGES_DRIVE = '-drive file=images.img,format=raw,if=virtio,readonly=on';
// With random addresses, the emulator would translate each program again at every start.
const KERNEL_FLAGS = 'root=/dev/vda rw console=ttyS0 quiet mitigations=off norandmaps cryptomgr.notests';

export class Guest {
  /** It is /dev/vdb in the guest. */
  disk = new RecordedDisk();
  folder;
  /** @type {Record<string, import('node:net').Socket>} */
  #sockets = {};
  /** @type {Map<number, (response: object) => void>} */
  #pending = new Map();
  #lastId = 0;
  /** @type {Subprocess | undefined} */
  #qemu;

  /** @param {string} folder has the files of `buildGuest()`. */
  constructor(folder) {
    this.folder = folder;
    const listen = (name, serve) => createServer(serve).listen(join(folder, `${name}.sock`));
    listen('disk', (socket) => this.disk.serve(socket).catch(() => socket.destroy()));
    for (const port of PORTS) {
      listen(port, (socket) => {
        this.#sockets[port] = socket;
        // A power cut resets the connection, and may leave half a line.
        createInterface(socket)
          .on('error', () => undefined)
          .on('line', (line) => line.endsWith('}') && this.#receive(JSON.parse(line)));
      });
    }
  }

  async boot() {
    const flags = [...QEMU_FLAGS, ...(existsSync(join(this.folder, 'images.img')) ? [IMAGES_DRIVE] : [])];
    const args = [...flags.join(' ').split(' '), '-append', KERNEL_FLAGS];
    this.#qemu = new Subprocess('qemu-system-x86_64', args, { cwd: this.folder });
    await this.#response(0, `the boot (see ${join(this.folder, 'console.log')})`, TIMEOUT_MS);
  }

  async reboot() {
    await this.sh('systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1s systemctl reboot');
    await Promise.race([this.#qemu.ended, sleep(TIMEOUT_MS, undefined, { ref: false })]);
    if (!this.#qemu.hasEnded) throw new Error('the guest does not shut down');
    await this.boot();
  }

  /** Kills the emulator, which loses the guest's page cache. */
  async cutPower() {
    await this.#qemu?.stop();
  }

  /**
   * Runs a bash script as root, and resolves with its output. Rejects as soon as a command fails.
   * @param {string} script
   * @returns {Promise<string>}
   */
  async sh(script, timeoutMs = TIMEOUT_MS) {
    const { code, output } = await this.ask('shell', { script }, timeoutMs);
    if (code !== 0) throw new Error(`exit code ${code} of: ${script}\n${output}`);
    return output;
  }

  /**
   * Repeats a script until it succeeds. Rejects at the timeout.
   * @param {string} script
   */
  async until(script) {
    for (const endMs = performance.now() + TIMEOUT_MS; performance.now() < endMs; await sleep(2_000)) {
      if ((await this.ask('shell', { script })).code === 0) return;
    }
    await this.sh(script);
  }

  /**
   * @param {(typeof PORTS)[number]} port
   * @param {object} request
   */
  ask(port, request, timeoutMs = TIMEOUT_MS) {
    const id = ++this.#lastId;
    this.#sockets[port].write(`${JSON.stringify({ id, ...request })}\n`);
    return this.#response(id, JSON.stringify(request).slice(0, 300), timeoutMs);
  }

  /** @param {{ id?: number, ack?: import('./recorded-disk.mjs').Facts }} message */
  #receive(message) {
    if (message.ack === undefined) this.#pending.get(message.id)?.(message);
    else this.disk.acknowledge(message.ack);
  }

  /**
   * @param {number} id
   * @param {string} what
   * @param {number} timeoutMs
   */
  #response(id, what, timeoutMs) {
    const qemu = this.#qemu;
    let timer;
    return new Promise((resolve, reject) => {
      this.#pending.set(id, resolve);
      timer = setTimeout(() => reject(new Error(`no response to ${what} in ${timeoutMs / 1_000} s`)), timeoutMs);
      qemu.ended.then(
        (status) => reject(new Error(`qemu ended with ${status} during ${what}\n${qemu.output}`)),
        reject,
      );
    }).finally(() => {
      clearTimeout(timer);
      this.#pending.delete(id);
    });
  }
}
