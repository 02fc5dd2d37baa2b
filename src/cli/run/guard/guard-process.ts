import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { GraftError } from '../../../base/errors.js';
import type { FromGuard, RunNews, RunNumber, RunOrder, ToGuard } from './guard-messages.js';
import type { ProgramLeaseEnd } from './program-lease-end.js';

/** The guard process, as the supervisors of its programs see it. */
export class GuardProcess {
  readonly #child: ChildProcess;
  readonly #runs = new Map<RunNumber, (news: RunNews) => void>();
  /** The leases that the guard does not know yet. */
  readonly #prolonged = new Map<RunNumber, ProgramLeaseEnd>();
  #newestRun: RunNumber = 0;
  #isBusy = false;
  #heardMs = performance.now();

  private constructor(child: ChildProcess) {
    this.#child = child;
    child.on('message', (message: FromGuard) => {
      this.#heardMs = performance.now();
      if (message.kind === 'run') this.#hear(message.run, message.news);
    });
  }

  /** Milliseconds since the guard was last heard. */
  get silentMs(): number {
    return performance.now() - this.#heardMs;
  }

  /**
   * Starts the guard, and resolves when it is ready. The guard ends by itself when both this process and all programs
   * have ended.
   * @param lost hears that the guard died before it was released.
   */
  static async start(lost: () => void): Promise<GuardProcess> {
    const program = fileURLToPath(new URL('./guard.js', import.meta.url));
    // The guard gets its own session, so that Ctrl-C in a terminal does not reach it. This process gets it, and ends
    // the program in good order.
    const stdio = ['ignore', 'inherit', 'inherit', 'ipc'] as const;
    const child = spawn(process.execPath, [program], { detached: true, stdio: [...stdio] });
    const guard = new GuardProcess(child);
    const died = once(child, 'exit').then(() => {
      throw new GraftError('INTERNAL', 'the guard process ended as soon as it was started');
    });
    await Promise.race([once(child, 'message'), died]);
    died.catch(lost);
    return guard;
  }

  /**
   * Has the guard start a program.
   * @param hear is called with all news of this run.
   */
  run(order: RunOrder, hear: (news: RunNews) => void): RunNumber {
    this.#newestRun += 1;
    const run = this.#newestRun;
    this.#runs.set(run, hear);
    this.#send({ kind: 'start', run, order });
    return run;
  }

  terminate(run: RunNumber, graceMs: number): void {
    this.#send({ kind: 'terminate', run, graceMs });
  }

  kill(run: RunNumber): void {
    this.#send({ kind: 'kill', run });
  }

  /**
   * Tells the guard of a prolonged lease. While the last such message is on its way, the newest end of each lease waits.
   * Otherwise a guard that is stopped would make the queue grow.
   */
  prolong(run: RunNumber, leaseEnd: ProgramLeaseEnd): void {
    this.#prolonged.set(run, leaseEnd);
    this.#sendLeases();
  }

  #sendLeases(): void {
    if (this.#isBusy || this.#prolonged.size === 0) return;
    this.#isBusy = true;
    const runs = [...this.#prolonged].map(([run, leaseEnd]) => ({ run, leaseEnd }));
    this.#prolonged.clear();
    this.#child.send({ kind: 'leases', runs } satisfies ToGuard, () => {
      this.#isBusy = false;
      this.#sendLeases();
    });
  }

  #hear(run: RunNumber, news: RunNews): void {
    const hear = this.#runs.get(run);
    if (news.kind === 'ended') {
      this.#runs.delete(run);
      this.#prolonged.delete(run);
    }
    hear?.(news);
  }

  #send(message: ToGuard): void {
    this.#child.send(message, () => undefined);
  }

  /** Disconnects from the guard. Without programs it ends at once. */
  release(): void {
    this.#child.removeAllListeners();
    if (this.#child.connected) this.#child.disconnect();
    this.#child.unref();
  }
}
