import type { Margins, ProgramLeaseEnd } from './watchdog.js';

/** The program to run, and the limits for its time. */
export interface RunOrder {
  readonly command: string;
  readonly args: readonly string[];
  /** Environment variables to add to those of the guard. */
  readonly env: Readonly<Record<string, string>>;
  readonly margins: Margins;
  readonly graceMs: number;
  readonly leaseEnd: ProgramLeaseEnd;
}

/** Names one run of a program, so that one guard can look after many. */
export type RunNumber = number;

/** A run whose lease was prolonged. */
export interface ProlongedRun {
  readonly run: RunNumber;
  readonly leaseEnd: ProgramLeaseEnd;
}

/** The messages from a supervisor to the guard. */
export type ToGuard =
  | { readonly kind: 'start'; readonly run: RunNumber; readonly order: RunOrder }
  | { readonly kind: 'leases'; readonly runs: readonly ProlongedRun[] }
  | { readonly kind: 'terminate'; readonly run: RunNumber; readonly graceMs: number }
  | { readonly kind: 'kill'; readonly run: RunNumber };

/** The messages from the guard: about itself, or about one run. */
export type FromGuard =
  | { readonly kind: 'ready' }
  /** The guard works. It says so when it is told of a lease, once a second at most. */
  | { readonly kind: 'alive' }
  | { readonly kind: 'run'; readonly run: RunNumber; readonly news: RunNews };

/** The news of one run. */
export type RunNews =
  | { readonly kind: 'started'; readonly pid: number }
  /** The program got SIGTERM, because the supervisor asked for it or because the lease was not prolonged. */
  | { readonly kind: 'terminated' }
  /** The program was killed, because it took too long to end or because the lease was about to end. */
  | { readonly kind: 'killed' }
  | { readonly kind: 'ended'; readonly ending: ProgramEnd };

export type ProgramEnd =
  | { readonly how: 'exit'; readonly code: number }
  | { readonly how: 'signal'; readonly signal: string }
  /** The program was not started, since the lease was about to end. */
  | { readonly how: 'late' }
  /** The program could not be started: it does not exist, or may not be run. */
  | { readonly how: 'unable'; readonly errno: string; readonly message: string };
