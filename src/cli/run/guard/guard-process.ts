import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { GraftError } from '../../../base/errors.js';
import type { FromGuard, ProgramEnd, RunNews, RunNumber, RunOrder, ToGuard } from './guard-messages.js';
import { type ProgramLeaseEnd, signalGroup, Watchdog } from './watchdog.js';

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

/** The guard says once a second that it works. A busy machine may delay that for some time. */
const SILENCE_MS = 5_000;

interface Settle {
  readonly resolve: (ending: ProgramEnd) => void;
  readonly reject: (error: Error) => void;
}

export interface ProgramEvents {
  readonly started: (pid: number) => void;
  /** The program was asked to end. */
  readonly terminated: () => void;
  /** The program was killed, by the guard or by the supervisor. */
  readonly killed: () => void;
}

/**
 * One run of the program, as the supervisor sees it. The guard asks the program to end, and kills it. If the guard
 * itself is stopped, the supervisor's own watchdog kills the program.
 */
export class GuardedProgram {
  /** Resolves with the end of the program. Rejects when the guard is lost; the program has been killed then. */
  readonly ended: Promise<ProgramEnd>;
  readonly #guard: GuardProcess;
  readonly #watchdog: Watchdog;
  readonly #graceMs: number;
  readonly #events: ProgramEvents;
  readonly #run: RunNumber;
  readonly #begunMs = performance.now();
  #pid: number | undefined;
  #wasKilled = false;
  #settle: Settle | undefined;

  constructor(guard: GuardProcess, order: RunOrder, events: ProgramEvents) {
    this.#guard = guard;
    this.#events = events;
    this.#graceMs = order.graceMs;
    this.#watchdog = new Watchdog({
      margins: { ...order.margins, warnMs: 0 },
      graceMs: order.graceMs,
      leaseEnd: order.leaseEnd,
      terminate: () => undefined,
      kill: () => this.#killGroup(),
    });
    this.ended = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
    this.#run = guard.run(order, (news) => this.#hear(news));
  }

  /**
   * True when nothing was heard of the guard for a while, as when it is stopped. It may not have started the program then,
   * or may not have reported its end.
   */
  get isGuardSilent(): boolean {
    return Math.min(this.#guard.silentMs, performance.now() - this.#begunMs) > SILENCE_MS;
  }

  prolong(leaseEnd: ProgramLeaseEnd): void {
    this.#watchdog.prolong(leaseEnd);
    this.#guard.prolong(this.#run, leaseEnd);
  }

  /** Asks the program to end within its grace period. */
  terminate(): void {
    this.#watchdog.terminate();
    this.#guard.terminate(this.#run, this.#graceMs);
  }

  /** Kills the program. When this returns, it will not execute another instruction. */
  kill(): void {
    this.#killGroup();
    this.#guard.kill(this.#run);
  }

  guardLost(): void {
    this.#killGroup();
    this.#end((settle) => settle.reject(new GraftError('INTERNAL', 'the guard process was killed; so is the program')));
  }

  #hear(news: RunNews): void {
    if (news.kind === 'started') {
      this.#pid = news.pid;
      this.#events.started(news.pid);
    }
    if (news.kind === 'terminated') this.#events.terminated();
    if (news.kind === 'killed') this.#noteKilled();
    if (news.kind === 'ended') this.#end((settle) => settle.resolve(news.ending));
  }

  #end(settle: (how: Settle) => void): void {
    this.#watchdog.stop();
    this.#pid = undefined;
    if (this.#settle !== undefined) settle(this.#settle);
  }

  /**
   * Kills all processes of the program. The process id still belongs to the program: the guard reports its end at once,
   * and a system does not reuse the id within that moment.
   */
  #killGroup(): void {
    if (this.#pid !== undefined && signalGroup(this.#pid, 'SIGKILL')) this.#noteKilled();
  }

  #noteKilled(): void {
    if (!this.#wasKilled) this.#events.killed();
    this.#wasKilled = true;
  }
}
