import { GraftError } from '../../../base/errors.js';
import type { ProgramEnd, RunNews, RunNumber, RunOrder } from './guard-messages.js';
import type { GuardProcess } from './guard-process.js';
import { signalGroup } from './process-group.js';
import type { ProgramLeaseEnd } from './program-lease-end.js';
import { Watchdog } from './watchdog.js';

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
