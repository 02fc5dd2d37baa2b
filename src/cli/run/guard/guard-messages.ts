import type { ProcessSession } from './process-tree.ts';
import type { Margins, ProgramLeaseEnd } from './watchdog.ts';

/** The program to run, and its deadlines. */
export interface RunSpec {
  readonly command: string;
  readonly args: readonly string[];
  /** Environment variables to add to those of the guard. */
  readonly env: Readonly<Record<string, string>>;
  readonly margins: Margins;
  readonly graceMs: number;
  readonly leaseEnd: ProgramLeaseEnd;
}

/** Identifies one run of a program, so that one guard can manage many. */
export type RunNumber = number;

export interface RenewedRun {
  readonly run: RunNumber;
  readonly margins: Margins;
  readonly leaseEnd: ProgramLeaseEnd;
}

/** The messages from a supervisor to the guard. */
export type ToGuard =
  | { readonly kind: 'start'; readonly run: RunNumber; readonly spec: RunSpec }
  | { readonly kind: 'leases'; readonly runs: readonly RenewedRun[] }
  | { readonly kind: 'terminate'; readonly run: RunNumber; readonly graceMs: number }
  | { readonly kind: 'kill'; readonly run: RunNumber };

/** The messages from the guard: about itself, or about one run. */
export type FromGuard =
  | { readonly kind: 'ready' }
  /** A liveness signal, sent in response to a lease update, at most once a second. */
  | { readonly kind: 'alive' }
  | { readonly kind: 'run'; readonly run: RunNumber; readonly event: RunEvent };

export type RunEvent =
  | { readonly kind: 'started'; readonly session: ProcessSession }
  /**
   * The program got SIGTERM, at the supervisor's request or because the lease was not renewed. The supervisor could no
   * longer find all of `sessions` by itself, since their parents may exit now.
   */
  | { readonly kind: 'terminated'; readonly sessions: readonly ProcessSession[] }
  /** The guard has received a signal, so whoever sent it may have sent one to the program too. */
  | { readonly kind: 'signalled' }
  /** The program was killed, because it took too long to end or because the lease was about to end. */
  | { readonly kind: 'killed' }
  /** Some processes are still there after SIGKILL, and the run ends without them. */
  | { readonly kind: 'survived'; readonly pids: readonly number[] }
  /** All processes have ended. `ending` is that of the one that the guard started. */
  | { readonly kind: 'ended'; readonly ending: ProgramEnd };

export type ProgramEnd =
  | { readonly how: 'exit'; readonly code: number }
  | { readonly how: 'signal'; readonly signal: string }
  /** The program was not started, since the lease was about to end. */
  | { readonly how: 'late' }
  /** The program could not be started: it does not exist or is not executable. */
  | { readonly how: 'unable'; readonly errno: string; readonly message: string };
