import type { Term, WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { PlacedSeatList, SeatLists, SeatListsStart } from '../membership/configuration.js';
import type { Electorate } from '../membership/electorate.js';
import type { SeatList, StorageId } from '../membership/seats.js';
import type { HardState, LogEntry, LogIndex, LogPosition, LogRecord } from './log.js';
import { LogView, type LogViewStart } from './log-view.js';
import type { LogMessage } from './messages.js';

/** Everything that a {@link Replicator} needs to start. */
export interface ReplicatorStart {
  readonly id: NodeId;
  readonly electorate: Electorate;
  /** The milliseconds after which a follower that has not answered is asked again. */
  readonly resendAfterMs: number;
  /** The term and the vote that are on the disk. */
  readonly hardState: HardState;
  readonly log: LogViewStart;
  /** The last entry of the newest snapshot, which has committed entries alone; 0 if there is none. */
  readonly snapshotIndex: LogIndex;
  /** The directory of this node. */
  readonly storageId: StorageId;
  /** The list of voters that is on the disk, beside the entries. */
  readonly voters: SeatList | undefined;
  /** The list of voters in the newest snapshot. */
  readonly snapshotVoters: SeatList | undefined;
  /** The lists of voters in the entries, in order. */
  readonly votersInLog: readonly PlacedSeatList[];
}

/** Makes the memory of a {@link ReplicationState}. Tests hand in another, to take a rule away. */
export interface ReplicationMemory {
  readonly flushed: (last: LogIndex) => FlushedEntries;
  readonly voters: (start: SeatListsStart) => SeatLists;
}

/** The most bytes of entries that stay in memory once they are on the disk. */
const RECENT_BYTES = 8 * 1_048_576;
/** A disk hangs if it has ended no write for so many milliseconds, though one is under way. */
const HANGING_AFTER_MS = 1_000;

/** The log of one node, and what is known about it. Sender and receiver read and change it. */
export class ReplicationState {
  readonly id: NodeId;
  readonly electorate: Electorate;
  readonly resendAfterMs: number;
  readonly log: LogView;
  readonly flushed: FlushedEntries;
  readonly voters: SeatLists;
  /** The last entry that is known to be committed. */
  commitIndex: LogIndex;
  /** The election at the instant of the present input. */
  election: ElectionFacts;
  #saved: HardState;
  /** The newest write that had term and vote. */
  #termWrite: WriteNumber = 0;
  #newestWrite: WriteNumber = 0;
  #written: WriteNumber = 0;
  #nowMs = Number.POSITIVE_INFINITY;
  /** The time at which the disk will count as hanging, unless a write ends before; `Infinity` while it has nothing to do. */
  #hangsAtMs = Number.POSITIVE_INFINITY;
  #effects: ReplicatorEffect[] = [];

  constructor(start: ReplicatorStart, memory: ReplicationMemory) {
    const { id, electorate, resendAfterMs, hardState, log, snapshotIndex, storageId, snapshotVoters } = start;
    this.id = id;
    this.electorate = electorate;
    this.resendAfterMs = resendAfterMs;
    this.log = new LogView(log);
    this.flushed = memory.flushed(this.log.last.index);
    this.commitIndex = Math.max(snapshotIndex, log.base.index);
    this.election = { ...hardState, leads: false };
    this.#saved = hardState;
    const own = { voter: id, storageId };
    this.voters = memory.voters({ own, written: start.voters, inLog: start.votersInLog });
    this.#adoptVoters(snapshotVoters);
  }

  /** Takes in the time and the election, as an input brings them. */
  begin({ nowMs, election }: { readonly nowMs: number; readonly election: ElectionFacts }): void {
    this.#nowMs = nowMs;
    this.election = election;
  }

  get term(): Term {
    return this.election.term;
  }

  /** True while a write is under way for too long. A leader applies nothing then, so another node has to lead. */
  get isDiskHanging(): boolean {
    return this.#nowMs >= this.#hangsAtMs;
  }

  /** The time at which the disk will count as hanging. */
  get nextDeadlineMs(): number {
    return this.isDiskHanging ? Number.POSITIVE_INFINITY : this.#hangsAtMs;
  }

  /**
   * True when the present term and vote are on the disk. Nothing is acknowledged before (docs/internals/replication.md, rule 16,
   * one owner).
   */
  get isTermDurable(): boolean {
    return this.#isTermSaved && this.#termWrite <= this.#written;
  }

  get #isTermSaved(): boolean {
    return this.#saved.term === this.election.term && this.#saved.votedFor === this.election.votedFor;
  }

  /**
   * Removes the entry `from` and all after it, if given, and appends `entries`. It is one write, so a crash leaves both or
   * neither. The first write in a term has that term too, so no entry reaches the disk before its term does (rule 16).
   */
  change({ from, entries }: { readonly from?: LogIndex | undefined; readonly entries: readonly LogEntry[] }): void {
    const records: LogRecord[] = [];
    if (from !== undefined) {
      this.log.truncate(from);
      this.flushed.truncate(from);
      this.voters.truncate(from);
      records.push({ kind: 'truncate', from });
    }
    this.log.append(entries);
    for (const entry of entries) {
      const { index, term, payload, voters } = entry;
      records.push({ kind: 'entry', index, term, payload, ...(voters && { voters }) });
      if (voters !== undefined) this.voters.append({ index, voters });
    }
    this.#write(records);
  }

  /**
   * Takes in that a snapshot from the leader is durable. It replaces the log, unless the log goes on from there. One that
   * is older than what is committed changes nothing (docs/internals/replication.md, rule 28, snapshots).
   */
  install(last: LogPosition, voters: SeatList | undefined): void {
    if (last.index <= this.commitIndex) return;
    this.commitIndex = last.index;
    this.#adoptVoters(voters);
    if (this.log.termOf(last.index) === last.term) return;
    this.log.restart(last);
    this.flushed.restart(last.index);
    this.voters.truncate(0);
    this.#write([{ kind: 'restart', next: last.index + 1 }]);
  }

  /** Writes term and vote, unless a write has them already. */
  saveTerm(): void {
    if (!this.#isTermSaved) this.change({ entries: [] });
  }

  /** Writes down which directories count. */
  saveVoters(voters: SeatList): void {
    this.#write([{ kind: 'voters', ...voters }]);
    this.voters.saving(voters, this.#newestWrite);
  }

  /** Writes down the newest list of voters that is committed, unless the disk has it. */
  noteCommittedVoters(): void {
    this.#adoptVoters(this.voters.commit(this.commitIndex));
  }

  #adoptVoters(voters: SeatList | undefined): void {
    const { saved } = this.voters;
    if (voters !== undefined && (!saved?.isInForce || saved.version < voters.version)) this.saveVoters(voters);
  }

  #write(records: readonly LogRecord[]): void {
    const { term, votedFor } = this.election;
    this.#newestWrite += 1;
    if (this.#hangsAtMs === Number.POSITIVE_INFINITY) this.#hangsAtMs = this.#nowMs + HANGING_AFTER_MS;
    const state: LogRecord[] = this.#isTermSaved ? [] : [{ kind: 'hardState', term, votedFor }];
    if (state.length > 0) {
      this.#saved = { term, votedFor };
      this.#termWrite = this.#newestWrite;
    }
    this.flushed.begin(this.#newestWrite, this.log.last.index);
    this.#effects.push({ kind: 'write', write: this.#newestWrite, records: [...state, ...records] });
  }

  written(upTo: WriteNumber): void {
    this.#written = upTo;
    this.#hangsAtMs = upTo < this.#newestWrite ? this.#nowMs + HANGING_AFTER_MS : Number.POSITIVE_INFINITY;
    this.flushed.written(upTo);
    this.voters.onWritten(upTo);
    this.log.forget(this.flushed.last, RECENT_BYTES);
  }

  send(to: NodeId, message: LogMessage): void {
    this.#effects.push({ kind: 'send', to, message });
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

/** A write that is under way. */
interface PendingWrite {
  readonly write: WriteNumber;
  /** The last entry that is durable once the write is. */
  readonly last: LogIndex;
}

/**
 * Knows which entries are on the disk (docs/internals/replication.md, rule 17, acknowledgement).
 *
 * An index can be used twice: entries are removed, and others take their place. A write of the former ones may end after
 * that. So it is the write that counts, and never the index alone.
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

  /** Notes that a write has begun. `last` is the last entry of the log after it. */
  begin(write: WriteNumber, last: LogIndex): void {
    this.#pending.push({ write, last });
  }

  /** Notes that the entry `from` and all after it are removed. No write that has begun before stands for them. */
  truncate(from: LogIndex): void {
    this.#last = Math.min(this.#last, from - 1);
    this.#pending = this.#pending.map(({ write, last }) => ({ write, last: Math.min(last, from - 1) }));
  }

  /** Notes that a snapshot from the leader, which is durable, has replaced all entries. `last` is its last one. */
  restart(last: LogIndex): void {
    this.#last = last;
    this.#pending = [];
  }

  /** Notes that all writes up to this one are durable. */
  written(upTo: WriteNumber): void {
    const left = this.#pending.findIndex(({ write }) => write > upTo);
    for (const { last } of this.#pending.splice(0, left < 0 ? this.#pending.length : left)) {
      this.#last = Math.max(this.#last, last);
    }
  }
}

/** Something that has to be done after an input, in this order. */
export type ReplicatorEffect =
  /** Make these records durable, all or none. The end comes back as the input `written`. */
  | { readonly kind: 'write'; readonly write: WriteNumber; readonly records: readonly LogRecord[] }
  /** Send this now. Messages that wait for a write become effects only when it has ended. */
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: LogMessage }
  /** Read entries for the follower `to` from the disk. They come back as the input `loaded`. */
  | { readonly kind: 'load'; readonly to: NodeId; readonly from: LogIndex; readonly maxBytes: number }
  /**
   * Send the newest snapshot to the follower `to`: the entries that it lacks were removed. The end comes back as the input
   * `snapshotSent`. The follower gets nothing else before.
   */
  | { readonly kind: 'sendSnapshot'; readonly to: NodeId }
  /** The entries up to here can be applied: they are committed, and on this node's disk. */
  | { readonly kind: 'committed'; readonly upTo: LogIndex }
  /** This directory has acknowledged an entry, and lacks it now. The node has to stop (rule 22, lost disk). */
  | { readonly kind: 'forgotten'; readonly index: LogIndex }
  /** A committed entry would have to be replaced, so committed entries were lost. The node has to stop. */
  | { readonly kind: 'diverged'; readonly index: LogIndex };

/** The answer to one input. */
export interface ReplicatorOutcome {
  readonly effects: readonly ReplicatorEffect[];
  /** The time at which a `look` is due if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** The things that the election says at the instant of an input (docs/internals/replication.md, section 2). */
export interface ElectionFacts {
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
  /** This node leads `term`, and its lease holds. Once false in a term, it stays false. */
  readonly leads: boolean;
}

/** Everything that can happen to a {@link Replicator}. */
export type ReplicatorInput = {
  /** Monotonic time, in milliseconds. */
  readonly nowMs: number;
  readonly election: ElectionFacts;
} & (
  | { readonly kind: 'message'; readonly message: LogMessage }
  /** Commands for the log. Ask {@link Replicator.refusalOf} first. */
  | { readonly kind: 'propose'; readonly payloads: readonly Uint8Array[] }
  /** All writes up to this one are durable. The state machine has the entries up to `applied`; default 0. */
  | { readonly kind: 'written'; readonly write: WriteNumber; readonly applied?: LogIndex }
  /** Entries from the disk, in answer to `load`. There are none if they could not be read. */
  | { readonly kind: 'loaded'; readonly to: NodeId; readonly entries: readonly LogEntry[] }
  /** A snapshot from the leader is durable on this node. `last` is its last entry, and `voters` the list that it has. */
  | { readonly kind: 'installed'; readonly last: LogPosition; readonly voters: SeatList | undefined }
  /** The follower `to` has installed a snapshot that ends at `index`; undefined if it could not be sent. */
  | { readonly kind: 'snapshotSent'; readonly to: NodeId; readonly index: LogIndex | undefined }
  /** The entries up to here may go: a durable snapshot of this node has them. */
  | { readonly kind: 'compact'; readonly upTo: LogIndex }
  /** The election has changed, or the deadline has come. Any other time is harmless. */
  | { readonly kind: 'look' }
);
