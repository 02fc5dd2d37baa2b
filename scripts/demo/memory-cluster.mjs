import { join } from 'node:path';
import { Node } from '../../src/index.ts';
import { MemoryNetwork, MockRpcDriver, NodeClock, systemClock } from '../../src/testing/index.ts';
import { nowMs, reportOn } from './reports.mjs';

const MEMBERS = ['a', 'b', 'c'];

/** Three nodes in this process, on a network in memory. Members are cut off and connected again, and not killed. */
export class MemoryCluster {
  members = MEMBERS;
  words = {
    cutOff: (id) => `${id} is cut off from the network`,
    bringBack: (id) =>
      this.#nodes.has(id) ? `${id} is connected again` : `${id} is started again, with the log it had`,
    retire: (id) => `close() of ${id}`,
    pause: (id) => `${id} is paused, as SIGSTOP does: time goes on, its code does not`,
    resume: (id) => `${id} runs again`,
    breakNetwork: 'the network is cut between all members',
    repairNetwork: 'the network is repaired',
  };

  #directory;
  #report;
  #why;
  #network;
  #nodes = new Map();
  #cutOff = new Set();
  #networkIsUp = true;

  constructor({ directory, report, why }) {
    this.#directory = directory;
    this.#report = report;
    this.#why = why;
  }

  get introduction() {
    return [
      'Three nodes in ONE process elect a leader over an IN-MEMORY network: no nats-server, no processes to kill.',
      ...`because      ${this.#why}`.split('\n'),
      `logs         ${join(this.#directory, `{${MEMBERS.join(',')}}.json`)}`,
    ];
  }

  get networkIsUp() {
    return this.#networkIsUp;
  }

  async open() {
    this.#network = new MemoryNetwork({ delayMs: [0.2, 1] });
  }

  start(id) {
    this.#report({ kind: 'starting', id, atMs: nowMs() });
    this.#start(id).catch(({ code, message }) => this.#report({ kind: 'refused', id, code, message }));
  }

  /** Starts a member that was closed. Connects one that was cut off, since it still runs. */
  bringBack(id) {
    if (!this.#nodes.has(id)) {
      this.start(id);
      return;
    }
    const atMs = nowMs();
    this.#cutOff.delete(id);
    this.#connect();
    this.#report({ kind: 'reconnected', id, atMs });
  }

  cutOff(id) {
    const atMs = nowMs();
    this.#cutOff.add(id);
    this.#connect();
    this.#report({ kind: 'cutOff', id, atMs });
    return atMs;
  }

  retire(id) {
    const atMs = nowMs();
    this.#report({ kind: 'ending', id, atMs });
    this.#close(id);
    return atMs;
  }

  async transfer(from, to) {
    try {
      await this.#nodes.get(from)?.node.transfer(to === undefined ? {} : { to });
    } catch ({ code, message }) {
      this.#report({ kind: 'refused', id: from, code, message });
    }
  }

  pause(id) {
    const atMs = nowMs();
    this.#nodes.get(id)?.clock.pause();
    this.#report({ kind: 'paused', id, atMs });
    return atMs;
  }

  resume(id) {
    const atMs = nowMs();
    this.#report({ kind: 'resumed', id, atMs });
    this.#nodes.get(id)?.clock.resume();
    return atMs;
  }

  async breakNetwork() {
    const atMs = nowMs();
    this.#networkIsUp = false;
    this.#connect();
    return atMs;
  }

  async repairNetwork() {
    const atMs = nowMs();
    this.#networkIsUp = true;
    this.#connect();
    return atMs;
  }

  /** Closes all nodes. */
  async close() {
    // A paused node could not close.
    for (const { clock } of this.#nodes.values()) clock.resume();
    await Promise.all([...this.#nodes.keys()].map((id) => this.#close(id)));
  }

  async #start(id) {
    const clock = new NodeClock(systemClock);
    const node = await Node.start({
      cluster: { name: 'demo', voters: MEMBERS },
      id,
      rpc: new MockRpcDriver(this.#network, { clock }),
      log: join(this.#directory, `${id}.json`),
      clock,
      firstTerm: 1,
    });
    const stopReporting = reportOn(node, { report: this.#report, isRunning: () => clock.isRunning });
    this.#nodes.set(id, { node, clock, stopReporting });
  }

  async #close(id) {
    const { node, stopReporting } = this.#nodes.get(id);
    await node.close();
    stopReporting();
    this.#nodes.delete(id);
    this.#report({ kind: 'ended', id, atMs: nowMs(), how: 'closed', wanted: true });
  }

  /** Applies the current partitions. They can only be healed all at once, so they are recreated each time. */
  #connect() {
    this.#network.heal();
    if (!this.#networkIsUp) this.#network.partition(...MEMBERS.map((id) => [id]));
    for (const id of this.#cutOff) this.#network.isolate(id);
  }
}
