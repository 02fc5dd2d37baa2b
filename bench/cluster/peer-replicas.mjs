import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../scripts/free-port.mjs';
import { Members } from './members.mjs';

const program = fileURLToPath(new URL('peer-replica.mjs', import.meta.url));
const VOTERS = ['a', 'b', 'c'];

/** Replicas in processes of their own, which reach each other over `http` or `grpc` and have their logs on disk. */
export class PeerReplicas {
  #members = new Members();
  #scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #transport;
  #library;
  #peers;
  #proxies = [];

  constructor(transport, library) {
    this.#transport = transport;
    this.#library = library;
  }

  /** Founds a cluster of three, and waits until each of them has completed a read. */
  async found() {
    this.#peers = Object.fromEntries(await Promise.all(VOTERS.map(async (id) => [id, this.#at(await freePort())])));
    await Promise.all(VOTERS.map((id) => this.#startVoter(id)));
  }

  /** Makes the leader propose. Returns the commits a second. */
  async load(order) {
    const done = this.#members.until((message) => 'perSecond' in message);
    this.#members.tell(await this.#members.untilLeader(), { most: Number.MAX_SAFE_INTEGER, ...order });
    return (await done).perSecond;
  }

  /**
   * Kills a follower, and starts it again after `downMs`.
   * @returns the milliseconds from when it listens until it completes a linearizable read, which needs both directions.
   */
  async restartFollower({ downMs, moves }) {
    const id = VOTERS.find((each) => each !== this.#members.leader);
    this.#members.kill(id);
    await sleep(downMs);
    // The running replicas are not told.
    if (moves) this.#peers[id] = this.#at(await freePort());
    return (await this.#startVoter(id)).ms;
  }

  /**
   * Founds a cluster of one, and lets a learner join it over a link with a round trip of `roundTripMs`.
   * @returns the milliseconds from when the learner listens until it has restored the snapshot.
   */
  async sendSnapshot({ snapshotBytes, roundTripMs }) {
    const [founder, learner] = [await this.#behindProxy(roundTripMs / 2), await this.#behindProxy(roundTripMs / 2)];
    const cluster = { name: 'bench', voters: ['a'] };
    await this.#start({ id: 'a', cluster, driver: founder, snapshotBytes, snapshotAfterBytes: 100_000 });
    while (!this.#hasSnapshot('a', snapshotBytes)) {
      await this.load({ outstanding: 1, payloadBytes: 100_000, ms: 60_000, most: 1 });
      await sleep(100);
    }
    const restored = this.#members.until((message, from) => from === 'b' && message.restoredBytes === snapshotBytes);
    const joining = { cluster: { name: 'bench' }, join: founder.address, role: 'learner' };
    const caughtUp = this.#start({ id: 'b', ...joining, driver: learner });
    const { ms, restoredBytes } = await Promise.race([restored, caughtUp]);
    if (restoredBytes === undefined) throw new Error('the learner has caught up without the snapshot');
    return ms;
  }

  async stop() {
    await this.#members.killAll();
    for (const proxy of this.#proxies) proxy.close();
    rmSync(this.#scratch, { recursive: true, force: true });
  }

  #hasSnapshot(id, bytes) {
    const directory = join(this.#scratch, id);
    const names = readdirSync(directory).filter((name) => name.endsWith('.snapshot'));
    return names.some((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size > bytes);
  }

  #at(port) {
    return `${this.#transport}://127.0.0.1:${port}`;
  }

  #startVoter(id) {
    const driver = { peers: this.#peers, address: this.#peers[id] };
    return this.#start({ id, cluster: { name: 'bench', voters: VOTERS }, driver });
  }

  #start(config) {
    const read = this.#members.until((message) => message.hasRead === config.id);
    const directory = join(this.#scratch, config.id);
    this.#members.spawn(program, { ...config, directory, transport: this.#transport, library: this.#library });
    return read;
  }

  /** Returns the options of a driver whose address is a proxy that delays each direction by `delayMs`. */
  async #behindProxy(delayMs) {
    const port = await freePort();
    const proxy = createServer({ noDelay: true }, (caller) => {
      const target = connect({ port, host: '127.0.0.1', noDelay: true });
      for (const [source, sink] of [
        [caller, target],
        [target, caller],
      ]) {
        source.on('data', (bytes) => setTimeout(() => sink.write(bytes), delayMs));
        source.on('error', () => undefined).on('close', () => setTimeout(() => sink.end(), delayMs));
      }
    });
    this.#proxies.push(proxy);
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    return { address: this.#at(proxy.address().port), listen: { port } };
  }
}
