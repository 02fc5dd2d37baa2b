import type { Term, WriteNumber } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Configuration } from '../membership/configuration.ts';
import type { SeatList } from '../membership/seats.ts';
import { type HardState, hardStateOf, type LogEntry, type LogIndex, type LogPosition, type LogRecord } from './log.ts';
import { LogView, type RecoveredLog } from './log-view.ts';
import type { LogMessage } from './messages.ts';

/** The state of the election at the instant of an input. */
export interface ElectionFacts extends HardState {
  /** Whether this replica leads `term` and its lease holds. Once it has turned false, it stays false for that term. */
  readonly leads: boolean;
  /** The covered members while this leader sleeps (rule G8, idle groups). It is the same array for one sleep. */
  readonly covered?: readonly NodeId[] | undefined;
}

/** What the runtime has to do after an input, in this order. */
export type ReplicatorEffect =
  /** Make these records durable, atomically. Completion comes back as the input `written`. */
  | { readonly kind: 'write'; readonly write: WriteNumber; readonly records: readonly LogRecord[] }
  /** Send this now. A message that depends on a write becomes an effect only when the write has finished. */
  | { readonly kind: 'sendLog'; readonly to: NodeId; readonly message: LogMessage }
  /** Read entries for the follower `to` from disk. They come back as the input `loaded`. */
  | { readonly kind: 'load'; readonly to: NodeId; readonly from: LogIndex; readonly maxBytes: number }
  /**
   * Send the newest snapshot to `to`, which lacks compacted entries. It gets nothing else until the input `snapshotSent`.
   */
  | { readonly kind: 'sendSnapshot'; readonly to: NodeId }
  /** The entries up to here can be applied: they are committed, and durable on this replica. */
  | { readonly kind: 'committed'; readonly upTo: LogIndex }
  /** This directory has acknowledged an entry, and no longer has it. The replica must stop (rule 22, lost disk). */
  | { readonly kind: 'forgotten'; readonly index: LogIndex }
  /** A committed entry would have to be replaced, so committed entries were lost. The replica must stop. */
  | { readonly kind: 'diverged'; readonly index: LogIndex };

export interface ReplicatorOptions {
  readonly configuration: Configuration;
  /** How long to wait for a response before a request is sent again. */
  readonly resendAfterMs: number;
  /** How long to ask whether the cluster exists before founding it (rule 40, founding). Default 0. */
  readonly foundAfterMs?: number | undefined;
  /** How long a write may take before the disk counts as stalled. Default and minimum: one second. */
  readonly stalledAfterMs?: number | undefined;
  /** The size limit of the cache for entries that are already durable. Default 8 MiB. */
  readonly recentBytes?: number | undefined;
  readonly recovered: Pick<RecoveredLog, 'hardState' | 'log' | 'snapshotIndex' | 'snapshotVoters'>;
}

interface PendingWrite {
  readonly write: WriteNumber;
  /** The last entry that is durable once the write is. */
  readonly last: LogIndex;
}

/**
 * Tracks which entries are durable (docs/internals/replication.md, rule 17, acknowledgement).
 *
 * An index can be used twice: entries are truncated, and others take their place. A write of the old ones may finish after
 * that. So durability is tracked per write, never by index alone.
 */
export class FlushedEntries {
  #last: LogIndex;
  #pending: PendingWrite[] = [];

  /** @param last the last entry of the log when it was opened. */
  constructor(last: LogIndex) {
    this.#last = last;
  }

  /** The last entry that is durable, together with all before it. */
  get last(): LogIndex {
    return this.#last;
  }

  /** `last` is the last entry of the log after this write. */
  begin(write: WriteNumber, last: LogIndex): void {
    this.#pending.push({ write, last });
  }

  /** No write that began before a truncation counts for the entry `from` or later ones. */
  truncate(from: LogIndex): void {
    this.#last = Math.min(this.#last, from - 1);
    this.#pending = this.#pending.map(({ write, last }) => ({ write, last: Math.min(last, from - 1) }));
  }

  /** A durable snapshot from the leader has replaced all entries. `last` is its last one. */
  restart(last: LogIndex): void {
    this.#last = last;
    this.#pending = [];
  }

  written(upTo: WriteNumber): void {
    while ((this.#pending[0]?.write ?? Infinity) <= upTo) {
      this.#last = Math.max(this.#last, this.#pending.shift()?.last ?? 0);
    }
  }
}

const RECENT_BYTES = 8 * 1_048_576;
/** The disk is considered stalled when no pending write has finished for at least this long. */
const STALLED_AFTER_MS = 1_000;

/** The log of one replica and its sequence of writes, shared by sender and receiver. */
export class ReplicationState {
  readonly id: NodeId;
  readonly resendAfterMs: number;
  readonly log: LogView;
  readonly flushed: FlushedEntries;
  readonly configuration: Configuration;
  commitIndex: LogIndex;
  election: ElectionFacts;
  readonly #recentBytes: number;
  readonly #stalledAfterMs: number;
  #saved: HardState;
  /** The newest write that included term and vote. */
  #hardStateWrite: WriteNumber = 0;
  #newestWrite: WriteNumber = 0;
  #written: WriteNumber = 0;
  #nowMs = Number.POSITIVE_INFINITY;
  /** When the disk counts as stalled, unless a write finishes before; `Infinity` while it is idle. */
  #stallsAtMs = Number.POSITIVE_INFINITY;
  #effects: ReplicatorEffect[] = [];

