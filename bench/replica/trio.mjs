import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../scripts/harness/ports.mjs';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';

const PLACES = [0, 1, 2];
const PATIENCE_MS = 60_000;

/**
 * Three processes of one replicated log, ours or another one. Each reads orders as lines of JSON, and answers with a line:
 *
 * - `{ kind: 'leads' }`: true or false.
 * - `{ kind: 'load', outstanding, ms, most }`: the commits a second, after `ms` or after `most` commits.
 * - `{ kind: 'commit' }`: true, as soon as one commit has succeeded.
 */
export class Trio {
  #scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #command;
  #configs;
  #processes = [];

  /** Calls `measure` with three new processes of `command`, and ends them afterwards. */
  static async during(command, config, measure) {
    const ports = await freePorts(2 * PLACES.length);
    const trio = new Trio(command, config, ports);
    try {
      trio.#start();
      return await measure(trio);
    } finally {
      await trio.#kill();
      rmSync(trio.#scratch, { recursive: true, force: true });
    }
  }

  constructor(command, config, ports) {
    this.#command = command;
    this.#configs = PLACES.map((place) => {
      const directory = join(this.#scratch, String(place));
      mkdirSync(directory, { mode: 0o700 });
      return { ...config, place, directory, peerPorts: ports.slice(0, 3), clientPort: ports[3 + place] };
    });
  }

  /** The processes by place, each as `{ child, ask }`. */
  get processes() {
    return this.#processes;
  }

  async askLeader(order) {
    return await (await this.#leader()).ask(order);
  }

  /** Kills the leader. Returns the milliseconds until the next commit. */
  async crash() {
    const leader = await this.#leader();
    leader.child.signal('SIGKILL');
    return await untilCommit(this.#processes.filter((other) => other !== leader));
  }

  /** Kills all, and starts them again. Returns the milliseconds from the start until the next commit is applied. */
  async restart() {
    await this.startAgain();
    return await untilCommit(this.#processes);
  }

  async startAgain() {
    await this.#kill();
    this.#start();
  }

  #start() {
    const [program, ...args] = this.#command;
    this.#processes = this.#configs.map((config) => {
      const options = { messages: 'json-lines', stderr: 'inherit' };
      const child = new Subprocess(program, [...args, JSON.stringify(config)], options);
      return { child, ask: (order) => child.ask(order) };
    });
  }

  async #kill() {
    await Promise.all(this.#processes.map(({ child }) => child.stop()));
  }

  async #leader() {
    for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await sleep(50)) {
      const answers = await Promise.all(this.#processes.map(({ ask }) => ask({ kind: 'leads' })));
      if (answers.includes(true)) return this.#processes[answers.indexOf(true)];
    }
    throw new Error(`nobody leads after ${PATIENCE_MS} ms`);
  }
}

async function untilCommit(processes) {
  const begunMs = performance.now();
  await Promise.any(processes.map(({ ask }) => ask({ kind: 'commit' })));
  return performance.now() - begunMs;
}
