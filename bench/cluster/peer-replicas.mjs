import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../scripts/harness/ports.mjs';
import { Members } from './members.mjs';

const program = fileURLToPath(new URL('peer-replica.mjs', import.meta.url));
const VOTERS = ['a', 'b', 'c'];

/** Replicas in processes of their own, with their logs on disk, over `http` or `grpc`. `sendSnapshot` also works over `nats`. */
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
  async sendSnapshot({ snapshotBytes, roundTripMs, natsUrl }) {
    const [founder, learner] = await this.#distantDrivers(roundTripMs / 2, natsUrl);
    const cluster = { name: 'bench', voters: ['a'] };
    await this.#start({ id: 'a', cluster, driver: founder, snapshotBytes, snapshotAfterBytes: 100_000 });
    while (!this.#hasSnapshot('a', snapshotBytes)) {
      await this.load({ outstanding: 1, payloadBytes: 100_000, ms: 60_000, most: 1 });
      await sleep(100);
    }
    const restored = this.#members.until((message, from) => from === 'b' && message.restoredBytes === snapshotBytes);
    const joining = { cluster: { name: 'bench' }, join: founder.address ?? true, role: 'learner' };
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

  /** Returns the options of two drivers whose messages pass one proxy. The NATS server is on the side of the second. */
  async #distantDrivers(delayMs, natsUrl) {
    if (this.#transport !== 'nats') return [await this.#behindProxy(delayMs), await this.#behindProxy(delayMs)];
    return [{ servers: await this.#proxyTo(Number(new URL(natsUrl).port), delayMs) }, { servers: natsUrl }];
  }

  /** Returns the options of a driver whose address is a proxy that delays each direction by `delayMs`. */
  async #behindProxy(delayMs) {
    const port = await freePort();
    return { address: await this.#proxyTo(port, delayMs), listen: { port } };
  }

  async #proxyTo(port, delayMs) {
    const later = delayMs === 0 ? (action) => action() : (action) => setTimeout(action, delayMs);
    const proxy = createServer({ noDelay: true }, (caller) => {
      const target = connect({ port, host: '127.0.0.1', noDelay: true });
      for (const [source, sink] of [
        [caller, target],
        [target, caller],
      ]) {
        source.on('data', (bytes) => later(() => sink.write(bytes)));
        source.on('error', () => undefined).on('close', () => later(() => sink.end()));
      }
    });
    this.#proxies.push(proxy);
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    return this.#at(proxy.address().port);
  }
}
