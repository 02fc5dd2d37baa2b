import type { Instant } from '../../../base/instants.ts';
import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Comparison } from '../replication/messages.ts';
import type { ComparisonOptions } from './comparison-io.ts';
import type { RaftLeadership } from './leadership.ts';
import type { RaftState } from './raft-state.ts';

type Responses = ReadonlyMap<NodeId, Comparison>;

/** For how many rounds a new group waits until the other groups of a restarted host know their versions. */
const MAX_PRECEDENT_ROUNDS = 3;

/**
 * Raises the version of the state machine, on the leader (docs/internals/replication.md, rule 46, machine versions). It
 * learns the versions of the members from the rounds of a `ReplicaComparison`.
 */
export class MachineVersions {
  readonly #state: RaftState;
  readonly #options: ComparisonOptions;
  readonly #leadership: RaftLeadership;
  /** The entry that this replica has last appended to raise the version. */
  #raised: { readonly term: Term; readonly version: number } | undefined;
  /** The last term in which this replica has decided on a version, which may be the one in effect. */
  #decidedIn: Term | undefined;
  #endedRounds = 0;
  /** The oldest code that a member has reported. Falling silent afterwards does not upgrade it. */
  #lowestReported: number;
  readonly #lastIndexAtStart: number;

  constructor(state: RaftState, options: ComparisonOptions, leadership: RaftLeadership) {
    this.#state = state;
    this.#options = options;
    this.#leadership = leadership;
    this.#lowestReported = options.machine.codeVersion;
    this.#lastIndexAtStart = state.replicator?.position.index ?? 0;
  }

  /** Whether this replica has yet to apply entries from before its start, which may raise its version. */
  get isReplaying(): boolean {
    const { queue } = this.#options;
    return queue.applied < Math.min(this.#lastIndexAtStart, this.#state.replicator?.position.index ?? Infinity);
  }

  /** Whether this replica leads a host's group, and has yet to decide on a version that needs only a majority. */
  get isDeciding(): boolean {
    const { environment, machine } = this.#options;
    if (environment.peerVersions === undefined || !this.couldRaise) return false;
    return this.#decidedIn !== this.#state.elector.term && (machine.isMap || !machine.hasCommands);
  }

  /** Whether this replica leads, and its code is newer than the version in effect. */
  get couldRaise(): boolean {
    return this.#wantedVersion > this.#options.machine.machineVersion && this.#state.elector.state === 'LEADER';
  }

  /** A host's group can be moved, so its map gets only what every host can apply. */
  get #wantedVersion(): number {
    const { environment, machine } = this.#options;
    return (machine.isMap ? environment.peerVersions?.mapVersion : undefined) ?? machine.codeVersion;
  }

  /** @param responses those of one round. An older response may come from a process that has been rolled back since. */
  raiseIfCommon(responses: Responses, at: Instant): void {
    const { environment, machine } = this.#options;
    if (!this.couldRaise) return;
    const silent = this.#state.replicator?.configuration.peers.filter((peer) => !responses.has(peer)) ?? [];
    for (const { machineVersion } of responses.values()) {
      this.#lowestReported = Math.min(this.#lowestReported, machineVersion);
    }
    if (silent.length === 0 || !this.isDeciding) this.#raiseTo(this.commonVersion(responses), at);
    else if (machine.isMap || !silent.some((peer) => environment.isReachable(peer)))
      this.#raiseWithoutSilent(responses, at);
  }

  /** Stops waiting for members whose host seems to be up: it may just have died, or their replica may have failed. */
  roundEnded(responses: Responses, at: Instant): void {
    if (!this.isDeciding) return;
    this.#endedRounds += 1;
    this.#raiseWithoutSilent(responses, at);
  }

  #raiseWithoutSilent(responses: Responses, at: Instant): void {
    const assumed = this.assumedVersion(responses);
    if (assumed !== undefined)
      this.#raiseTo(this.commonVersion(responses, Math.min(assumed, this.#lowestReported)), at);
  }

  /** The version that a silent member of a host's group is taken to have; undefined if it is too early to tell. */
  protected assumedVersion(responses: Responses): number | undefined {
    const { environment, machine } = this.#options;
    const { peerVersions } = environment;
    if (peerVersions === undefined) return undefined;
    // The rest of the log may have the version already.
    if (machine.isMap) return this.#isBlank || !this.isReplaying ? peerVersions.mapVersion : undefined;
    const { electorate, settings } = this.#state.elector;
    if (!this.#isBlank || !electorate.isQuorum([settings.id, ...responses.keys()])) return undefined;
    const { version, isFinal } = peerVersions.precedentFor(machine.declaredVersion);
    return isFinal || this.#endedRounds >= MAX_PRECEDENT_ROUNDS ? version : undefined;
  }

  #raiseTo(common: number, at: Instant): void {
    const { encodeVersion, machine } = this.#options;
    if (this.#leadership.isTransferring) return;
    const { term } = this.#state.elector;
    this.#decidedIn = term;
    const version = Math.min(common, this.#wantedVersion);
    if (version <= Math.max(machine.machineVersion, this.#raised?.term === term ? this.#raised.version : 1)) return;
    const before = this.#state.replicator?.position.index ?? 0;
    // Appending in the step that decides leaves no room for a new member or term in between.
    this.#state.stepReplicator({ kind: 'propose', payloads: [encodeVersion(version)], nowMs: at.nowMs }, at);
    if ((this.#state.replicator?.position.index ?? 0) > before) this.#raised = { term, version };
  }

  /** Whether the log is known to have no command. After a restart, the state has none until the log is applied. */
  get #isBlank(): boolean {
    const { machine, queue } = this.#options;
    const { replicator } = this.#state;
    if (machine.hasCommands || replicator === undefined) return false;
    const unapplied = replicator.recent(queue.applied + 1, 0) ?? [];
    const isWhole = queue.applied + unapplied.length === replicator.position.index;
    return isWhole && unapplied.every(({ payload }) => payload.length === 0);
  }

  /** The version that all members have. By default a silent one counts as version 1, since its machine may have no other. */
  protected commonVersion(responses: Responses, ofSilent = 1): number {
    const { machine } = this.#options;
    const peers = this.#state.replicator?.configuration.peers;
    if (peers === undefined) return 1;
    return Math.min(machine.codeVersion, ...peers.map((peer) => responses.get(peer)?.machineVersion ?? ofSilent));
  }
}
