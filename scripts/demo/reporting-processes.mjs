import { Subprocess } from '../harness/subprocess.mjs';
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
    const stderr = (message) => this.#report({ kind: 'stderr', id, atMs: nowMs(), message });
    const child = new Subprocess(process.execPath, [program, JSON.stringify(options)], {
      messages: 'json-lines',
      onMessage: this.#report,
      stderr,
    });
    const started = { child, endIsWanted: false };
    this.#running.set(id, started);
    this.#report({ kind: 'starting', id, atMs: nowMs() });
    const reportEnd = (how) => {
      this.#running.delete(id);
      this.#report({ kind: 'ended', id, atMs: nowMs(), how, wanted: started.endIsWanted });
    };
    child.ended.then(
      (status) => reportEnd(typeof status === 'number' ? `exit code ${status}` : status),
      ({ message }) => reportEnd(message),
    );
  }

  /** Writes one line to the stdin of a process. */
  send(id, line) {
    this.#running.get(id)?.child.writeLine(line);
  }

  /**
   * Sends a signal, and reports it as `kind`.
   * @returns the time at which it was sent.
   */
  signal(id, signal, kind) {
    const atMs = nowMs();
    this.#running.get(id)?.child.signal(signal);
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
    for (const running of this.#running.values()) running.endIsWanted = true;
    await Promise.all([...this.#running.values()].map(({ child }) => child.end('SIGKILL')));
  }
}
