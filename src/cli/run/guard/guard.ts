import { spawn } from 'node:child_process';
import type { FromGuard, ProgramEnd, RenewedRun, RunEvent, RunNumber, RunSpec, ToGuard } from './guard-messages.ts';
import { ProcessTable } from './process-table.ts';
import { POLL_REUSE, ProcessTree } from './process-tree.ts';
import { Ticker, Watchdog } from './watchdog.ts';

const ALIVE_EVERY_MS = 1_000;
const POLL_EVERY_MS = 10;
/** How long a run waits for killed processes. One of another user, or one that is stuck in the kernel, may never end. */
const KILL_TIMEOUT_MS = 1_000;
const MAX_REPORTED_PIDS = 10;

/** One run of a program, in a session of its own. All its processes are killed before the lease can end. */
class GuardedRun {
  readonly #send: (event: RunEvent) => void;
  readonly #watchdog: Watchdog;
  readonly #table: ProcessTable;
  #tree: ProcessTree | undefined;
  /** Runs from the first signal until the run ends. */
  #poller: Ticker | undefined;
  /** The exit of the process that the guard started, which may be only a wrapper. */
  #exit: { readonly ending: ProgramEnd; readonly atMs: number } | undefined;
  #killedMs: number | undefined;
  #isPolling = false;

  constructor(
    { command, args, env, margins, graceMs, leaseEnd }: RunSpec,
    table: ProcessTable,
    send: (event: RunEvent) => void,
  ) {
    this.#send = send;
    this.#table = table;
    const [terminate, kill] = [() => void this.#terminate(), () => this.kill()];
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
    if (child.pid !== undefined) {
      const session = { id: child.pid, start: table.startOf(child.pid) };
      this.#tree = new ProcessTree(table.cached, [session]);
      send({ kind: 'started', session });
    }
    child.once('error', (error: NodeJS.ErrnoException) => {
      if (child.pid === undefined) this.#end({ how: 'unable', errno: error.code ?? '', message: error.message });
    });
    child.once('exit', (code, signal) => {
      const ending: ProgramEnd = signal === null ? { how: 'exit', code: code ?? 0 } : { how: 'signal', signal };
      this.#exit = { ending, atMs: performance.now() };
      // A wrapper usually dies of SIGTERM at once, and its worker keeps the grace period. What a program leaves behind
      // when it exits by itself gets none.
      if (!this.#watchdog.isTerminating) this.#killedMs ??= performance.now();
      void this.#poll();
    });
  }

  renew({ leaseEnd, margins }: RenewedRun): void {
    this.#watchdog.renew(leaseEnd, margins);
  }

  terminate(graceMs: number): void {
    this.#watchdog.terminate(graceMs);
  }

  kill(): void {
    if (this.#tree === undefined || this.#killedMs !== undefined) return;
    this.#killedMs = performance.now();
    this.#tree.freeze();
    this.#send({ kind: 'killed' });
    // The leases of other shards often end at the same time. Their programs are frozen too before processes are listed.
    setImmediate(() => void this.#poll());
  }

  async #terminate(): Promise<void> {
    if (this.#tree !== undefined) await this.#table.refresh();
    if (this.#tree === undefined || this.#killedMs !== undefined) return;
    this.#tree.terminate();
    this.#send({ kind: 'terminated', sessions: this.#tree.sessions });
    void this.#poll();
  }

  /** Sends the signals that are due, and ends the run once no process is left. Only a direct child has an exit event. */
  async #poll(): Promise<void> {
    const tree = this.#tree;
    if (tree === undefined || this.#isPolling) return;
    this.#poller ??= new Ticker(POLL_EVERY_MS, () => void this.#poll());
    if (this.#killedMs === undefined && this.#exit === undefined && tree.isTerminated) return;
    const hasJustExited = this.#exit !== undefined && this.#table.cached.list().begunMs < this.#exit.atMs;
    this.#isPolling = true;
    await this.#table.refresh(this.#killedMs !== undefined || hasJustExited ? 1 : POLL_REUSE);
    this.#isPolling = false;
    if (this.#killedMs === undefined) tree.terminateOrphans();
    else tree.kill();
    if (this.#exit === undefined) return;
    const pids = tree.remaining(this.#exit.atMs);
    if (pids === undefined) return;
    if (pids.length > 0) {
      if (this.#killedMs === undefined || performance.now() - this.#killedMs < KILL_TIMEOUT_MS) return;
      this.#send({ kind: 'survived', pids: pids.slice(0, MAX_REPORTED_PIDS) });
    }
    // A group can have members that are not listed, as when /proc is mounted with hidepid.
    tree.kill({ isLast: true });
    this.#end(this.#exit.ending);
  }

  #end(ending: ProgramEnd): void {
    this.#tree = undefined;
    this.#poller?.stop();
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
  readonly #table = new ProcessTable();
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

  reportSignal(): void {
    for (const run of this.#runs.keys()) this.#send({ kind: 'run', run, event: { kind: 'signalled' } });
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
    const guarded = new GuardedRun(spec, this.#table, (event) => {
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
// systemd and pm2 send signals to every process of a service. The supervisor decides what follows, but cannot tell from
// its own signal whether the program got one.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => guard.reportSignal());
process.send?.({ kind: 'ready' });
