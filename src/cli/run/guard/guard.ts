import { spawn } from 'node:child_process';
import type { FromGuard, ProgramEnd, RunNews, RunNumber, RunOrder, ToGuard } from './guard-messages.js';
import { type ProgramLeaseEnd, signalGroup, Watchdog } from './watchdog.js';

const ALIVE_EVERY_MS = 1_000;

/** One run of a program, in a process group of its own. That group is killed before the lease can end. */
class GuardedRun {
  readonly #tell: (news: RunNews) => void;
  readonly #watchdog: Watchdog;
  #pid: number | undefined;
  #wasKilled = false;

  constructor({ command, args, env, margins, graceMs, leaseEnd }: RunOrder, tell: (news: RunNews) => void) {
    this.#tell = tell;
    const [terminate, kill] = [() => this.#terminate(), () => this.#kill()];
    this.#watchdog = new Watchdog({ margins, graceMs, leaseEnd, terminate, kill });
    // The message may have been delayed so long that the lease is about to end. Then it is too late to start.
    if (this.#watchdog.look() !== 'live') {
      this.#end({ how: 'late' });
      return;
    }
    const child = spawn(command, [...args], {
      detached: true,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { ...process.env, ...env },
    });
    this.#pid = child.pid;
    if (child.pid !== undefined) tell({ kind: 'started', pid: child.pid });
    child.once('error', (error: NodeJS.ErrnoException) => {
      if (child.pid === undefined) this.#end({ how: 'unable', errno: error.code ?? '', message: error.message });
    });
    child.once('exit', (code, signal) => {
      // When the program has ended, all other processes in its group must end too.
      if (child.pid !== undefined) signalGroup(child.pid, 'SIGKILL');
      this.#end(signal === null ? { how: 'exit', code: code ?? 0 } : { how: 'signal', signal });
    });
  }

  prolong(leaseEnd: ProgramLeaseEnd): void {
    this.#watchdog.prolong(leaseEnd);
  }

  terminate(graceMs: number): void {
    this.#watchdog.terminate(graceMs);
  }

  kill(): void {
    // An end in the past: the program has no time left.
    this.#watchdog.terminate(Number.NEGATIVE_INFINITY);
    this.#watchdog.look();
  }

  #terminate(): void {
    if (this.#pid === undefined) return;
    signalGroup(this.#pid, 'SIGTERM');
    this.#tell({ kind: 'terminated' });
  }

  #kill(): void {
    if (this.#pid === undefined) return;
    signalGroup(this.#pid, 'SIGKILL');
    if (!this.#wasKilled) this.#tell({ kind: 'killed' });
    this.#wasKilled = true;
  }

  #end(ending: ProgramEnd): void {
    this.#watchdog.stop();
    this.#tell({ kind: 'ended', ending });
  }
}

/**
 * Starts programs, and kills them before their leases can end. The guard is a separate and very simple process, so that
 * it keeps working when the supervisor is blocked, stopped or killed.
 */
class Guard {
  readonly #tell: (message: FromGuard) => void;
  readonly #runs = new Map<RunNumber, GuardedRun>();
  #saidAliveMs = Number.NEGATIVE_INFINITY;
  #isOrphan = false;

  constructor(tell: (message: FromGuard) => void) {
    this.#tell = tell;
  }

  hear(message: ToGuard): void {
    switch (message.kind) {
      case 'start':
        this.#start(message.run, message.order);
        return;
      case 'leases':
        for (const { run, leaseEnd } of message.runs) this.#runs.get(run)?.prolong(leaseEnd);
        this.#sayAlive();
        return;
      case 'terminate':
        this.#runs.get(message.run)?.terminate(message.graceMs);
        return;
      case 'kill':
        this.#runs.get(message.run)?.kill();
    }
  }

  /**
   * Handles the death of the supervisor. The programs have to end within the rest of their leases, and then this process
   * ends too.
   */
  orphan(): void {
    this.#isOrphan = true;
    this.#endIfIdle();
    for (const run of this.#runs.values()) run.terminate(Number.POSITIVE_INFINITY);
  }

  #endIfIdle(): void {
    if (this.#isOrphan && this.#runs.size === 0) process.exit(0);
  }

  #sayAlive(): void {
    const nowMs = performance.now();
    if (nowMs - this.#saidAliveMs < ALIVE_EVERY_MS) return;
    this.#saidAliveMs = nowMs;
    this.#tell({ kind: 'alive' });
  }

  #start(run: RunNumber, order: RunOrder): void {
    let hasEnded = false;
    const guarded = new GuardedRun(order, (news) => {
      this.#tell({ kind: 'run', run, news });
      if (news.kind !== 'ended') return;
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
process.on('message', (message: ToGuard) => guard.hear(message));
process.on('disconnect', () => guard.orphan());
// Signals are ignored. systemd and terminals send them to all processes of a service, and the supervisor then tells
// this process what to do.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => undefined);
process.send?.({ kind: 'ready' });
