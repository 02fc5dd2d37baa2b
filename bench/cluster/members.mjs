import { setTimeout as sleep } from 'node:timers/promises';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';

/** The time that a new leader needs to name an heir. */
const SETTLE_MS = 400;

/** Processes with one node each. They report its events to this process, and take orders. */
export class Members {
  #children = new Map();
  #waiting = new Set();
  #electedAtMs = 0;
  leader;

  /** @param config the options of the program, passed as JSON. `id` also names the process. */
  spawn(program, config, execArgv = []) {
    const onMessage = (message) => {
      // The reports of two processes may arrive in any order.
      if (message.elected && message.atMs >= this.#electedAtMs) {
        this.leader = message.elected;
        this.#electedAtMs = message.atMs;
      }
      for (const look of this.#waiting) look(message, config.id);
    };
    this.#children.set(config.id, Subprocess.fork([...execArgv, program, JSON.stringify(config)], { onMessage }));
  }

  /** @param matches is called with each message, and with the id of the process that has sent it. */
  until(matches) {
    return new Promise((resolve) => {
      const look = (message, from) => {
        if (!matches(message, from)) return;
        this.#waiting.delete(look);
        resolve(message);
      };
      this.#waiting.add(look);
    });
  }

  /** Resolves with the member that was elected last, as soon as there is one. */
  async untilLeader() {
    return this.leader ?? (await this.until((message) => message.elected)).elected;
  }

  pidOf(id) {
    return this.#children.get(id).pid;
  }

  tell(id, order) {
    const child = this.#children.get(id);
    // The caller would wait for ever.
    if (child.hasEnded) throw new Error(`${id} has ended with ${child.status}`);
    child.send(order);
  }

  /** Resolves when the process has ended. */
  kill(id, signal = 'SIGKILL') {
    return this.#children.get(id).end(signal);
  }

  /**
   * Calls stepDown() on the leader, and again if the same member is elected once more.
   * @returns the milliseconds until the successor's `elected`.
   */
  async handOver() {
    const from = this.leader;
    const begun = this.until((message) => message.begun === from);
    const elected = this.until((message) => message.elected);
    this.tell(from, 'stepDown');
    const [start, end] = await Promise.all([begun, elected]);
    if (end.elected !== from) return end.atMs - start.atMs;
    await sleep(SETTLE_MS);
    return await this.handOver();
  }

  async killAll() {
    await Promise.all([...this.#children.values()].map((child) => child.stop()));
  }
}
