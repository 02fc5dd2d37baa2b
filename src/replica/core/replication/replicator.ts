import type { Term, WriteNumber } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { TransferProgress } from '../../../base/states.ts';
import type { Configuration } from '../membership/configuration.ts';
import { RESERVED } from '../membership/roster.ts';
import type { SeatList } from '../membership/seats.ts';
import { ConfigurationExchange } from './configuration-exchange.ts';
import { EntryReceiver } from './entry-receiver.ts';
import { EntrySender, NOBODY } from './entry-sender.ts';
import type { LogEntry, LogIndex, LogPosition } from './log.ts';
import type { LogMessage } from './messages.ts';
import type { Progress } from './progress.ts';
import {
  type ElectionFacts,
  FlushedEntries,
  ReplicationState,
  type ReplicatorEffect,
  type ReplicatorOptions,
} from './replication-state.ts';

/** Everything that can happen to a {@link Replicator}, with the monotonic time. */
export type ReplicatorInput = { readonly nowMs: number } & (
  | { readonly kind: 'logMessage'; readonly message: LogMessage }
  /** Payloads for new entries. They are dropped unless this replica leads. Check {@link Replicator.isFull} first. */
  | { readonly kind: 'propose'; readonly payloads: readonly Uint8Array[] }
  /** All writes up to this one are durable. The state machine has applied the entries up to `applied`; default 0. */
  | { readonly kind: 'written'; readonly write: WriteNumber; readonly applied?: LogIndex }
  /** The result of the effect `load`; no entries if the read has failed. */
  | { readonly kind: 'loaded'; readonly to: NodeId; readonly entries: readonly LogEntry[] }
  /** A snapshot from the leader is durable here. `last` is its last entry, and `voters` its configuration. */
  | { readonly kind: 'installed'; readonly last: LogPosition; readonly voters: SeatList | undefined }
  /** The follower `to` has this much of the snapshot that is being sent. It only shows in the status. */
  | { readonly kind: 'snapshotAdvanced'; readonly to: NodeId; readonly progress: TransferProgress }
  /** The follower `to` has installed a snapshot that ends at `index`; undefined if it could not be sent. */
  | { readonly kind: 'snapshotSent'; readonly to: NodeId; readonly index: LogIndex | undefined }
  /** A durable snapshot of this replica covers the entries up to here. */
  | { readonly kind: 'compact'; readonly upTo: LogIndex }
  /** Appends a configuration of format 2. Check {@link Replicator.mayChangeConfiguration} first. */
  | { readonly kind: 'reconfigure'; readonly voters: SeatList }
  /** A cluster of this name exists. Unless it knows none of the founders, they must not found one (rule 40, founding). */
  | { readonly kind: 'clusterSeen'; readonly clusterId: number; readonly isUnrelated: boolean }
  /** Replaces the option `foundAfterMs`, counted from now. */
  | { readonly kind: 'foundAfter'; readonly delayMs: number }
  /** Stores the committed configuration again, with a mark that concerns only this replica (rule 43, recovery). */
  | { readonly kind: 'saveConfiguration'; readonly voters: SeatList }
  /** The election needs its term and vote to be durable. */
  | { readonly kind: 'saveHardState' }
  /** Leadership has changed, or the deadline has come. Harmless at any other time. */
  | { readonly kind: 'tick' }
);

export interface ReplicatorOutcome {
  readonly effects: readonly ReplicatorEffect[];
  /** When a `tick` is due, if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** Factories for the parts of a {@link Replicator}. Tests replace them with mutants. */
export interface ReplicatorParts {
  readonly flushed: (last: LogIndex) => FlushedEntries;
  readonly sender: (state: ReplicationState) => EntrySender;
  readonly receiver: (state: ReplicationState) => EntryReceiver;
  readonly exchange: (state: ReplicationState, foundAfterMs: number) => ConfigurationExchange;
}

export const REPLICATOR_PARTS = Object.freeze<ReplicatorParts>({
  flushed: (last) => new FlushedEntries(last),
  sender: (state) => new EntrySender(state),
  receiver: (state) => new EntryReceiver(state),
  exchange: (state, foundAfterMs) => new ConfigurationExchange(state, foundAfterMs),
});

/**
 * One replica's part in log replication: a state machine without a clock, a timer, randomness or I/O of its own. A
 * `RaftGroup` drives it, and passes the state of the election with every input, so the two never disagree.
 *
 * ```text
 *                     handle(input, election) -> { effects, nextDeadlineMs }
 *   Replicator ── EntrySender             while this replica leads: replicates its log, and commits
 *      ├───────── EntryReceiver           otherwise: appends the leader's entries
 *      ├───────── ConfigurationExchange   the first configuration, and a learner's request for promotion
 *      └───────── ReplicationState        the log and its writes
 * ```
 */
export class Replicator {
  readonly #state: ReplicationState;
  readonly #receiver: EntryReceiver;
  readonly #exchange: ConfigurationExchange;
  readonly #parts: ReplicatorParts;
  /** Set while this replica leads. */
  #sender: EntrySender | undefined;
  #reportedCommitIndex: LogIndex;

