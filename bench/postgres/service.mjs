import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { Link } from './link.mjs';

const PROGRAM = fileURLToPath(new URL('member-host.mjs', import.meta.url));
/** More members share these, since 30 processes would mostly measure how few cores there are. */
export const PROCESSES = 3;
const TIMEOUT_MS = 90_000;
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

/** Members that share shards, through a pool or through advisory locks. Each reaches the server through a proxy of its own. */
export class Service {
  #hosts = [];
  /** By name: `{ name, host, link, shards }`. */
  #members = new Map();
  #joined = 0;
  /** The starts and ends of work since the current measurement began. */
  #changes = [];
  #latenesses = [];
  #responses = new EventEmitter().setMaxListeners(0);

  /**
   * @param {object} settings
   * @param {'postgres' | 'jetstream' | 'lock'} settings.system
   * @param {string} settings.name
   * @param {string} settings.url of the server.
   * @param {string} settings.library
   * @param {number} settings.members
   * @param {number} settings.shards
   * @param {number} settings.limitMs how long a leader may be silent before it is replaced.
   */
  constructor(settings) {
    this.settings = settings;
  }

  /** Resolves with the milliseconds from the joins until every shard is led. The processes start before that. */
  async start() {
    await this.#startProcesses();
    const begunMs = nowMs();
    await this.#joinMembers();
    const led = () => new Set(this.#all.flatMap(({ shards }) => [...shards]));
    await this.#until('a leader for every shard', () => led().size === this.settings.shards);
    return Math.max(...this.#changes.filter(({ leads }) => leads).map(({ atMs }) => atMs)) - begunMs;
  }

  /** Replaces the members that are gone, and waits until the shards are spread evenly. */
  async restore() {
    const { system, members, shards } = this.settings;
    await this.#startProcesses();
    await this.#joinMembers();
    await this.#until('balance', () => {
      const counts = this.#all.map((member) => member.shards.size);
      // The locks only limit what each member takes.
      const least = system === 'lock' ? 0 : Math.floor(shards / members);
      const isEven = counts.every((count) => count >= least && count <= Math.ceil(shards / members));
      return isEven && counts.reduce((sum, count) => sum + count) === shards;
    });
  }

  /** Closes the busiest member. Resolves with the milliseconds until others lead all its shards. */
  async handOver() {
    const { member, shards } = await this.#choose();
    const { begunMs } = await this.#remove(member);
    return Math.max(...(await this.#takeovers(member, shards)).values()) - begunMs;
  }

  /** Like {@link handOver}, but kills its process, which it must have to itself. */
  async crash() {
    const { member, shards } = await this.#choose();
    const begunMs = nowMs();
    await member.host.stop();
    const takeovers = await this.#takeovers(member, shards);
    this.#forget(member);
    return Math.max(...takeovers.values()) - begunMs;
  }

  /**
   * Breaks the link of the busiest member.
   * @param {'silence' | 'cut'} fault
   * @returns the time until others lead all its shards, and the longest time for which it still worked on one of those.
   */
  async disconnect(fault) {
    const { member, shards } = await this.#choose();
    const begunMs = nowMs();
    member.link[fault]();
    const takeovers = await this.#takeovers(member, shards);
    await this.#until('the end of the old work', () => member.shards.size === 0);
    const ends = this.#changes.filter((change) => change.member === member.name && !change.leads);
    const overlapMs = Math.max(0, ...ends.map(({ shard, atMs }) => atMs - (takeovers.get(shard) ?? atMs)));
    member.link.heal();
    await this.#remove(member);
    return { failoverMs: Math.max(...takeovers.values()) - begunMs, overlapMs };
  }

  /** Resolves with each member's transactions a second. */
  async transactionRates(durationMs) {
    for (const { link } of this.#all) link.transactions = 0;
    const begunMs = nowMs();
    await sleep(durationMs);
    return this.#all.map(({ link }) => (link.transactions * 1_000) / (nowMs() - begunMs));
  }

  /** Gives every member a schedule that runs each second. Resolves with how late each of its first runs began. */
  async latenesses(runs) {
    await Promise.all(this.#all.map((member) => this.#order(member, { kind: 'schedule' })));
    await this.#until('the runs of the schedule', () => this.#latenesses.length >= runs);
    return this.#latenesses.slice(0, runs);
  }

  async stop() {
    await Promise.all(this.#hosts.map((host) => host.stop()));
    for (const member of this.#all) this.#forget(member);
  }

  get #all() {
    return [...this.#members.values()];
  }

  async #startProcesses() {
    const { library, system, name, members, shards, limitMs } = this.settings;
    const args = [PROGRAM, JSON.stringify({ library, system, name, shards, limitMs })];
    this.#hosts = this.#hosts.filter((host) => !host.hasEnded);
    while (this.#hosts.length < Math.min(PROCESSES, members)) {
      const host = Subprocess.fork(args, { onMessage: (message) => this.#receive(message), timeoutMs: TIMEOUT_MS });
      this.#hosts.push(host);
      await host.waitFor('its start', once(this.#responses, 'ready'));
    }
  }

  async #joinMembers() {
    const missing = this.settings.members - this.#members.size;
    await Promise.all(Array.from({ length: missing }, () => this.#join()));
  }

  async #join() {
    const load = (host) => this.#all.filter((member) => member.host === host).length;
    const [host] = this.#hosts.toSorted((one, other) => load(one) - load(other));
    const member = { name: `m${this.#joined++}`, host, link: new Link(), shards: new Set() };
    this.#members.set(member.name, member);
    const url = new URL(this.settings.url);
    url.port = await member.link.listen(Number(url.port));
    await this.#order(member, { kind: 'join', url: url.href });
  }

  async #remove(member) {
    const response = await this.#order(member, { kind: 'leave' });
    this.#forget(member);
    return response;
  }

  #forget({ name, link }) {
    this.#members.delete(name);
    link.close();
  }

  /** Begins a measurement. */
  async #choose() {
    await this.restore();
    const [member] = this.#all.toSorted((one, other) => other.shards.size - one.shards.size);
    this.#changes = [];
    return { member, shards: [...member.shards] };
  }

  /** Resolves with the time at which another member first led each of `shards`. */
  async #takeovers({ name }, shards) {
    return await this.#until('the takeover', () => {
      const starts = this.#changes.filter(({ member, leads }) => leads && member !== name);
      const first = new Map(starts.sort((one, other) => other.atMs - one.atMs).map(({ shard, atMs }) => [shard, atMs]));
      return shards.every((shard) => first.has(shard)) && new Map(shards.map((shard) => [shard, first.get(shard)]));
    });
  }

  async #order({ name, host }, order) {
    host.send({ ...order, member: name });
    const [response] = await host.waitFor(`${order.kind} of ${name}`, once(this.#responses, name));
    return response;
  }

  #receive(message) {
    const { ready, done, lateMs, changes = [] } = message;
    if (ready) this.#responses.emit('ready');
    if (done !== undefined) this.#responses.emit(done, message);
    if (lateMs !== undefined) this.#latenesses.push(lateMs);
    for (const change of changes) {
      this.#changes.push(change);
      this.#members.get(change.member)?.shards[change.leads ? 'add' : 'delete'](change.shard);
    }
  }

  #until(what, condition) {
    return this.#hosts.find((host) => !host.hasEnded).until(`${what} in ${this.settings.name}`, condition);
  }
}
