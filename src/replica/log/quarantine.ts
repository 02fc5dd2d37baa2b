import type { GraftError } from '../../base/errors.ts';
import type { WriteNumber } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { diagnose } from '../../base/remedies.ts';
import { rosterOf } from '../core/membership/roster.ts';
import type { Quarantine, SeatList } from '../core/membership/seats.ts';
import type { RaftEffect } from '../core/raft/raft-io.ts';
import type { LogRecord } from '../core/replication/log.ts';
import type { LogPorts, LogStorage } from '../storage/log-storage.ts';

// A replica that has closed with REPLICA_DIVERGED or ENTRIES_LOST stores that verdict (docs/internals/replication.md, rule 47,
// checksums). It is part of the stored configuration, so it works on any storage of format 2, survives compaction, and ends
// with a refill or a recovery. `ReplicaLog` adds and removes it, and the core never sees it.

/** Also sets `isReplaced`, so that a release or a storage that drops the verdict still refuses the start. */
function withQuarantine(list: SeatList, quarantine: Quarantine): SeatList {
  const stored = { ...quarantine, wasFormat1: list.roster === undefined };
  return { ...list, roster: { ...rosterOf(list), isReplaced: true, quarantine: stored } };
}

export function withoutQuarantine(list: SeatList | undefined): SeatList | undefined {
  if (list?.roster?.quarantine === undefined) return list;
  const { version, seats, isInForce } = list;
  const { quarantine, isReplaced: _, ...roster } = list.roster;
  return { version, seats, isInForce, ...(!quarantine.wasFormat1 && { roster }) };
}

/** Adds the verdict to each configuration among the records. */
export function quarantined(records: readonly LogRecord[], quarantine: Quarantine): readonly LogRecord[] {
  return records.map((record) =>
    record.kind === 'voters' && record.roster?.isReplaced !== true
      ? { ...withQuarantine(record, quarantine), kind: 'voters' }
      : record,
  );
}

/** Opens a closed log to write the verdict, and resolves with whether it is durable. Rejects as `LogStorage.open`. */
export async function storeQuarantine(
  storage: LogStorage,
  ports: Pick<LogPorts, 'createStorageId' | 'checkReopened'>,
  quarantine: Quarantine,
): Promise<boolean> {
  if (storage.format !== 2) return false;
  const { promise: ended, resolve: end } = Promise.withResolvers<unknown>();
  const log = await storage.open({ ...ports, written: end, failed: end });
  try {
    ports.checkReopened?.(log);
    const voters = withoutQuarantine(log.voters);
    if (voters === undefined) return false;
    log.write(1, quarantined([{ ...voters, kind: 'voters' }], quarantine));
    await ended;
    return log.voters?.roster?.isReplaced === true;
  } finally {
    await log.close().catch(() => undefined);
  }
}

/** Translates between the core's write numbers and the storage's, which also count the writes of a verdict. */
export class WriteNumbers {
  /** The storage's numbers of those writes: at most one that lifts a verdict, and one that stores one. */
  readonly #inserted: number[] = [];
  #last = 0;
  #reported: WriteNumber = 0;

  ofCore(write: WriteNumber): number {
    this.#last = write + this.#inserted.length;
    return this.#last;
  }

  insert(): number {
    this.#last += 1;
    this.#inserted.push(this.#last);
    return this.#last;
  }

  /** Returns undefined unless a further write of the core has become durable. */
  toCore(upTo: number): WriteNumber | undefined {
    let write = upTo;
    for (const inserted of this.#inserted) if (inserted <= upTo) write -= 1;
    if (write <= this.#reported) return undefined;
    this.#reported = write;
    return write;
  }
}

/** The error with which the start fails. */
export function quarantineError(id: string, { index, majority }: Quarantine): GraftError {
  const found =
    majority === undefined
      ? `its log and the leader's disagreed about the acknowledged entry ${index}`
      : `it differed from a majority at entry ${index}, and replaying its log does not reproduce their checksum`;
  const text = `replica ${id} does not start: ${found}. Nothing was deleted`;
  const note = 'if this replica is the one that is right, see docs/operations/recovery.md#a-replica-differs';
  return diagnose(codeOf(majority), { text, remedy: 'replaceData', note });
}

/** The warning of a recovery that lifts the verdict. */
export function quarantineWarning(name: string, { index, majority }: Quarantine): GraftError {
  const text =
    `${name} disagreed with its cluster at entry ${index}, and the new cluster takes over its state. Keep the ` +
    'directories of the other replicas until you have checked that state';
  return diagnose(codeOf(majority), { text });
}

function codeOf(majority: Quarantine['majority']): GraftError['code'] {
  return majority === undefined ? 'ENTRIES_LOST' : 'REPLICA_DIVERGED';
}

export function entriesLost(
  id: NodeId,
  { kind, index }: Extract<RaftEffect, { kind: 'forgotten' | 'diverged' }>,
): GraftError {
  const text =
    kind === 'forgotten'
      ? `replica ${id} has acknowledged entry ${index}, and no longer has it: its directory is an older copy, or its disk ` +
        'has lost a write'
      : `the leader has another entry ${index} than replica ${id}, where it was committed: the logs of a majority were ` +
        'lost, or replaced by older copies';
  return diagnose('ENTRIES_LOST', { text, remedy: kind === 'forgotten' ? 'replaceData' : undefined });
}