  constructor(options: ReplicatorOptions, parts: ReplicatorParts = REPLICATOR_PARTS) {
    const { base, positions } = options.recovered.log;
    this.#state = new ReplicationState(options, parts.flushed((positions.at(-1) ?? base).index));
    this.#receiver = parts.receiver(this.#state);
    this.#exchange = parts.exchange(this.#state, options.foundAfterMs ?? 0);
    this.#parts = parts;
    this.#reportedCommitIndex = this.#state.commitIndex;
  }

  // ---------------------------------------------------------------- queries

  get configuration(): Configuration {
    return this.#state.configuration;
  }

  /** The last entry of the log (rule 19, position). */
  get position(): LogPosition {
    return this.#state.log.last;
  }

  get commitIndex(): LogIndex {
    return this.#state.commitIndex;
  }

  /** The last entry that is on this replica's own disk. */
  get durableIndex(): LogIndex {
    return this.#state.flushed.last;
  }

  get isHardStateDurable(): boolean {
    return this.#state.isHardStateDurable;
  }

  /** {@inheritDoc ReplicationState.isTermDurable} */
  isTermDurable(term: Term): boolean {
    return this.#state.isTermDurable(term);
  }

  get isDiskStalled(): boolean {
    return this.#state.isDiskStalled;
  }

  /** {@inheritDoc EntrySender.isFull} */
  get isFull(): boolean {
    return this.#sender?.isFull === true;
  }

  /**
   * The index up to which a read has to see the log, so that it sees every write that was acknowledged before it (rule 24,
   * reads). Undefined unless this replica led at the last input, and has committed an entry of its term (rule 23, serving).
   */
  get readIndex(): LogIndex | undefined {
    const { commitIndex } = this.#state;
    return this.#sender !== undefined && commitIndex >= this.#sender.firstIndex ? commitIndex : undefined;
  }

  /** Whether this replica leads, and `voter` is a voter that has its whole log on disk (rule 25, transfer). */
  isCaughtUp(voter: NodeId): boolean {
    return this.#sender?.isCaughtUp(voter) === true;
  }

  /** {@inheritDoc EntryReceiver.isServedIn} */
  isServedIn(term: Term): boolean {
    return this.#receiver.isServedIn(term);
  }

  /** Whether this replica leads, and may append a configuration (rule 34, one voter at a time). */
  get mayChangeConfiguration(): boolean {
    return this.#sender?.isReadyForChange === true;
  }

  /** {@inheritDoc EntrySender.departing} */
  get departing(): readonly NodeId[] {
    return this.#sender?.departing ?? NOBODY;
  }

