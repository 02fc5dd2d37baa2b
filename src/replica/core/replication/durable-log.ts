import type { WriteNumber } from '../../../base/messages.ts';
import type { StorageId } from '../../../election/core/seats.ts';
import type { SeatList } from '../membership/seats.ts';
import type { HardState, LogIndex, LogPosition, LogRecord } from './log.ts';
import { LogView, type RecoveredLog } from './log-view.ts';

/** What a storage knows about a log without reading its entries. */
export interface LogOutline {
  readonly storageId: StorageId;
  readonly hardState: HardState;
  readonly voters: SeatList | undefined;
  readonly nextIndex: LogIndex;
}

const NO_ENTRY: LogPosition = Object.freeze({ term: 0, index: 0 });

/**
 * Tracks what a log has reported as durable, and so must still have when it is reopened (docs/internals/replication.md,
 * rule 18). The state machine and the elector outlive a reopening. On any other log they would skip new entries as
 * already applied, or forget acknowledgements.
 */
export class DurableLog {
  readonly #storageId: StorageId;
  readonly #pending: { readonly write: WriteNumber; readonly records: readonly LogRecord[] }[] = [];
  #hardState: HardState;
  #version: number;
  /** The term is 0 if it is unknown, as after a truncation. */
  #last: LogPosition;

  constructor({ storageId, hardState, voters, log }: RecoveredLog) {
    this.#storageId = storageId;
    this.#hardState = hardState;
    this.#version = versionOf(voters);
    this.#last = log.isRestarted ? NO_ENTRY : (log.positions.at(-1) ?? log.base);
  }

  /** Whether a write that removes entries is not durable yet. */
  get isTruncating(): boolean {
    return this.#pending.some(({ records }) => records.some((record) => lastKeptBy(record) !== Infinity));
  }

  onWrite(write: WriteNumber, records: readonly LogRecord[]): void {
    this.#pending.push({ write, records });
  }

  onWritten(upTo: WriteNumber): void {
    while ((this.#pending[0]?.write ?? Infinity) <= upTo) {
      for (const record of this.#pending.shift()?.records ?? []) {
        if (record.kind === 'entry') this.#last = record;
        else if (record.kind === 'hardState') this.#hardState = record;
        else if (record.kind === 'voters') this.#version = versionOf(record);
        else this.#last = { term: 0, index: lastKeptBy(record) };
      }
    }
    // The record would keep its payload in memory.
    this.#last = { term: this.#last.term, index: this.#last.index };
  }

  /**
   * Returns why `found` is not this log, or undefined if it has everything that was durable.
   * @param entries given once the entries have been read.
   */
  mismatch(found: LogOutline | undefined, entries?: RecoveredLog['log']): string | undefined {
    if (found === undefined) return 'is gone';
    if (found.storageId !== this.#storageId) return `has storage id ${found.storageId} instead of ${this.#storageId}`;
    const { term, votedFor } = this.#hardState;
    const last = this.#last;
    // A write that has failed may still have reached the disk.
    const kept = this.#pending
      .flatMap(({ records }) => records)
      .reduce((index, record) => Math.min(index, lastKeptBy(record)), last.index);
    const isComparable = kept === last.index && last.term !== 0 && entries?.isRestarted === false;
    const foundTerm = (isComparable ? new LogView(entries).termOf(kept) : undefined) ?? last.term;
    if (found.nextIndex <= kept || foundTerm !== last.term) return `is an older copy, without entry ${kept}`;
    const lacksVote = found.hardState.term === term && votedFor !== undefined && found.hardState.votedFor !== votedFor;
    if (found.hardState.term < term || lacksVote) return `is an older copy, without term ${term} or its vote`;
    if (versionOf(found.voters) < this.#version) return `is an older copy, without configuration ${this.#version}`;
    return undefined;
  }
}

function versionOf(voters: SeatList | undefined): number {
  return voters?.isInForce ? voters.version : 0;
}

function lastKeptBy(record: LogRecord): LogIndex {
  if (record.kind === 'truncate') return record.from - 1;
  return record.kind === 'restart' ? record.next - 1 : Infinity;
}
