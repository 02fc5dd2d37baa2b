import type { Instant } from '../../../base/instants.ts';
import type { WriteNumber } from '../../../base/messages.ts';
import { isNodeId, type NodeId } from '../../../base/names.ts';
import { type Sending, supersedes } from '../../../election/core/effects.ts';
import type { ElectorOptions } from '../../../election/core/election-state.ts';
import { Elector, type ElectorParts } from '../../../election/core/elector.ts';
import { Electorate } from '../../../election/core/electorate.ts';
import type { Input } from '../../../election/core/inputs.ts';
import type { Seats } from '../../../election/core/seats.ts';
import { type Configuration, type ConfigurationOptions, memberAt } from '../membership/configuration.ts';
import type { SeatList } from '../membership/seats.ts';
import type { LogRecord } from '../replication/log.ts';
import type { RecoveredLog } from '../replication/log-view.ts';
import { Replicator, type ReplicatorInput, type ReplicatorParts } from '../replication/replicator.ts';
import type { MembershipOptions } from './admission.ts';
import { type Candidate, candidateOf, encodeCandidate } from './candidate.ts';
import type { RaftEffect } from './raft-io.ts';

export interface RaftGroupOptions extends Omit<ElectorOptions, 'recovered'> {
  readonly log: RecoveredLog;
  /** Without it, the voters are those of `settings`, and the configuration keeps format 1 (rule 45, formats). */
  readonly membership?: MembershipOptions | undefined;
  /** With `existing`, only a founding mark lets this replica propose or accept a first configuration (rule 40, founding). */
  readonly initialClusterState?: 'new' | 'existing' | undefined;
  /** True if no earlier cluster can be running, so a restored replica begins without asking for one (rule 43, recovery). */
  readonly hasNoPredecessor?: boolean | undefined;
  /** {@inheritDoc Recovered.stoppedAtMs} */
  readonly stoppedAtMs?: number | undefined;
}

/** Factories for the parts of a {@link RaftState}. */
export interface RaftStateParts {
  readonly elector: ElectorParts;
  readonly replicator: ReplicatorParts;
  readonly configuration: (options: ConfigurationOptions) => Configuration;
}

/** How long a replica waits for a response before it sends a request again. */
export const RESEND_AFTER_MS = 100;
/** Stands in for a log that is closed after a failure. Nobody votes for it. */
const NO_CANDIDATE: Candidate = Object.freeze({ position: { term: 0, index: 0 }, storageIds: [] });
/** The cache of durable entries in a group of a host, which has thousands of them (rule G12, bounds). */
const HOSTED_RECENT_BYTES = 1_048_576;
const NO_EFFECTS: readonly RaftEffect[] = Object.freeze([]);

/**
 * The two halves of a `RaftGroup`, election and replication, which all its parts share. It steps each half with what it
 * needs from the other, and collects their effects. Term and vote are written to the log, in order with the entries, and
 * election messages wait for them (docs/internals/replication.md, rules 1 and 16).
 */
export class RaftState {
  readonly elector: Elector;
  readonly #parts: RaftStateParts;
  readonly #membership: MembershipOptions | undefined;
  readonly #recentBytes: number | undefined;
  readonly #needsMark: boolean;
  #hasMark = false;
  #replicator: Replicator | undefined;
  #configuration: Configuration;
  #leadsSinceMs: number | undefined;
  /** The elector's vote, kept so that it is not validated for every input. */
  #votedFor: NodeId | undefined;
  #isReplaced = false;
  #electionDeadlineMs = Number.POSITIVE_INFINITY;
  #logDeadlineMs = Number.POSITIVE_INFINITY;
  #effects = NO_EFFECTS;
  /** The elector's newest request to persist term and vote, until that is durable or has failed. */
  #persisting: WriteNumber | undefined;
  /** The election messages that wait for it. */
  #held: readonly Sending[] = [];
  /** The configuration that the elector was last given. */
  #synced: (Pick<Seats, 'isSeated' | 'formerVoters'> & { readonly newest: SeatList | undefined }) | undefined;

  constructor({ log, membership, stoppedAtMs, ...options }: RaftGroupOptions, parts: RaftStateParts) {
    const { hardState, voters, storageId } = log;
    const wasListed = voters?.isInForce && memberAt(voters, { voter: options.settings.id, storageId }) !== undefined;
    // A learner may have adopted a term from a heartbeat before the wait of a new log was over (rule 7, stickiness).
    const recovered = { ...hardState, isNew: hardState.term === 0 || !wasListed, stoppedAtMs };
    this.elector = new Elector({ ...options, recovered }, parts.elector);
    this.#parts = parts;
    this.#membership = membership;
    this.#recentBytes = options.covers && HOSTED_RECENT_BYTES;
    this.#needsMark = options.initialClusterState === 'existing';
    this.#replicator = this.#createReplicator(log);
    this.#configuration = this.#replicator.configuration;
  }