  /** {@inheritDoc RetentionFacts.joining} */
  get joining(): readonly LogIndex[] {
    return (this.configuration.newest?.roster?.members ?? [])
      .filter(({ id, role, storageId }) => role === 'staging' && storageId !== RESERVED && id !== this.#state.id)
      .map(({ id }) => this.progressOf(id)?.matchIndex ?? 0);
  }

  /** What this leader knows about a follower's log. */
  progressOf(
    id: NodeId,
  ): Readonly<Pick<Progress, 'storageId' | 'matchIndex' | 'format' | 'isSilent' | 'snapshot'>> | undefined {
    return this.#sender?.follower(id);
  }

  /** {@inheritDoc LogView.termOf} */
  termOf(index: LogIndex): Term | undefined {
    return this.#state.log.termOf(index);
  }

  /** {@inheritDoc LogView.recent} */
  recent(from: LogIndex, maxBytes: number): readonly LogEntry[] | undefined {
    return this.#state.log.recent(from, maxBytes);
  }

  // ---------------------------------------------------------------- inputs

  /** Evicts the durable entries up to `upTo` from the cache. Whoever needs them later reads them from the disk. */
  evict(upTo: LogIndex): void {
    this.#state.log.evict(Math.min(upTo, this.#state.flushed.last), 0);
  }

  handle(input: ReplicatorInput, election: ElectionFacts): ReplicatorOutcome {
    const state = this.#state;
    state.begin(input.nowMs, election);
    if (!election.leads) this.#sender = undefined;
    else if (this.#sender?.term !== election.term) this.#sender = this.#parts.sender(state);
    this.#dispatch(input);
    this.#sender?.commit();
    state.saveCommittedConfiguration();
    this.#sender?.feed(input.nowMs);
    this.#exchange.tick(input.nowMs);
    this.#reportCommitted();
    const resendAtMs = this.#sender?.nextDeadlineMs ?? Number.POSITIVE_INFINITY;
    const nextDeadlineMs = Math.min(resendAtMs, this.#exchange.nextDeadlineMs, state.nextDeadlineMs);
    return { effects: state.takeEffects(), nextDeadlineMs };
  }

  #dispatch(input: ReplicatorInput): void {
    switch (input.kind) {
      case 'logMessage':
        this.#onMessage(input.message, input.nowMs);
        break;
      case 'propose':
        this.#sender?.append(input.payloads);
        break;
      case 'written':
        this.#state.written(input.write);
        this.#evictUsedEntries(input.applied ?? 0);
        this.#receiver.acknowledge();
        break;
      case 'loaded':
        this.#sender?.onLoaded(input.to, input.entries, input.nowMs);
        break;
      case 'installed':
        this.#state.install(input.last, input.voters);
        this.#receiver.onInstalled(input.last.index);
        break;
      case 'snapshotAdvanced':
        this.#sender?.onSnapshotAdvanced(input.to, input.progress);
        break;
      case 'snapshotSent':
        this.#sender?.onSnapshotSent(input.to, input.index, input.nowMs);
        break;
      case 'compact':
        this.#state.log.compact(input.upTo);
        break;
      case 'reconfigure':
        this.#sender?.reconfigure(input.voters, input.nowMs);
        break;
      case 'clusterSeen':
        this.#exchange.onClusterSeen(input.clusterId, input.isUnrelated);
        break;
      case 'foundAfter':
        this.#exchange.foundAfter(input.delayMs);
        break;
      case 'saveConfiguration':
        this.#state.saveConfiguration(input.voters);
        break;
      case 'saveHardState':
        this.#state.saveHardState();
        break;
      case 'tick':
        break;
      default:
        input satisfies never;
    }
  }

  #onMessage(message: LogMessage, nowMs: number): void {
    if (message.kind === 'appendRequest') {
      this.#receiver.onRequest(message);
    } else if (message.kind === 'seatNotice') {
      this.#exchange.onNotice(message);
      this.#sender?.promote(message);
      if (message.hello !== undefined) this.#sender?.onHello(message, nowMs);
    } else if (message.term === this.#sender?.term) {
      // Responses of another term say nothing about this leadership.
      if (message.kind === 'acknowledgement') this.#sender.onAcknowledgement(message, nowMs);
      else this.#sender.onMismatch(message, nowMs);
    }
  }

  /** Evicts entries as soon as they are applied and on all followers. V8 frees an old buffer only in a full collection. */
  #evictUsedEntries(applied: LogIndex): void {
    const replicated = this.#sender?.minMatchIndex ?? Number.POSITIVE_INFINITY;
    this.evict(Math.min(applied, replicated));
  }

  /** An entry is applied only once it is durable here too, so a restart never has less than what was applied. */
  #reportCommitted(): void {
    const upTo = Math.min(this.#state.commitIndex, this.#state.flushed.last);
    if (upTo <= this.#reportedCommitIndex) return;
    this.#reportedCommitIndex = upTo;
    this.#state.add({ kind: 'committed', upTo });
  }
}
