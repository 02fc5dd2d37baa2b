import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { Members } from './members.mjs';

const LIMIT_MS = 30_000;
/** The time that a new leader needs to name an heir. */
const SETTLE_MS = 400;

export function now() {
  return Number(process.hrtime.bigint()) / 1e6;
}

/**
 * Processes with one node each, and their logs on disk. Collects everything that they report, as `{ kind, id, ... }`.
 *
 * The program of the members decides what is measured. member.mjs reports every step of an election over NATS.
 * transport-member.mjs and thread-member.mjs report only what an application sees. All report `ready`, `gained` and `follows`.
 */
export class Cluster {
  /** The reports of all members, in the order of their arrival. */
  facts = [];
  voters;
  scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #program;
  #configOf;
  #execArgv;
  #server;
  #logs = 0;
  #members = new Members();
  #running = new Set();

  /** Prepares a cluster of member.mjs, and starts a nats-server of its own. */
  static async start({ size, timings, library: { main, nats } }) {
    const server = await NatsServer.start();
    const voters = Array.from({ length: size }, (_, index) => String.fromCharCode(97 + index));
    const configOf = () => ({ servers: server.url, library: { main, nats }, timings });
    return new Cluster({ program: 'member.mjs', voters, configOf, server });
  }

  /**
   * @param program a file in this folder. It gets `id`, `voters`, `log` and the result of `configOf(id)`.
   * @param server is stopped with the cluster.
   */
  constructor({ program, voters, configOf, execArgv, server }) {
    this.voters = voters;
    this.#program = fileURLToPath(new URL(program, import.meta.url));
    this.#configOf = configOf;
    this.#execArgv = execArgv;
    this.#server = server;
    void this.#members.until((fact) => void this.facts.push(fact));
  }

  get running() {
    return [...this.#running];
  }

  /**
   * Resolves with the report of the member that gained leadership last. If that member has reported its loss, it waits
   * for the next one. A leader that was stopped reports its loss late.
   */
  async untilLeader() {
    for (;;) {
      // The reports of two processes may arrive in any order.
      const gains = this.facts.filter(({ kind }) => kind === 'gained');
      const won = gains.sort((one, other) => one.atMs - other.atMs).at(-1);
      const isLoss = ({ kind, id, term }) => kind === 'lost' && id === won.id && term === won.term;
      if (won !== undefined && !this.facts.some(isLoss)) return won;
      await this.next('a leader', ({ kind }) => kind === 'gained');
    }
  }

  /** Starts all members at once. They find the logs of the last run, or new ones after {@link forget}. */
  async startAll() {
    await Promise.all(this.voters.map((id) => this.restart(id)));
  }

  /** Starts all members, and resolves when one of them leads. */
  async elect() {
    await Promise.all([this.next('a first leader', ({ kind }) => kind === 'gained'), this.startAll()]);
  }

  /** Gives every member a new log from now on. */
  forget() {
    this.#logs += 1;
  }

  /** Starts a member that does not run, and resolves when it is ready. */
  async restart(id) {
    const log = join(this.scratch, `${id}-${this.#logs}.log`);
    this.#members.spawn(this.#program, { ...this.#configOf(id), id, voters: this.voters, log }, this.#execArgv);
    this.#running.add(id);
    await this.nextFrom(id, 'ready');
  }

  /**
   * Ends a process by `signal`.
   * @returns the time of the signal, and a promise that resolves when the process has ended.
   */
  end(id, signal) {
    this.#running.delete(id);
    return { atMs: now(), ended: this.#members.kill(id, signal) };
  }

  pidOf(id) {
    return this.#members.pidOf(id);
  }

  order(id, order) {
    this.#members.tell(id, order);
  }

  /** Gives an order, and resolves with the report of the same name. */
  ask(id, order) {
    this.order(id, { order });
    return this.nextFrom(id, order);
  }

  /**
   * Has the leader give up, and again after `settleMs` if it is elected once more, as may happen without an heir.
   * @param since the kind of the leader's report at which the measurement starts.
   * @param by is called with the leader's id. By default, the leader calls stepDown().
   * @returns the milliseconds until the successor leads.
   */
  async handOver({
    since = 'steppingDown',
    by = (id) => this.order(id, { order: 'stepDown' }),
    settleMs = SETTLE_MS,
  } = {}) {
    for (; ; await sleep(settleMs)) {
      const { id: old } = await this.untilLeader();
      const gained = this.next('a new leader', ({ kind }) => kind === 'gained');
      const [start, end] = await Promise.all([this.nextFrom(old, since), gained, by(old)]);
      if (end.id !== old) return end.atMs - start.atMs;
    }
  }

  /**
   * Kills the leader, and its heir too with `withHeir`, and starts them again.
   * @returns the milliseconds until the successor leads: from the SIGKILL, and from the last heartbeat if it reports that.
   */
  async crash({ withHeir = false } = {}) {
    const dead = withHeir ? await this.#leaderAndHeir() : [(await this.untilLeader()).id];
    const gained = this.next('a new leader', ({ kind, id }) => kind === 'gained' && !dead.includes(id));
    const [killed] = dead.map((id) => this.end(id, 'SIGKILL'));
    const { atMs, term, heartbeatAtMs } = await gained;
    const follows = (id) =>
      this.next(`${id} follows`, (fact) => fact.kind === 'follows' && fact.id === id && fact.term >= term);
    await Promise.all(dead.flatMap((id) => [follows(id), this.restart(id)]));
    return { sinceKillMs: atMs - killed.atMs, failoverMs: heartbeatAtMs && atMs - heartbeatAtMs };
  }

  /** Asks until the leader has an heir. It has none just after an election, or when it has lost its lease. */
  async #leaderAndHeir() {
    for (; ; await sleep(100)) {
      const { id } = await this.untilLeader();
      const { heir } = await this.ask(id, 'heir');
      if (heir !== undefined && id === (await this.untilLeader()).id) return [id, heir];
    }
  }

  /** Resolves with the first report that matches, which may have arrived already. */
  async first(what, matches) {
    return this.facts.find(matches) ?? (await this.next(what, matches));
  }

  /** Waits for the next report that matches. */
  next(what, matches) {
    let timer;
    return new Promise((resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`not within ${LIMIT_MS} ms: ${what}`)), LIMIT_MS);
      this.#members.until(matches).then(resolve);
    }).finally(() => clearTimeout(timer));
  }

  nextFrom(id, kind) {
    return this.next(`${id} reports ${kind}`, (fact) => fact.kind === kind && fact.id === id);
  }

  async stop() {
    await this.#members.killAll();
    await this.#server?.stop();
    rmSync(this.scratch, { recursive: true, force: true });
  }
}
