import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { GraftError } from '../../../base/errors.ts';
import type { FromGuard, ProgramEnd, RenewedRun, RunEvent, RunNumber, RunSpec, ToGuard } from './guard-messages.ts';
import { ProcessTable } from './process-table.ts';
import { ProcessTree } from './process-tree.ts';
import { type Margins, type ProgramLeaseEnd, Watchdog } from './watchdog.ts';

/** The guard process, as the supervisors of its programs see it. */
export class GuardProcess {
  /** Shared by the supervisors, for when they kill their programs themselves. */
  readonly table = new ProcessTable();
  readonly #child: ChildProcess;
  readonly #runs = new Map<RunNumber, (event: RunEvent) => void>();
  /** Lease renewals that have not been sent yet. */
  readonly #renewed = new Map<RunNumber, RenewedRun>();
  #lastRun: RunNumber = 0;
  #isSending = false;
  #lastMessageMs = performance.now();

  private constructor(child: ChildProcess) {
    this.#child = child;
    child.on('message', (message: FromGuard) => {
      this.#lastMessageMs = performance.now();
      if (message.kind === 'run') this.#onEvent(message.run, message.event);
    });
  }

  /** The time since the last message from the guard. */
  get silentMs(): number {
    return performance.now() - this.#lastMessageMs;
  }

  /**
   * Starts the guard and resolves when it is ready. The guard exits by itself once this process and all programs have.
   * @param lost called if the guard dies before it is released.
   */
  static async start(lost: () => void): Promise<GuardProcess> {
    const program = fileURLToPath(new URL('./guard.ts', import.meta.url));
    // The guard gets its own session, so that Ctrl-C in a terminal reaches only this process, which stops the program
    // gracefully.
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

  /** Has the guard start a program, and passes all events of this run to `listener`. */
  run(spec: RunSpec, listener: (event: RunEvent) => void): RunNumber {
    this.#lastRun += 1;
    const run = this.#lastRun;
    this.#runs.set(run, listener);
    this.#send({ kind: 'start', run, spec });
    return run;
  }

  terminate(run: RunNumber, graceMs: number): void {
    this.#send({ kind: 'terminate', run, graceMs });
  }

  kill(run: RunNumber): void {
    this.#send({ kind: 'kill', run });
  }

  /**
   * Sends a renewed lease to the guard. While a message is in flight only the newest end of each lease is kept:
   * otherwise a stopped guard would make the queue grow.
   */
  renew(renewed: RenewedRun): void {
    this.#renewed.set(renewed.run, renewed);
    this.#sendLeases();
  }

  #sendLeases(): void {
    if (this.#isSending || this.#renewed.size === 0) return;
    this.#isSending = true;
    const runs = [...this.#renewed.values()];
    this.#renewed.clear();
    this.#child.send({ kind: 'leases', runs } satisfies ToGuard, () => {
      this.#isSending = false;
      this.#sendLeases();
    });
  }

  #onEvent(run: RunNumber, event: RunEvent): void {
    const listener = this.#runs.get(run);
    if (event.kind === 'ended') {
      this.#runs.delete(run);
      this.#renewed.delete(run);
    }
    listener?.(event);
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

/** The guard sends a liveness signal once a second. A busy machine may delay it. */
const SILENCE_MS = 5_000;

interface ProgramEvents {
  readonly started: (pid: number) => void;
  /** The program was asked to end: at the supervisor's request, or else because the lease was running out. */
  readonly terminated: () => void;
  /** The program was killed, by the guard or by the supervisor. */
  readonly killed: () => void;
  readonly survived: (pids: readonly number[]) => void;
}

/**
 * One run of the program, as the supervisor sees it. The guard terminates and kills the program. If the guard itself is
 * stopped, the supervisor's own watchdog kills it.
 */
export class GuardedProgram {
  /** Resolves with the end of the program. Rejects when the guard is lost; the program has been killed then. */
  readonly ended: Promise<ProgramEnd>;
  /** Whether somebody else may have asked the program to end. */
  wasSignalled = false;
  readonly #guard: GuardProcess;
  readonly #watchdog: Watchdog;
  readonly #events: ProgramEvents;
  readonly #run: RunNumber;
  readonly #begunMs = performance.now();
  #tree: ProcessTree | undefined;
  #killedMs: number | undefined;
  #wasKilled = false;
  readonly #outcome = Promise.withResolvers<ProgramEnd>();

  constructor(guard: GuardProcess, spec: RunSpec, events: ProgramEvents) {
    this.#guard = guard;
    this.#events = events;
    this.#watchdog = new Watchdog({
      margins: { ...spec.margins, warnMs: 0 },
      graceMs: spec.graceMs,
      leaseEnd: spec.leaseEnd,
      terminate: () => undefined,
      kill: () => this.#killTree(),
    });
    this.ended = this.#outcome.promise;
    this.#run = guard.run(spec, (event) => this.#onEvent(event));
  }

  /**
   * Whether the guard has been silent for a while, as when it is stopped. It may then have failed to start the program,
   * or to report its exit.
   */
  get isGuardSilent(): boolean {
    return Math.min(this.#guard.silentMs, performance.now() - this.#begunMs) > SILENCE_MS;
  }

  renew(leaseEnd: ProgramLeaseEnd, margins: Margins): void {
    this.#watchdog.renew(leaseEnd, { ...margins, warnMs: 0 });
    this.#guard.renew({ run: this.#run, leaseEnd, margins });
  }

  /** Asks the program to end within `graceMs`. */
  terminate(graceMs: number): void {
    this.#watchdog.terminate(graceMs);
    this.#guard.terminate(this.#run, graceMs);
  }

  /** Kills the program. When this returns, it will not execute another instruction. */
  kill(): void {
    this.#killTree();
    this.#guard.kill(this.#run);
  }

  guardLost(): void {
    this.#killTree({ isLast: true });
    this.#end();
    this.#outcome.reject(new GraftError('INTERNAL', 'the guard process was killed, so the program is killed too'));
  }

  #onEvent(event: RunEvent): void {
    if (event.kind === 'started') {
      this.#tree = new ProcessTree(this.#guard.table, [event.session]);
      this.#events.started(event.session.id);
    }
    if (event.kind === 'terminated') {
      this.#tree = new ProcessTree(this.#guard.table, event.sessions);
      this.#events.terminated();
    }
    if (event.kind === 'signalled') this.wasSignalled = true;
    if (event.kind === 'survived') this.#events.survived(event.pids);
    if (event.kind === 'killed') this.#noteKilled();
    if (event.kind === 'ended') {
      this.#end();
      this.#outcome.resolve(event.ending);
    }
  }

  #end(): void {
    this.#watchdog.stop();
    this.#tree = undefined;
  }

  #killTree(options?: { readonly isLast: boolean }): void {
    if (this.#tree === undefined) return;
    this.#killedMs ??= performance.now();
    if (this.#tree.kill(options)) this.#noteKilled();
    // A paused guard never reports the end, and the watchdog would go on listing processes at every check.
    if (this.#tree.remaining(this.#killedMs)?.length === 0) this.#tree = undefined;
  }

  #noteKilled(): void {
    if (!this.#wasKilled) this.#events.killed();
    this.#wasKilled = true;
  }
}
