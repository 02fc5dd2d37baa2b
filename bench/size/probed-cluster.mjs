import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, GraftCluster } from '../membership/clusters.mjs';

const PROBE = new URL('probe.mjs', import.meta.url).href;

/** A cluster of `graft kv` whose processes have probe.mjs inside. */
export class ProbedCluster extends GraftCluster {
  /** Options of Node.js and flags of `graft kv`, for the processes that start from here on. */
  nodeOptions = [];
  flags = [];
  /** `{ link, bytesPerSecond }`, to put the next new member behind that `SlowLink`. */
  slow;

  async newMember(id) {
    const member = await super.newMember(id);
    if (this.slow === undefined) return member;
    const peerPort = await this.slow.link.listen(member.peerPort, this.slow.bytesPerSecond);
    return { ...member, peerPort, listenPort: member.peerPort };
  }

  spawn(member, program, args) {
    member.args = args;
    const listen = member.listenPort === undefined ? [] : ['--listen', `127.0.0.1:${member.listenPort}`];
    const all = [...this.nodeOptions, '--import', PROBE, ...args, ...listen, ...this.flags];
    super.spawn(member, program, all, { messages: 'ipc' });
  }

  /** Kills the members, starts them on their directories, and resolves when each answers a linearizable read. */
  async restart(...ids) {
    await Promise.all(ids.map((id) => this.kill(id)));
    const members = ids.map((id) => this.members.get(id));
    for (const member of members) this.spawn(member, process.execPath, member.args);
    for (const { port } of members) await eventually(() => this.store.get(port, 'none').then(() => true));
  }

  /** Calls a function of the probe. A member takes one call at a time. */
  async call(id, name, ...args) {
    const { child } = this.members.get(id);
    const { result, error } = await child.ask({ name, args }).catch((cause) => {
      throw new Error(`${id} has died during ${name}`, { cause });
    });
    if (error !== undefined) throw new Error(`${name} on ${id}: ${error}`);
    return result;
  }

  /** Writes `count` keys, and compacts the log, so that a new member needs the snapshot. */
  async fill(id, count) {
    await this.call(id, 'fill', count);
    // The entries since the last snapshot but one are kept.
    for (let round = 0; round < 2; round++) await this.call(id, 'takeSnapshot');
  }

  snapshotBytes(id) {
    const { directory } = this.members.get(id);
    const files = readdirSync(directory).filter((name) => name.endsWith('.snapshot'));
    return statSync(join(directory, files.sort().at(-1))).size;
  }

  async term() {
    const statuses = await Promise.all([...this.members.values()].map((member) => this.statusOf(member)));
    return Math.max(...statuses.map(({ term }) => term));
  }

  get deadCount() {
    return [...this.members.values()].filter(({ child }) => child.hasEnded).length;
  }
}
