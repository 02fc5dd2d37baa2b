import { spawn } from 'node:child_process';
import type { FromGuard, ProgramEnd, RenewedRun, RunEvent, RunNumber, RunSpec, ToGuard } from './guard-messages.js';
import { signalGroup, Watchdog } from './watchdog.js';

const ALIVE_EVERY_MS = 1_000;

/** One run of a program, in a process group of its own. That group is killed before the lease can end. */
class GuardedRun {
  readonly #send: (event: RunEvent) => void;
  readonly #watchdog: Watchdog;
  #pid: number | undefined;
  #wasKilled = false;

  constructor({ command, args, env, margins, graceMs, leaseEnd }: RunSpec, send: (event: RunEvent) => void) {
    this.#send = send;
    const [terminate, kill] = [() => this.#terminate(), () => this.#kill()];
    this.#watchdog = new Watchdog({ margins, graceMs, leaseEnd, terminate, kill });
    // The message may have been delayed so long that the lease is about to end. Then it is too late to start.
    if (this.#watchdog.check() !== 'live') {
      this.#end({ how: 'late' });
      return;
    }
    const child = spawn(command, [...args], {
      detached: true,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { ...process.env, ...env },
    });
    this.#pid = child.pid;
    if (child.pid !== undefined) send({ kind: 'started', pid: child.pid });
    child.once('error', (error: NodeJS.ErrnoException) => {
      if (child.pid === undefined) this.#end({ how: 'unable', errno: error.code ?? '', message: error.message });
    });
    child.once('exit', (code, signal) => {
      // When the program has ended, all other processes in its group must end too.
      if (child.pid !== undefined) signalGroup(child.pid, 'SIGKILL');
      this.#end(signal === null ? { how: 'exit', code: code ?? 0 } : { how: 'signal', signal });
    });
  }

  renew({ leaseEnd, margins }: RenewedRun): void {
    this.#watchdog.renew(leaseEnd, margins);
  }

  terminate(graceMs: number): void {
    this.#watchdog.terminate(graceMs);
  }

  kill(): void {
    // An end in the past: the program has no time left.
    this.#watchdog.terminate(Number.NEGATIVE_INFINITY);
    this.#watchdog.check();
  }

  #terminate(): void {
    if (this.#pid === undefined) return;
    signalGroup(this.#pid, 'SIGTERM');
    this.#send({ kind: 'terminated' });
  }

  #kill(): void {
    if (this.#pid === undefined) return;
    signalGroup(this.#pid, 'SIGKILL');
    if (!this.#wasKilled) this.#send({ kind: 'killed' });
    this.#wasKilled = true;
  }

  #end(ending: ProgramEnd): void {
    this.#watchdog.stop();
    this.#send({ kind: 'ended', ending });
  }
}

/**
 * Starts programs, and kills them before their leases can end. The guard is a separate and very simple process, so that
 * it keeps working when the supervisor is blocked, stopped or killed.
 */
class Guard {
  readonly #send: (message: FromGuard) => void;
  readonly #runs = new Map<RunNumber, GuardedRun>();
  #aliveSentMs = Number.NEGATIVE_INFINITY;
  #isOrphan = false;

  constructor(send: (message: FromGuard) => void) {
    this.#send = send;
  }

  receive(message: ToGuard): void {
    switch (message.kind) {
      case 'start':
        this.#start(message.run, message.spec);
        return;
      case 'leases':
        for (const renewed of message.runs) this.#runs.get(renewed.run)?.renew(renewed);
        this.#sendAlive();
        return;
      case 'terminate':
        this.#runs.get(message.run)?.terminate(message.graceMs);
        return;
      case 'kill':
        this.#runs.get(message.run)?.kill();
    }
  }

  /**
   * Handles the death of the supervisor. The programs must exit within what is left of their leases, then the guard
   * exits.
   */
  orphan(): void {
    this.#isOrphan = true;
    this.#endIfIdle();
    for (const run of this.#runs.values()) run.terminate(Number.POSITIVE_INFINITY);
  }

  #endIfIdle(): void {
    if (this.#isOrphan && this.#runs.size === 0) process.exit(0);
  }

  #sendAlive(): void {
    const nowMs = performance.now();
    if (nowMs - this.#aliveSentMs < ALIVE_EVERY_MS) return;
    this.#aliveSentMs = nowMs;
    this.#send({ kind: 'alive' });
  }

  #start(run: RunNumber, spec: RunSpec): void {
    let hasEnded = false;
    const guarded = new GuardedRun(spec, (event) => {
      this.#send({ kind: 'run', run, event });
      if (event.kind !== 'ended') return;
      hasEnded = true;
      this.#runs.delete(run);
      this.#endIfIdle();
    });
    if (!hasEnded) this.#runs.set(run, guarded);
  }
}

const guard = new Guard((message) => {
  if (process.connected) process.send?.(message, undefined, undefined, () => undefined);
});
process.on('message', (message: ToGuard) => guard.receive(message));
process.on('disconnect', () => guard.orphan());
// Ignore signals. systemd and terminals send them to every process of a service, and the supervisor decides what
// follows.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => undefined);
process.send?.({ kind: 'ready' });
