import type { Instant } from '../../../base/instants.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ClusterMembership } from './cluster-membership.ts';
import type { RaftLeadership } from './leadership.ts';
import type { RaftInput } from './raft-io.ts';
import type { RaftState } from './raft-state.ts';

export interface RestDeps {
  readonly state: RaftState;
  readonly leadership: RaftLeadership;
  readonly membership: ClusterMembership;
}

/**
 * Tells the election of a hosted group when log and membership allow it to rest on covers, and tells the log when it does
 * (docs/internals/groups.md, rule G8, idle groups).
 */
export class RaftRest {
  readonly #deps: RestDeps;
  /** The last `mayRest` that the elector was given. */
  #mayRest = false;
  /** The covered members that the replicator was last told. */
  #covered: readonly NodeId[] | undefined;

  constructor(deps: RestDeps) {
    this.#deps = deps;
  }

  /** Whether this replica has nothing to catch up on, and no change of members or of leadership is in progress. */
  get isSettled(): boolean {
    return this.#mayRest;
  }

  /** Runs before every input. */
  before(input: RaftInput): void {
    if (input.kind === 'covers') this.#tell(this.#mayRest, input);
    else if (this.#covered !== undefined && this.needsHeartbeats(input, this.#covered)) this.#tell(false, input);
  }

  /** Runs after every input. */
  advance(at: Instant): void {
    const { state } = this.#deps;
    const mayRest = this.mayRest();
    if (mayRest !== this.#mayRest) this.#tell(mayRest, at);
    const covered = state.elector.heartbeats?.sleep?.covered;
    if (covered === this.#covered) return;
    this.#covered = covered;
    state.stepReplicator({ kind: 'tick', nowMs: at.nowMs }, at);
  }

  /**
   * Whether a sleeping leader has to wake before this input. The rules for changes of members count heartbeats (rule 35),
   * and a member that is not covered gets no entries from a sleeping leader.
   */
  protected needsHeartbeats(input: RaftInput, covered: readonly NodeId[]): boolean {
    if (input.kind !== 'logMessage') return input.kind === 'changeRequest';
    const { message } = input;
    if (message.kind === 'seatNotice') return message.hello !== undefined;
    return (message.kind === 'acknowledgement' || message.kind === 'mismatch') && !covered.includes(message.voter);
  }

  protected mayRest(): boolean {
    const { state, leadership, membership } = this.#deps;
    const { replicator } = state;
    if (replicator === undefined) return false;
    const { ownMember, isChanging } = replicator.configuration;
    if (ownMember === undefined || ownMember.role === 'staging' || isChanging) return false;
    if (state.leadsSinceMs === undefined) return replicator.isServedIn(state.elector.term);
    return replicator.readIndex !== undefined && !leadership.isTransferring && !membership.hasChanges;
  }

  #tell(mayRest: boolean, { nowMs, wallMs }: Instant): void {
    this.#mayRest = mayRest;
    this.#deps.state.stepElector({ kind: 'covers', mayRest, nowMs, wallMs });
  }
}
