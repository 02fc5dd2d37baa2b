import type { Term } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { RaftGroup } from '../core/raft/raft-group.js';
import type { PostedRaftInput } from '../core/raft/raft-io.js';
import type { Comparison } from '../core/replication/messages.js';
import type { StepLoop } from '../runtime/step-loop.js';
import { encodeMachineVersion } from '../wire/replica/codec.js';
import type { ReplicatedState } from './replicated-state.js';

export interface MachineVersionDeps {
  readonly group: RaftGroup;
  readonly loop: Pick<StepLoop<PostedRaftInput, never>, 'post'>;
  readonly queue: { readonly applied: number };
  readonly state: Pick<
    ReplicatedState<unknown, unknown>,
    | 'checksums'
    | 'codeVersion'
    | 'declaredVersion'
    | 'declaresVersion'
    | 'machineVersion'
    | 'defersVersion'
    | 'hasCommands'
    | 'commandIndex'
  >;
}

/**
 * Raises the version of the state machine, on the leader (docs/internals/replication.md, rule 46, machine versions). It
 * learns the versions of the members from the rounds of a `ReplicaComparison`.
 */
export class MachineVersions {
  readonly #deps: MachineVersionDeps;
  /** The entry that this replica has last appended to raise the version. */
  #raised: { readonly term: Term; readonly version: number } | undefined;

  constructor(deps: MachineVersionDeps) {
    this.#deps = deps;
  }

  /** Whether this replica leads, and its code is newer than the version in effect. */
  get couldRaise(): boolean {
    const { group, state } = this.#deps;
    if (state.declaredVersion <= state.machineVersion || group.elector.state !== 'LEADER') return false;
    // Format 2 has already ended the option to roll back (rule 45, formats).
    return !state.defersVersion || group.replicator?.configuration.hasRoles === true;
  }

  /** @param answers those of one round. An older answer may come from a process that has been rolled back since. */
  raiseIfCommon(answers: ReadonlyMap<NodeId, Comparison>): void {
    const { group, loop, state } = this.#deps;
    if (!this.couldRaise || group.isTransferring) return;
    const { term } = group.elector;
    const version = Math.min(this.commonVersion(answers), this.#isBlank ? state.codeVersion : state.declaredVersion);
    if (version <= Math.max(state.machineVersion, this.#raised?.term === term ? this.#raised.version : 1)) return;
    const before = group.replicator?.position.index ?? 0;
    loop.post({ kind: 'propose', payloads: [encodeMachineVersion(version)] });
    if ((group.replicator?.position.index ?? 0) > before) this.#raised = { term, version };
  }

  /** Whether the log is known to have no command. After a restart, the state has none until the log is applied. */
  get #isBlank(): boolean {
    const { group, queue, state } = this.#deps;
    const { replicator } = group;
    if (state.hasCommands || replicator === undefined) return false;
    const unapplied = replicator.recent(queue.applied + 1, 0) ?? [];
    const isWhole = queue.applied + unapplied.length === replicator.position.index;
    return isWhole && unapplied.every(({ payload }) => payload.length === 0);
  }

  /** The version that all members have. One that is silent may run release 03c27d7, and counts as version 1. */
  protected commonVersion(answers: ReadonlyMap<NodeId, Comparison>): number {
    const { group, state } = this.#deps;
    const peers = group.replicator?.configuration.peers;
    if (peers === undefined) return 1;
    return Math.min(state.codeVersion, ...peers.map((peer) => answers.get(peer)?.machineVersion ?? 1));
  }
}
