import { fork } from 'node:child_process';
import { once } from 'node:events';

/** Processes with one node each. They report its events to this process, and take orders. */
export class Members {
  #children = new Map();
  #waiting = new Set();
  leader;

  /** @param config the options of the program, passed as JSON. `id` also names the process. */
  spawn(program, config, execArgv = []) {
    const child = fork(program, [JSON.stringify(config)], { execArgv });
    child.on('message', (message) => {
      if (message.elected) this.leader = message.elected;
      for (const look of this.#waiting) look(message, config.id);
    });
    this.#children.set(config.id, child);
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

  tell(id, order) {
    this.#children.get(id).send(order);
  }

  kill(id) {
    this.#children.get(id).kill('SIGKILL');
  }

  /**
   * Calls stepDown() on the leader.
   * @returns the milliseconds until the successor's `elected`.
   */
  async handOver() {
    const from = this.leader;
    const begun = this.until((message) => message.begun === from);
    const elected = this.until((message) => message.elected && message.elected !== from);
    this.tell(from, 'stepDown');
    return (await elected).atMs - (await begun).atMs;
  }

  async killAll() {
    for (const child of this.#children.values()) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
  }
}