  // ---------------------------------------------------------------- queries

  /** Undefined while the log is closed. */
  get replicator(): Omit<Replicator, 'handle'> | undefined {
    return this.#replicator;
  }

  /** That of the replicator, or of the last one while the log is closed. */
  get configuration(): Configuration {
    return this.#configuration;
  }

  /** When the replicator began to act as the leader; undefined while it does not. */
  get leadsSinceMs(): number | undefined {
    return this.#leadsSinceMs;
  }

  /** False while the directory is empty. */
  get hasCluster(): boolean {
    return this.#configuration.saved?.isInForce === true || (this.#replicator?.position.index ?? 0) > 0;
  }

  get mayFound(): boolean {
    return !this.#needsMark || this.#hasMark;
  }

  get nextDeadlineMs(): number {
    return Math.min(this.#electionDeadlineMs, this.#logDeadlineMs);
  }

  // ---------------------------------------------------------------- the two halves

  stepElector(input: Input): void {
    const { elector } = this;
    const { kind, nowMs, wallMs } = input;
    const at: Instant = { nowMs, wallMs };
    const asks = elector.needsPosition(kind, kind === 'message' ? input.message : undefined, nowMs);
    const { effects, nextDeadlineMs } = elector.handle(asks ? { ...input, position: this.#encodePosition() } : input);
    this.#electionDeadlineMs = nextDeadlineMs;
    for (const effect of effects) {
      if (effect.kind === 'persist') {
        this.#persisting = effect.write;
        this.stepReplicator({ kind: 'saveHardState', nowMs }, at);
      } else if (effect.kind !== 'send' && effect.kind !== 'broadcast') this.emit([effect]);
      else if (effect.after !== 0) this.hold(this.#stamp(effect));
      else this.emit([this.#stamp(effect)]);
    }
    const wasLeader = this.#leadsSinceMs !== undefined;
    if (elector.isLeader(at) !== wasLeader) this.stepReplicator({ kind: 'tick', nowMs }, at);
  }

  stepReplicator(input: ReplicatorInput, at: Instant): void {
    const { term, votedFor, storedGrantMs: grantMs } = this.elector;
    const leads = this.elector.isLeader(at);
    this.#leadsSinceMs = leads ? (this.#leadsSinceMs ?? at.nowMs) : undefined;
    if (this.#replicator === undefined) return;
    const covered = this.elector.heartbeats?.sleep?.covered;
    if (votedFor !== this.#votedFor) this.#votedFor = isNodeId(votedFor) ? votedFor : undefined;
    const election = { term, votedFor: this.#votedFor, grantMs, leads, covered };
    const { effects, nextDeadlineMs } = this.#replicator.handle(input, election);
    this.#logDeadlineMs = nextDeadlineMs;
    this.emit(effects);
  }

  onDeadline(input: Input): void {
    this.stepElector(input);
    if (this.#logDeadlineMs <= input.nowMs) this.stepReplicator({ kind: 'tick', nowMs: input.nowMs }, input);
  }

  onFoundingMark(isPresent: boolean, at: Instant): void {
    this.#hasMark = isPresent;
    this.stepReplicator({ kind: 'foundAfter', delayMs: this.#foundAfterMs(), nowMs: at.nowMs }, at);
  }

  /**
   * While the log is closed, the elector keeps the configuration, so a follower with a full disk still extends the lease.
   */
  syncConfiguration({ nowMs, wallMs }: Instant): void {
    const configuration = this.#replicator?.configuration;
    if (configuration === undefined) return;
    const { newest, saved, isSeated } = configuration;
    const members = newest?.roster?.members;
    const formerVoters = members !== undefined && saved?.roster === undefined ? saved?.seats : undefined;
    const synced = this.#synced;
    if (synced?.isSeated === isSeated && synced.newest === newest && synced.formerVoters === formerVoters) return;
    this.#synced = { newest, isSeated, formerVoters };
    const { own, storageIds: listed, electorate } = configuration;
    const seats = { storageId: own.storageId, isSeated, listed, electorate, members, formerVoters };
    this.stepElector({ kind: 'seats', seats, nowMs, wallMs });
  }

  /** Most inputs step one half once, and its list is passed on without a copy. */
  emit(effects: readonly RaftEffect[]): void {
    this.#effects = this.#effects.length === 0 ? effects : [...this.#effects, ...effects];
  }

  takeEffects(): readonly RaftEffect[] {
    const effects = this.#effects;
    this.#effects = NO_EFFECTS;
    return effects;
  }

  #encodePosition(): Uint8Array {
    return encodeCandidate(this.#replicator === undefined ? NO_CANDIDATE : candidateOf(this.#replicator));
  }

  /** Adds the cluster id to an election message, and the format to a heartbeat (rules 40 and 45). */
  #stamp(sending: Sending): Sending {
    if (this.#membership === undefined) return sending;
    const { clusterId, hasRoles } = this.#configuration;
    const format = sending.message.kind === 'heartbeat' && { format: hasRoles ? 2 : 1 };
    return { ...sending, message: Object.assign({}, sending.message, clusterId !== 0 && { clusterId }, format) };
  }

  // ---------------------------------------------------------------- closing and reopening the log

  closeLog(): void {
    this.#replicator = undefined;
    this.#logDeadlineMs = Number.POSITIVE_INFINITY;
  }

  reopenLog(log: RecoveredLog, at: Instant): void {
    if (this.#isReplaced) return;
    this.#replicator = this.#createReplicator(log);
    this.#configuration = this.#replicator.configuration;
    this.stepReplicator({ kind: 'tick', nowMs: at.nowMs }, at);
  }

  /** Closes the log for good, so that nothing is committed, acknowledged or written after `record` (rule 43, recovery). */
  closeAsReplaced(record: LogRecord): void {
    this.closeWith(record, { kind: 'replaced' });
  }

  /** Like {@link closeAsReplaced}, with the effect that tells the runtime why. */
  closeWith(record: LogRecord, reason: RaftEffect): void {
    this.#isReplaced = true;
    this.closeLog();
    this.emit([{ kind: 'write', write: Number.MAX_SAFE_INTEGER, records: [record] }, reason]);
  }

  #createReplicator(log: RecoveredLog): Replicator {
    const { id, timings, electorate: given } = this.elector.settings;
    const membership = this.#membership;
    const { founders = [], address } = membership ?? {};
    const electorate = membership === undefined ? given : new Electorate({ voters: founders, size: founders.length });
    const own = { voter: id, storageId: log.storageId };
    const stored = { written: log.voters, inLog: log.votersInLog };
    const configuration = this.#parts.configuration({
      electorate,
      own,
      ...stored,
      knownFormat: membership && 2,
      address,
    });
    const foundAfterMs = this.#foundAfterMs();
    // A blocked event loop delays the end of a write too, and must not cost a leadership that the timings would keep.
    const stalledAfterMs = timings.electionTimeoutMinMs;
    const options = { configuration, resendAfterMs: RESEND_AFTER_MS, foundAfterMs, stalledAfterMs, recovered: log };
    return new Replicator({ recentBytes: this.#recentBytes, ...options }, this.#parts.replicator);
  }

  #foundAfterMs(): number {
    if (!this.mayFound) return Number.POSITIVE_INFINITY;
    const { timings } = this.elector.settings;
    const { founders = [], join, needsAddresses } = this.#membership ?? {};
    // Other founders would tell of an existing cluster before they agree. Members that have joined later have to be asked.
    if (founders.length === 1 || join) return timings.electionTimeoutMaxMs;
    // A recovered member whose address the founders lack needs time to reach them. New logs do not vote that early anyway.
    return needsAddresses ? timings.electionTimeoutMinMs : 0;
  }

  // ---------------------------------------------------------------- term and vote

  /** Holds a message until term and vote are durable (rule 1). Only replicas get any, so replacing bounds the list. */
  protected hold(sending: Sending): void {
    this.#held = [...this.#held.filter((older) => !supersedes(sending, older)), sending];
    this.emit([{ kind: 'held', message: sending.message }]);
  }

  /** Tells the elector if its write has ended, and releases the messages that have waited for it. */
  finishPersist({ nowMs, wallMs }: Instant): void {
    const write = this.#persisting;
    const replicator = this.#replicator;
    if (write === undefined || replicator?.isHardStateDurable === false) return;
    const held = this.#held;
    this.#held = [];
    this.#persisting = undefined;
    if (replicator === undefined) {
      const text = 'term and vote were not written: the log is closed after a failed write';
      if (!this.#isReplaced) this.emit([{ kind: 'report', code: 'LOG_WRITE_FAILED', text }]);
      this.stepElector({ kind: 'persistFailed', nowMs, wallMs });
    } else {
      this.emit(held);
      this.stepElector({ kind: 'persisted', write, nowMs, wallMs });
    }
  }
}
