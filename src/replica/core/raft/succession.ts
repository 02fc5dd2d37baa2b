import type { Message } from '../../../base/messages.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { Diagnosis, Remedy } from '../../../base/remedies.ts';
import type { StorageId } from '../../../election/core/seats.ts';
import { type Configuration, hasMember } from '../membership/configuration.ts';
import { listOf, MAX_MEMBERS, rosterOf } from '../membership/roster.ts';
import type { SeatList } from '../membership/seats.ts';
import type { LogRecord } from '../replication/log.ts';
import type { ReplicaMessage, SeatNotice } from '../replication/messages.ts';
import type { OwnLog } from './candidate.ts';
import { awaitedMembers, isEstablished, isLaterRecovery, overrules, succeeds } from './lineage.ts';

/** What follows from a message of another cluster with the same name. */
export type ForeignVerdict =
  /** That cluster has replaced this one. `record` stores that. */
  | { readonly kind: 'replaced'; readonly record: LogRecord }
  /** This cluster was recovered, and needs the sender's configuration to decide. The sender needs a hello. */
  | { readonly kind: 'ask' }
  /** This cluster succeeds that one. The sender needs a notice. */
  | { readonly kind: 'notify' }
  | { readonly kind: 'none' };

/** Who leads this replica's cluster, as far as it knows. */
export type LedBy = 'self' | 'other' | 'nobody';

const HELLO_MS = 100;
/** The interval between hellos to former members. Founders wait longer than this (rule 40, founding). */
const INVITE_MS = 200;
/** A program can stop a cluster, recover it and start it again while the last messages are still in flight. */
const IN_FLIGHT_MS = 50;
const SAVE_RETRY_MS = 1_000;
const REPORT_EVERY_MS = 60_000;
/** The limit for the voters of other clusters that are remembered. The oldest one is dropped. */
const MAX_SEEN = 2 * MAX_MEMBERS;

export const HELD: { readonly text: string; readonly remedy: Remedy } = Object.freeze({
  text:
    'this recovered replica is held: it has seen another cluster of its name that was working or was recovered later, so it ' +
    'does not lead, even after a restart',
  remedy: 'decideRecovery',
});

export const REPLACED: Diagnosis = Object.freeze({
  text: 'a recovery has replaced the cluster of this replica. Nothing was deleted',
  remedy: 'replaceData',
});

/**
 * Decides which of two clusters with one name goes on, after a recovery (docs/internals/replication.md, rule 43, recovery).
 *
 * - **A recovered replica asks before it begins.** If it finds a working cluster or a later recovery, it is *held*: it stores
 *   that, and never leads. Only a forced recovery ends a hold. A member that is unsure of its leader gets time to find
 *   out, and its report counts unless it withdraws it.
 * - **Silence proves nothing**, since the network may be down. So until the new cluster is established, it is also held if it
 *   finds the old one working later on, and old members that have not been stopped do not close for it.
 * - **Otherwise the old cluster yields.** Members of the new one send it a notice, and its replicas stop.
 */
export class Succession {
  readonly #waitMs: number;
  #asksUntilMs: number | undefined;
  #startedAtMs: number | undefined;
  #helloAtMs = Number.NEGATIVE_INFINITY;
  #saveAtMs = Number.NEGATIVE_INFINITY;
  #reportAtMs = Number.NEGATIVE_INFINITY;
  /** The voters of other clusters that have sent a notice before this one has begun. */
  #seen: readonly StorageId[] = [];
  /** The members of other clusters whose last answer, before this one has begun, reported a leader that may be dead. */
  #unsure: readonly StorageId[] = [];
  /** The id of the last other cluster that has sent anything but a notice. */
  #contactedBy: number | undefined;
  /** As of the last time that the log was open. */
  #hasBegun = true;
  #isAsking = false;
  #isInviting = false;
  #isHeld = false;
  #isHoldSaved = false;
  #isHoldRepeated = false;
  #hasHadLeader = false;

