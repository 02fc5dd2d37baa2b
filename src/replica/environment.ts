import type { GroupNumber } from '../base/names.ts';
import type { ReplicaStatus } from '../base/states.ts';
import type { CoverPort } from '../election/core/cover-port.ts';
import type { NodeStatus } from '../election/node/status.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Administered } from './admin.ts';
import { DiskSpace, type DiskSpaceDeps, type ReplicaSpace } from './capacity/disk-space.ts';
import type { MembershipOptions } from './core/raft/admission.ts';
import { ownLimits, type ReplicaLimits } from './limits/limits.ts';
import type { DatabaseGate } from './machine/persistent/managed-database.ts';
import type { ReplicaConditions, ReplicaPolicy } from './policy.ts';
import type { ReplicaControl } from './replica-control.ts';
import type { Entry } from './state-machine.ts';

// The seam between a replica and a `ReplicaHost` (docs/internals/groups.md, rule G1, ordinary replicas).

/** The options with which the user's `start` function starts a replica, as far as a host checks them. */
export type StartedOptions = Readonly<
  Partial<Record<'id' | 'cluster' | 'storage' | 'timings' | 'clock' | 'join' | 'role' | 'rejoin', unknown>>
> & { readonly machine?: { apply(command: unknown, entry: Entry): unknown } | undefined };

/** Everything that a replica gets from the process around it, besides driver, storage and clock. */
export interface ReplicaEnvironment extends DatabaseGate, ReplicaConditions {
  readonly limits: ReplicaLimits;
  /** Set on a host, where it tells the databases of persistent machines apart. The catalogue has 0. */
  readonly groupNumber: GroupNumber | undefined;
  readonly covers: CoverPort | undefined;
  /** {@inheritDoc RaftGroupOptions.hasNoPredecessor} */
  readonly hasNoPredecessor?: boolean;
  /** {@inheritDoc Recovered.stoppedAtMs} */
  readonly stoppedAtMs: number | undefined;
  /** Limits the changes of members that the replica makes as leader. */
  readonly gate?: MembershipOptions['gate'];
  /** Creates what guards the replica's disk (rule 51, disk space). */
  createSpace(deps: DiskSpaceDeps): ReplicaSpace;
  /** Called once, before the first input. */
  attach(replica: ReplicaControl): void;
  /**
   * Called after the core has handled an input.
   * @returns false to suspend the replica's deadlines. It then responds to messages, and retries nothing (rule G11).
   */
  stepped(): boolean;
  /** Called after an entry or a snapshot has been applied. */
  applied(): void;
  /** Called when a proposal or a read begins. */
  called(): void;
  /** The fields that it adds to the replica's status, or replaces there. */
  status(own: ReplicaStatus): Pick<NodeStatus, 'groups' | 'replica'>;
  /** Returns what serves the requests of operators, given the replica's own. */
  administered(own: Administered): Administered;
}

/** A driver that carries the environment, so the user's `start` function only has to pass its options on. */
export abstract class EnvironmentDriver {
  /** Called before anything is opened. @throws GraftError `INVALID_OPTION` if the options do not suit the environment. */
  abstract environmentFor(options: StartedOptions): ReplicaEnvironment;
}

const STANDALONE: ReplicaPolicy = Object.freeze({
  comparesLazily: false,
  refusesReplacedLog: true,
  joinsWithBackoff: false,
});

/** Creates the environment of a replica that shares nothing. */
export function standaloneEnvironment(clock: Pick<Clock, 'nowMs' | 'afterPendingInput'>): ReplicaEnvironment {
  return {
    policy: STANDALONE,
    limits: ownLimits(clock),
    groupNumber: undefined,
    covers: undefined,
    stoppedAtMs: undefined,
    isWithheld: false,
    isReachable: () => true,
    createSpace: (deps) => new DiskSpace(deps),
    attach: () => undefined,
    stepped: () => true,
    applied: () => undefined,
    called: () => undefined,
    status: () => ({}),
    administered: (own) => own,
  };
}
