import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Members } from '../cluster/members.mjs';

const program = (name) => fileURLToPath(new URL(`${name}.mjs`, import.meta.url));
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
const VOTERS = ['v1', 'v2', 'v3'];

/** Three voters with directories on disk, and members of one election, over one nats-server. Each is a process. */
export class PoolCluster {
  #voters = new Members();
  #members = new Members();
  #config;
  #scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));

  /** Starts the voters and `members`. Resolves when one of the members leads, if there are any. */
  static async start({ members, library, natsUrl }) {
    const cluster = new PoolCluster({ library, natsUrl, election: 'bench' });
    const ready = VOTERS.map((id) => cluster.#voters.until((message) => message.ready === id));
    for (const id of VOTERS) {
      const directory = join(cluster.#scratch, id);
      cluster.#voters.spawn(program('voter'), { ...cluster.#config, id, voters: VOTERS, directory });
    }
    await Promise.all(ready);
    if (members.length > 0) {
      const elected = cluster.#members.until((message) => message.elected);
      await Promise.all(members.map((id) => cluster.join(id)));
      await elected;
    }
    return cluster;
  }

  constructor(config) {
    this.#config = config;
  }

  async join(id) {
    const ready = this.#members.until((message) => message.ready === id);
    this.#members.spawn(program('member'), { ...this.#config, id });
    await ready;
  }

  /** Starts a process with `size` members. */
  async joinCrowd(id, size) {
    const ready = this.#members.until((message) => message.ready === id);
    this.#members.spawn(program('crowd'), { ...this.#config, id, size });
    await ready;
  }

  /** {@inheritDoc Members.handOver} */
  handOver() {
    return this.#members.handOver();
  }

  /**
   * Kills the leader and starts it again.
   * @returns the milliseconds from the SIGKILL to the successor's `elected`.
   */
  async crash() {
    const from = this.#members.leader;
    const elected = this.#successorOf(from);
    const begunMs = nowMs();
    this.#members.kill(from);
    const { atMs } = await elected;
    await this.join(from);
    return atMs - begunMs;
  }

  /**
   * Silences the leader for good, if it is one of many in its process.
   * @returns the milliseconds from there to the successor's `elected`.
   */
  async silenceLeader() {
    const from = await this.#members.untilLeader();
    const elected = this.#successorOf(from);
    const killed = this.#members.until((message) => message.killed === from);
    this.#members.tell(from.slice(0, from.lastIndexOf('-')), { kill: from });
    const { atMs: begunMs } = await killed;
    return (await elected).atMs - begunMs;
  }

  #successorOf(leader) {
    return this.#members.until((message) => message.elected && message.elected !== leader);
  }

  async stop() {
    await this.#members.killAll();
    await this.#voters.killAll();
    rmSync(this.#scratch, { recursive: true, force: true });
  }
}