  /** @param waitMs how long a recovered replica asks for other clusters before it begins. */
  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  /** It is kept here as well as in the log, since a log that is reopened after a failed write may lack it. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Whether this replica must not lead. */
  get isYielding(): boolean {
    return this.#isHeld || this.#isAsking;
  }

  get nextDeadlineMs(): number {
    if (this.#isHeld) return this.#isHoldSaved ? this.#reportAtMs : Math.min(this.#saveAtMs, this.#reportAtMs);
    if (this.#isAsking) return Math.min(this.#helloAtMs, this.#asksUntilMs ?? 0);
    return this.#isInviting ? this.#helloAtMs : Number.POSITIVE_INFINITY;
  }

  /**
   * Runs after every input.
   * @param log undefined while it is closed after a failure.
   * @returns whether a hello is due.
   */
  tick(log: OwnLog | undefined, ledBy: LedBy, nowMs: number): boolean {
    this.#startedAtMs ??= nowMs;
    this.#hasHadLeader ||= ledBy !== 'nobody';
    if (log === undefined) {
      // No hello is sent meanwhile, so this time does not count.
      this.#asksUntilMs = undefined;
      return false;
    }
    const { saved, address } = log.configuration;
    this.#isHeld ||= saved?.roster?.isHeld === true;
    this.#hasBegun = !this.isAboutToBegin(log);
    this.#asksUntilMs ??= nowMs + this.#waitMs;
    this.#isAsking = !this.#hasBegun && nowMs < this.#asksUntilMs;
    this.#isHeld ||= !this.#hasBegun && !this.#isAsking && this.hasUnsureReport();
    // Over NATS, and among nodes with fixed peers, the former members reach this replica by themselves.
    this.#isInviting = ledBy === 'self' && address !== undefined && awaitedMembers(saved?.roster).length > 0;
    if (this.#isHeld || !(this.#isAsking || this.#isInviting) || nowMs < this.#helloAtMs) return false;
    this.#helloAtMs = nowMs + (this.#isAsking ? HELLO_MS : INVITE_MS);
    return true;
  }

  /** Returns the configuration to store, if this replica is held and its log does not say so twice. */
  takeUnsavedHold({ saved, written }: Configuration, nowMs: number): SeatList | undefined {
    this.#isHoldSaved = saved?.roster?.isHeld === true;
    if (this.#isHoldSaved && written === saved && !this.#isHoldRepeated) {
      // Corruption of the last write of a log passes for a crash (rule 30, damage), and would lift the hold.
      this.#isHoldRepeated = true;
      return saved;
    }
    if (!this.#isHeld || this.#isHoldSaved || saved === undefined || nowMs < this.#saveAtMs) return undefined;
    this.#saveAtMs = nowMs + SAVE_RETRY_MS;
    return this.markHeld(saved);
  }

  /** Whether to remind the operator of a hold now. */
  takeReport(nowMs: number): boolean {
    if (!this.#isHeld || nowMs < this.#reportAtMs) return false;
    this.#reportAtMs = nowMs + REPORT_EVERY_MS;
    return true;
  }

  /** @param own this replica's committed configuration. */
  onForeign(message: Message | ReplicaMessage, own: SeatList | undefined, ledBy: LedBy, nowMs: number): ForeignVerdict {
    if (!own?.isInForce) return { kind: 'none' };
    if (!this.#hasBegun && this.#defersJudgement(nowMs)) return { kind: 'none' };
    const ours = rosterOf(own);
    const isLedRecovery = ledBy !== 'nobody' && ours.recoveredAtMs > 0 && !this.#isHeld;
    if (message.kind !== 'seatNotice') {
      this.#isHeld ||= !this.#hasBegun && message.kind === 'heartbeat';
      this.#contactedBy = message.clusterId ?? 0;
      // The sender may belong to a working cluster, so it is asked for its configuration before it gets a notice.
      return { kind: isLedRecovery ? 'ask' : 'none' };
    }
    if (message.voters === undefined) return { kind: 'none' };
    const theirs = rosterOf(message.voters);
    const isLed = message.hasLeader === true && message.answer === undefined;
    // Only a cluster with a leader replaces another. A stray directory of an abandoned one must not end a working one.
    if (isLed && succeeds(theirs, ours) && (!this.mayBeWorking() || overrules(theirs, ours))) {
      return { kind: 'replaced', record: replacedRecord(own) };
    }
    if (!this.#hasBegun) {
      this.#noteReport(message, nowMs);
      const isSuperseded = isLaterRecovery(theirs, ours) && theirs.isHeld !== true;
      this.#isHeld ||= isLed || isSuperseded || this.completesQuorum(message, message.voters);
      return { kind: 'none' };
    }
    if (!isLedRecovery || !succeeds(ours, theirs)) return { kind: 'none' };
    if (!isLed || isEstablished(ours, theirs)) {
      // An answer to an invitation gets no notice, or a drill would seek out production at the addresses in its backup.
      return { kind: this.#contactedBy === theirs.clusterId ? 'notify' : 'none' };
    }
    // A follower's configuration may be out of date. Without a lineage, the other cluster may be any of this name.
    this.#isHeld = ledBy === 'self' && ours.lineage !== undefined;
    return { kind: 'none' };
  }

  #noteReport({ storageId, hello, hasLeader, answer }: SeatNotice, nowMs: number): void {
    // A hello never reports a leader, so it withdraws nothing.
    if (hello !== undefined) return;
    this.#unsure = this.#unsure.filter((id) => id !== storageId);
    if (!hasLeader || answer === undefined) return;
    this.#unsure = [...this.#unsure, storageId].slice(-MAX_SEEN);
    this.#keepAsking(nowMs);
  }

  /** At the end of the wait, such a member has fallen silent, and its leader may well be alive. */
  protected hasUnsureReport(): boolean {
    return this.#unsure.length > 0;
  }

  /** Restarts the wait of a replica that has not begun, because another cluster may or may not be working. */
  #keepAsking(nowMs: number): void {
    this.#asksUntilMs = nowMs + HELLO_MS + this.#waitMs;
  }

  /** Whether a message may be left over from a cluster that was stopped just now. If so, the next hello finds out. */
  #defersJudgement(nowMs: number): boolean {
    if (nowMs >= (this.#startedAtMs ?? nowMs) + IN_FLIGHT_MS) return false;
    this.#keepAsking(nowMs);
    return true;
  }

  /**
   * Every runbook stops the old members first, so a process that has known a leader was not meant to be replaced. Having no
   * leader right now means little: the outage in which a recovered replica begins also costs the old cluster its leader.
   */
  protected mayBeWorking(): boolean {
    return this.#hasHadLeader;
  }

  /** Counts the sender, and returns whether enough voters of its cluster are running to elect a leader. */
  protected completesQuorum(sender: SeatNotice, list: SeatList): boolean {
    const { seats } = list;
    // Two restores would otherwise hold each other. Their order decides.
    if (!hasMember(list, sender) || (seats.length === 1 && rosterOf(list).recoveredAtMs > 0)) return false;
    if (!this.#seen.includes(sender.storageId)) this.#seen = [...this.#seen, sender.storageId].slice(-MAX_SEEN);
    return seats.filter(({ storageId }) => this.#seen.includes(storageId)).length >= quorumSize(seats.length);
  }

  /**
   * Whether the log ends with the entry of this replica's own recovery. The first leader appends one of a later term. A
   * replica that joins passes that entry too, but is no voter then.
   */
  protected isAboutToBegin({ position, configuration }: OwnLog): boolean {
    return position.term > 0 && position.term === configuration.saved?.roster?.recoveredAtMs && configuration.isVoter;
  }

  protected markHeld(list: SeatList): SeatList {
    return listOf(list.version, { ...rosterOf(list), isHeld: true });
  }
}

/** It has format 2 whatever the cluster had, since only a roster can store the mark. */
function replacedRecord(list: SeatList): LogRecord {
  return { kind: 'voters', ...listOf(list.version, { ...rosterOf(list), isReplaced: true }) };
}