  constructor(options: ReplicatorOptions, flushed: FlushedEntries) {
    const { configuration, resendAfterMs, recentBytes, stalledAfterMs = 0, recovered } = options;
    const { hardState, log, snapshotIndex, snapshotVoters } = recovered;
    this.id = configuration.own.voter;
    this.configuration = configuration;
    this.resendAfterMs = resendAfterMs;
    this.log = new LogView(log);
    this.flushed = flushed;
    this.#recentBytes = recentBytes ?? RECENT_BYTES;
    this.#stalledAfterMs = Math.max(STALLED_AFTER_MS, stalledAfterMs);
    this.commitIndex = Math.max(snapshotIndex, log.base.index);
    this.election = { ...hardState, leads: false };
    this.#saved = hardState;
    if (log.isRestarted) this.#write([{ kind: 'restart', next: log.base.index + 1 }]);
    this.#adopt(snapshotVoters);
  }

  begin(nowMs: number, election: ElectionFacts): void {
    this.#nowMs = nowMs;
    this.election = election;
  }

  get term(): Term {
    return this.election.term;
  }

  get isDiskStalled(): boolean {
    return this.#nowMs >= this.#stallsAtMs;
  }

  get nextDeadlineMs(): number {
    return this.isDiskStalled ? Number.POSITIVE_INFINITY : this.#stallsAtMs;
  }

  /** Whether the current term and vote are durable. Nothing is acknowledged before that (rule 16, one owner). */
  get isHardStateDurable(): boolean {
    return this.#isHardStateSaved && this.#hardStateWrite <= this.#written;
  }

  /** Whether a restart is known to find this term or a later one. */
  isTermDurable(term: Term): boolean {
    return this.#saved.term >= term && this.#hardStateWrite <= this.#written;
  }

  get #isHardStateSaved(): boolean {
    const { term, votedFor, grantMs } = this.election;
    // Nobody leads term 0, so the duration is written with the first term. That saves a sync before the first election.
    const isGrantSaved = term === 0 || this.#saved.grantMs === grantMs;
    return this.#saved.term === term && this.#saved.votedFor === votedFor && isGrantSaved;
  }

  /**
   * Truncates the log at `from`, if given, and appends `entries`. It is one write, so a crash leaves both or neither. The
   * first write in a term includes that term, so no entry is durable before its term (rule 16).
   */
  change({ from, entries }: { readonly from?: LogIndex | undefined; readonly entries: readonly LogEntry[] }): void {
    const records: LogRecord[] = [];
    if (from !== undefined) {
      this.log.truncate(from);
      this.flushed.truncate(from);
      this.configuration.truncate(from);
      records.push({ kind: 'truncate', from });
    }
    this.log.append(entries);
    for (const entry of entries) {
      const { index, term, payload, voters } = entry;
      if (voters === undefined) records.push({ kind: 'entry', index, term, payload });
      else {
        records.push({ kind: 'entry', index, term, payload, voters });
        this.configuration.append({ index, voters });
      }
    }
    this.#write(records);
  }

  /**
   * Applies a durable snapshot from the leader. It replaces the log, unless the log continues from it. A snapshot that is
   * behind the commit index changes nothing (docs/internals/replication.md, rule 28, snapshots).
   */
  install(last: LogPosition, voters: SeatList | undefined): void {
    if (last.index <= this.commitIndex) return;
    this.commitIndex = last.index;
    this.#adopt(voters);
    if (this.log.termOf(last.index) === last.term) return;
    this.log.restart(last);
    this.flushed.restart(last.index);
    this.configuration.truncate(0);
    this.#write([{ kind: 'restart', next: last.index + 1 }]);
  }

  /** Writes term and vote, unless an earlier write includes them. */
  saveHardState(): void {
    if (!this.#isHardStateSaved) this.change({ entries: [] });
  }

  saveConfiguration(voters: SeatList): void {
    this.#write([{ kind: 'voters', ...voters }]);
    this.configuration.saving(voters, this.#newestWrite);
  }

  /** Stores the newest committed configuration, unless it is stored already. */
  saveCommittedConfiguration(): void {
    this.#adopt(this.configuration.commit(this.commitIndex));
  }

  #adopt(voters: SeatList | undefined): void {
    const { saved } = this.configuration;
    if (voters !== undefined && (!saved?.isInForce || saved.version < voters.version)) this.saveConfiguration(voters);
  }

  #write(records: readonly LogRecord[]): void {
    this.#newestWrite += 1;
    if (this.#stallsAtMs === Number.POSITIVE_INFINITY) this.#stallsAtMs = this.#nowMs + this.#stalledAfterMs;
    const state: LogRecord[] = this.#isHardStateSaved ? [] : [{ kind: 'hardState', ...hardStateOf(this.election) }];
    if (state.length > 0) {
      this.#saved = hardStateOf(this.election);
      this.#hardStateWrite = this.#newestWrite;
    }
    this.flushed.begin(this.#newestWrite, this.log.last.index);
    this.#effects.push({
      kind: 'write',
      write: this.#newestWrite,
      records: state.length > 0 ? [...state, ...records] : records,
    });
  }

  written(upTo: WriteNumber): void {
    this.#written = upTo;
    this.#stallsAtMs = upTo < this.#newestWrite ? this.#nowMs + this.#stalledAfterMs : Number.POSITIVE_INFINITY;
    this.flushed.written(upTo);
    this.configuration.onWritten(upTo);
    this.log.evict(this.flushed.last, this.#recentBytes);
  }

  send(to: NodeId, message: LogMessage): void {
    this.#effects.push({ kind: 'sendLog', to, message });
  }

  add(effect: ReplicatorEffect): void {
    this.#effects.push(effect);
  }

  takeEffects(): readonly ReplicatorEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }
}
