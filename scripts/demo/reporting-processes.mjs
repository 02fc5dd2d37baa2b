import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { nowMs } from './reports.mjs';

/**
 * Programs of the demo, each in a process of its own. They report in JSON, one line for each report. The end of a
 * process is reported too.
 */
export class ReportingProcesses {
  #report;
  #running = new Map();

  constructor(report) {
    this.#report = report;
  }

  start(id, program, options) {
    const child = spawn(process.execPath, [program, JSON.stringify(options)], { stdio: ['pipe', 'pipe', 'pipe'] });
    const started = { child, endIsWanted: false };
    this.#running.set(id, started);
    this.#report({ kind: 'starting', id, atMs: nowMs() });
    // The process may end before it has read its last command.
    child.stdin.on('error', () => undefined);
    createInterface({ input: child.stdout }).on('line', (line) => this.#report(JSON.parse(line)));
    createInterface({ input: child.stderr }).on('line', (line) => {
      this.#report({ kind: 'stderr', id, atMs: nowMs(), message: line });
    });
    child.on('error', ({ message }) => this.#report({ kind: 'stderr', id, atMs: nowMs(), message }));
    // `close` comes after the last output has been read, and `exit` may come before.
    child.on('close', (code, signal) => {
      this.#running.delete(id);
      const how = signal ?? `exit code ${code}`;
      this.#report({ kind: 'ended', id, atMs: nowMs(), how, wanted: started.endIsWanted });
    });
  }

  /** Writes one line to the stdin of a process. */
  send(id, line) {
    this.#running.get(id)?.child.stdin.write(`${line}\n`);
  }

  /**
   * Sends a signal, and reports it as `kind`.
   * @returns the time at which it was sent.
   */
  signal(id, signal, kind) {
    const atMs = nowMs();
    this.#running.get(id)?.child.kill(signal);
    this.#report({ kind, id, atMs });
    return atMs;
  }

  /**
   * Sends a signal that ends the process.
   * @returns the time at which it was sent.
   */
  end(id, signal) {
    const running = this.#running.get(id);
    if (running !== undefined) running.endIsWanted = true;
    return this.signal(id, signal, 'ending');
  }

  /** Ends all processes. Resolves when they have ended. */
  async close() {
    const ends = [...this.#running.values()].map(({ child }) => once(child, 'close'));
    for (const running of this.#running.values()) running.endIsWanted = true;
    this.destroy();
    await Promise.all(ends);
  }

  /** Ends all processes without waiting. */
  destroy() {
    for (const { child } of this.#running.values()) child.kill('SIGKILL');
  }
}
