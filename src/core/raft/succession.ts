import type { Message } from '../../base/messages.js';
import type { Diagnosis } from '../../base/remedies.js';
import { listOf, rosterOf } from '../membership/roster.js';
import type { Roster, SeatList } from '../membership/seats.js';
import type { LogRecord } from '../replication/log.js';
import type { ReplicaMessage } from '../replication/messages.js';
import type { OwnLog } from './candidate.js';

/** What follows from a message of another cluster with the same name. */
export type ForeignVerdict =
  /** That cluster has replaced this one. `record` stores that. */
  | { readonly kind: 'replaced'; readonly record: LogRecord }
  /** This cluster has replaced that one. The sender needs a notice. */
  | { readonly kind: 'notify' }
  /** This cluster was recovered, and does not begin beside that one. */
  | { readonly kind: 'yields' }
  | { readonly kind: 'none' };

const HELLO_MS = 100;

export const YIELDING_TEXT =
  'this recovered cluster does not begin, since another one of its name has a leader or was recovered later. To replace ' +
  'that one, stop its members. For a drill, restore under another name';

export const REPLACED: Diagnosis = Object.freeze({
  text: 'a recovery has replaced the cluster of this replica. Nothing was deleted',
  remedy: 'replaceData',
});

/**
 * Decides which of two clusters with one name goes on, after a recovery (docs/internals/replication.md, rule 43, recovery).
 *
 * - **The new cluster yields until it has begun.** It says hello for a while, and does not campaign while it learns of a
 *   leader or of a later recovery. So a drill does not end production, and a restore on every node makes only one cluster.
 * - **Afterwards the old one yields.** Members of the new cluster answer its messages with a notice, and its replicas stop.
 */
export class Succession {
  readonly #waitMs: number;
  #yieldsUntilMs: number | undefined;
  #helloAtMs = Number.NEGATIVE_INFINITY;
  /** Whether this replica must not campaign, as of the last {@link tick}. */
  isYielding = false;

  /** @param waitMs how long a recovered cluster waits after the last message of a competing one. */
  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  get nextDeadlineMs(): number {
    return this.isYielding ? Math.min(this.#helloAtMs, this.#yieldsUntilMs ?? 0) : Number.POSITIVE_INFINITY;
  }

  /** @returns whether a hello is due. */
  tick(log: OwnLog, nowMs: number): boolean {
    this.#yieldsUntilMs ??= nowMs + this.#waitMs;
    this.isYielding = nowMs < this.#yieldsUntilMs && this.isAboutToBegin(log);
    if (!this.isYielding || nowMs < this.#helloAtMs) return false;
    this.#helloAtMs = nowMs + HELLO_MS;
    return true;
  }

  /** @param hasLeader whether this replica leads, or follows a leader. */
  onForeign(message: Message | ReplicaMessage, log: OwnLog, hasLeader: boolean, nowMs: number): ForeignVerdict {
    const own = log.configuration.saved;
    if (!own?.isInForce) return { kind: 'none' };
    const isNotice = message.kind === 'seatNotice';
    const isLater =
      isNotice && message.voters !== undefined && isLaterRecovery(rosterOf(message.voters), rosterOf(own));
    const isLed = isNotice ? message.hasLeader === true : message.kind === 'heartbeat';
    // Only a cluster with a leader replaces another. A stray directory of an abandoned one must not end a working one.
    if (isLater && isLed) return { kind: 'replaced', record: replacedRecord(own) };
    const isSuccessor = hasLeader && !isLater && rosterOf(own).recoveredAtMs > 0;
    if (!this.isAboutToBegin(log)) return { kind: isSuccessor ? 'notify' : 'none' };
    if (!isLater && !isLed) return { kind: 'none' };
    this.#yieldsUntilMs = nowMs + this.#waitMs;
    return { kind: 'yields' };
  }

  /** Whether the log ends with the entry of a recovery. The first leader appends one of a later term. */
  protected isAboutToBegin({ position, configuration }: OwnLog): boolean {
    return position.term > 0 && position.term === configuration.saved?.roster?.recoveredAtMs;
  }
}

/** A total order of recoveries. Clusters that were founded normally come before all of them, and have no order. */
function isLaterRecovery(one: Roster, other: Roster): boolean {
  if (one.recoveredAtMs !== other.recoveredAtMs) return one.recoveredAtMs > other.recoveredAtMs;
  return one.recoveredAtMs > 0 && one.clusterId > other.clusterId;
}

/** It has format 2 whatever the cluster had, so an older release does not start on this log either. */
function replacedRecord(list: SeatList): LogRecord {
  return { kind: 'voters', ...listOf(list.version, { ...rosterOf(list), isReplaced: true }) };
}
