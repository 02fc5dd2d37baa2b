import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { RaftGroup } from '../../core/raft/raft-group.js';
import type { PostedRaftInput } from '../../core/raft/raft-io.js';
import type { Comparison } from '../../core/replication/messages.js';
import type { StepLoop } from '../../runtime/step-loop.js';
import { encodeMachineVersion } from '../../wire/replica/codec.js';
import type { ReplicatedState } from '../machine/replicated-state.js';
import type { ReplicaConditions, VersionedGroup } from '../policy.js';

export interface MachineVersionDeps {
  readonly group: RaftGroup;
  readonly environment: ReplicaConditions;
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

type Answers = ReadonlyMap<NodeId, Comparison>;

/** For how many rounds a new group waits until the other groups of a restarted host know their versions. */
const MAX_PRECEDENT_ROUNDS = 3;

/**
 * Raises the version of the state machine, on the leader (docs/internals/replication.md, rule 46, machine versions). It
 * learns the versions of the members from the rounds of a `ReplicaComparison`.
 */
export class MachineVersions implements VersionedGroup {
  readonly #deps: MachineVersionDeps;
  /** The entry that this replica has last appended to raise the version. */
  #raised: { readonly term: Term; readonly version: number } | undefined;
  /** The last term in which this replica has decided on a version, which may be the one in effect. */
  #decidedIn: Term | undefined;
  #endedRounds = 0;
  /** The oldest code that a member has reported. Falling silent afterwards does not upgrade it. */
  #lowestReported: number;
  readonly #lastIndexAtStart: number;

  constructor(deps: MachineVersionDeps) {
    this.#deps = deps;
    this.#lowestReported = deps.state.codeVersion;
    this.#lastIndexAtStart = deps.group.replicator?.position.index ?? 0;
    if (!this.#isMap && deps.state.declaredVersion > 1) deps.environment.peerVersions?.groups.add(this);
  }

  get state(): MachineVersionDeps['state'] {
    return this.#deps.state;
  }

  get isReplaying(): boolean {
    const { group, queue } = this.#deps;
    return queue.applied < Math.min(this.#lastIndexAtStart, group.replicator?.position.index ?? Infinity);
  }

  /** Whether this replica leads a host's group, and has yet to decide on a version that needs only a majority. */
  get isDeciding(): boolean {
    const { environment, group, state } = this.#deps;
    if (environment.peerVersions === undefined || !this.couldRaise) return false;
    return this.#decidedIn !== group.elector.term && (this.#isMap || !state.hasCommands);
  }

  /** Whether this replica leads, and its code is newer than the version in effect. */
  get couldRaise(): boolean {
    const { group, state } = this.#deps;
    if (state.declaredVersion <= state.machineVersion || group.elector.state !== 'LEADER') return false;
    // Format 2 has already ended the option to roll back (rule 45, formats).
    return !state.defersVersion || group.replicator?.configuration.hasRoles === true;
  }

  /** @param answers those of one round. An older answer may come from a process that has been rolled back since. */
  raiseIfCommon(answers: Answers): void {
    const { environment, group } = this.#deps;
    if (!this.couldRaise) return;
    const silent = group.replicator?.configuration.peers.filter((peer) => !answers.has(peer)) ?? [];
    for (const { machineVersion } of answers.values()) {
      this.#lowestReported = Math.min(this.#lowestReported, machineVersion);
    }
    if (silent.length === 0 || !this.isDeciding) this.#raiseTo(this.commonVersion(answers));
    else if (this.#isMap || !silent.some((peer) => environment.isReachable(peer))) this.#raiseWithoutSilent(answers);
  }

  /** Stops waiting for members whose host seems to be up: it may just have died, or their replica may have failed. */
  roundEnded(answers: Answers): void {
    if (!this.isDeciding) return;
    this.#endedRounds += 1;
    this.#raiseWithoutSilent(answers);
  }

  close(): void {
    this.#deps.environment.peerVersions?.groups.delete(this);
  }

  /** Only the library's map has a founding version. */
  get #isMap(): boolean {
    return this.state.codeVersion > this.state.declaredVersion;
  }

  #raiseWithoutSilent(answers: Answers): void {
    const assumed = this.#assumedVersion(answers);
    if (assumed !== undefined) this.#raiseTo(this.commonVersion(answers, Math.min(assumed, this.#lowestReported)));
  }

  /** The version that a silent member of a host's group is taken to have; undefined if it is too early to tell. */
  #assumedVersion(answers: Answers): number | undefined {
    const { environment, group, state } = this.#deps;
    const { peerVersions } = environment;
    if (peerVersions === undefined) return undefined;
    // The rest of the log may have the version already.
    if (this.#isMap) return this.#isBlank || !this.isReplaying ? peerVersions.mapVersion : undefined;
    const { electorate, settings } = group.elector;
    if (!this.#isBlank || !electorate.isQuorum([settings.id, ...answers.keys()])) return undefined;
    const { version, isFinal } = peerVersions.precedentFor(state.declaredVersion);
    return isFinal || this.#endedRounds >= MAX_PRECEDENT_ROUNDS ? version : undefined;
  }

  #raiseTo(common: number): void {
    const { environment, group, loop, state } = this.#deps;
    if (group.isTransferring) return;
    const { term } = group.elector;
    this.#decidedIn = term;
    const founding = (this.#isMap ? environment.peerVersions?.mapVersion : undefined) ?? state.codeVersion;
    const version = Math.min(common, this.#isBlank ? founding : state.declaredVersion);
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

  /** The version that all members have. By default a silent one counts as version 1, since it may run release 03c27d7. */
  protected commonVersion(answers: Answers, ofSilent = 1): number {
    const { group, state } = this.#deps;
    const peers = group.replicator?.configuration.peers;
    if (peers === undefined) return 1;
    return Math.min(state.codeVersion, ...peers.map((peer) => answers.get(peer)?.machineVersion ?? ofSilent));
  }
}
