import type { Instant } from '../../../base/instants.ts';
import { leaseDurationMs, SentRounds } from '../../../base/lease.ts';
import type { Incarnation } from '../../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../../base/names.ts';
import type { Timings } from '../../../base/timings.ts';
import type { BeatSupport, ReceivedCover } from '../../../election/core/cover-port.ts';
import { grantDurationMs, heartbeatIntervalFor, leaseFromGrantMs } from '../../../election/core/grants.ts';
import type { StorageId } from '../../../election/core/seats.ts';
import { MAX_MEMBERS } from '../../../replica/core/membership/roster.ts';
import { CoverEpoch, type EpochOptions } from './epoch.ts';
import { BeatRecord, type CoverHolders, EpochRecord } from './epoch-record.ts';
import { type BeatState, GroupCovers } from './group-covers.ts';
import { type Beat, type BeatAnswer, type EpochName, isSameEpoch, MAX_NOTICES } from './messages.ts';

export type BeatsInput =
  | { readonly kind: 'beat'; readonly from: NodeId; readonly beat: Beat }
  | { readonly kind: 'answer'; readonly from: NodeId; readonly answer: BeatAnswer }
  /** The other hosts. Beats begin with the first of these inputs. */
  | { readonly kind: 'peers'; readonly ids: readonly NodeId[] }
  | { readonly kind: 'deadline' };

export type BeatsEffect =
  | { readonly kind: 'sendBeat'; readonly to: NodeId; readonly beat: Beat }
  | { readonly kind: 'sendAnswer'; readonly to: NodeId; readonly answer: BeatAnswer }
  /** Give these groups a `covers` input. That is needed only for liveness, so it may be late. */
  | { readonly kind: 'changed'; readonly groups: readonly GroupNumber[] }
  /** Likewise, for groups that have relied on a record which has run out. Some of them may have lost their lease. */
  | { readonly kind: 'ranOut'; readonly groups: readonly GroupNumber[] }
  /** A host has begun or stopped to answer. */
  | { readonly kind: 'reachability' };

export interface BeatsOutcome {
  readonly effects: readonly BeatsEffect[];
  readonly nextDeadlineMs: number;
}

export interface BeatsOptions {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly timings: Timings;
  /** Default {@link MAX_NOTICES}. */
  readonly maxNotices?: number | undefined;
}

/** Another host, to which this one sends beats. */
interface BeatPeer {
  record: EpochRecord | undefined;
  /** The newest beat whose answer was considered. */
  answered: number;
  /** See {@link Beats.answeredBeatSentAtMs}. It outlasts the record. */
  answeredSentAtMs: number;
  /** When its last answer arrived; undefined while it is unreachable. */
  heardAtMs: number | undefined;
  /** The lease that its last answer supports. */
  leaseMs: number;
  /** The directory that its last answer named. */
  storageId?: StorageId | undefined;
}

/** Beats of further senders are ignored. */
const MAX_EPOCHS = 2 * MAX_MEMBERS;

/**
 * The beats of one host, in both directions (docs/internals/groups.md, rules G5 to G7): a state machine without a clock, a
 * timer or I/O of its own. The electors of the host's groups use it through a {@link GroupCovers} each.
 *
 * ```text
 *   leader's host                                        follower's host
 *   Elector ── GroupCovers ── EpochRecord  ── beat ──>  CoverEpoch ── GroupCovers ── Elector
 *                              (per peer)  <─ answer ─  (per peer)
 * ```
 *
 * Tests override the protected methods to remove a rule.
 */
export class Beats implements BeatState, CoverHolders {
  readonly id: NodeId;
  protected readonly incarnation: Incarnation;
  protected readonly leaseMs: number;
  readonly #timings: Timings;
  readonly #maxNotices: number;
  readonly #sent: SentRounds;
  readonly #groups = new Map<GroupNumber, GroupCovers>();
  readonly #peers = new Map<NodeId, BeatPeer>();
  readonly #epochs = new Map<NodeId, CoverEpoch>();
  #epochCount = 0;
  #own: BeatRecord;
  #beatAtMs = Number.POSITIVE_INFINITY;
  #effects: BeatsEffect[] = [];
  readonly #changed = new Set<GroupNumber>();
  readonly #ranOut = new Set<GroupNumber>();

  constructor({ id, incarnation, timings, maxNotices = MAX_NOTICES }: BeatsOptions) {
    this.id = id;
    this.incarnation = incarnation;
    this.leaseMs = leaseDurationMs(timings.electionTimeoutMinMs, timings.maxClockDrift);
    this.#own = new BeatRecord({ nowMs: Number.NEGATIVE_INFINITY, wallMs: Number.NEGATIVE_INFINITY }, this.leaseMs);
    this.#timings = timings;
    this.#maxNotices = maxNotices;
    this.#sent = new SentRounds(Math.ceil(this.leaseMs / timings.heartbeatIntervalMs) + 2);
  }

  // ---------------------------------------------------------------- the groups

  get ownSupport(): BeatSupport {
    return this.#own;
  }

  /** When the first promise of this host expires. Beats that have arrived unread must be handled before that. */
  get promisesEndAtMs(): number {
    let atMs = Number.POSITIVE_INFINITY;
    for (const { untilMs } of this.#epochs.values()) atMs = Math.min(atMs, untilMs);
    return atMs;
  }

  /** The configured lease, or less while a reachable host has shorter timings. It sets the interval between beats. */
  get shortestLeaseMs(): number {
    let shortestMs = this.leaseMs;
    for (const { heardAtMs, leaseMs } of this.#peers.values()) {
      if (heardAtMs !== undefined) shortestMs = Math.min(shortestMs, leaseMs);
    }
    return shortestMs;
  }

  epochFor(leader: NodeId): CoverEpoch | undefined {
    return this.#epochs.get(leader);
  }

  isReachable(id: NodeId): boolean {
    return this.#peers.get(id)?.heardAtMs !== undefined;
  }

  storageIdOf(id: NodeId): StorageId | undefined {
    return this.isReachable(id) ? this.#peers.get(id)?.storageId : undefined;
  }

  /**
   * When the newest beat that this peer has answered was sent; `-Infinity` if there is none. The peer was alive at some later
   * instant, which the arrival of an answer does not prove. An answer that takes much longer than a lease does not count.
   */
  answeredBeatSentAtMs(id: NodeId): number {
    return this.#peers.get(id)?.answeredSentAtMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Call {@link detach} before the group is attached again. */
  attach(group: GroupNumber, turn: number): GroupCovers {
    const covers = new GroupCovers(this, group, turn);
    this.#groups.set(group, covers);
    return covers;
  }

  detach(group: GroupNumber): void {
    this.#groups.get(group)?.close();
    this.#groups.delete(group);
  }

  add(group: GroupNumber, cover: ReceivedCover): boolean {
    const covers = this.#groups.get(group);
    if (covers !== undefined) covers.received = covers.received.concat(cover);
    return covers !== undefined;
  }

  remove(group: GroupNumber, cover: ReceivedCover): void {
    const covers = this.#groups.get(group);
    if (covers !== undefined) covers.received = covers.received.filter((other) => other !== cover);
  }

  // ---------------------------------------------------------------- inputs

  handle(input: BeatsInput & Instant): BeatsOutcome {
    this.dropRecordsThatRanOut(input);
    if (input.kind === 'beat') this.#onBeat(input.from, input.beat, input.nowMs);
    else if (input.kind === 'answer') this.#onAnswer(input.from, input.answer, input);
    else if (input.kind === 'peers') this.#setPeers(input.ids, input.nowMs);
    else this.#onDeadline(input);
    const effects = this.#effects;
    this.#effects = [];
    if (this.#ranOut.size > 0) effects.push({ kind: 'ranOut', groups: takeAll(this.#ranOut) });
    if (this.#changed.size > 0) effects.push({ kind: 'changed', groups: takeAll(this.#changed) });
    let nextDeadlineMs = Math.min(this.#beatAtMs, this.promisesEndAtMs);
    for (const { record } of this.#peers.values()) {
      if (record !== undefined) nextDeadlineMs = Math.min(nextDeadlineMs, record.sent.nowMs + record.leaseMs);
    }
    return { effects, nextDeadlineMs };
  }

  #setPeers(ids: readonly NodeId[], nowMs: number): void {
    for (const [id, peer] of this.#peers) {
      if (ids.includes(id)) continue;
      peer.record?.drop(this.#changed);
      this.#peers.delete(id);
    }
    for (const id of ids) {
      if (this.#peers.has(id)) continue;
      const answeredSentAtMs = Number.NEGATIVE_INFINITY;
      this.#peers.set(id, {
        record: undefined,
        answered: 0,
        answeredSentAtMs,
        heardAtMs: undefined,
        leaseMs: this.leaseMs,
      });
    }
    if (this.#beatAtMs === Number.POSITIVE_INFINITY) this.#beatAtMs = nowMs;
  }

  #onDeadline(at: Instant): void {
    for (const [leader, epoch] of this.#epochs) if (at.nowMs >= epoch.untilMs) this.#endEpoch(leader);
    if (at.nowMs >= this.#beatAtMs) this.#sendBeats({ nowMs: at.nowMs, wallMs: at.wallMs });
  }

  // ---------------------------------------------------------------- as a follower

  #onBeat(from: NodeId, beat: Beat, nowMs: number): void {
    const known = this.#epochs.get(from);
    if (known !== undefined && nowMs < known.untilMs) {
      // A late beat of a former process must not end the epoch. A restarted leader has to wait for its promise anyway.
      if (beat.incarnation !== known.options.leader || beat.number <= known.beat) return;
      if (!known.survives(beat)) this.#endEpoch(from);
    } else this.#endEpoch(from);
    if (!this.#epochs.has(from) && this.#epochs.size < MAX_EPOCHS) {
      this.#epochCount += 1;
      const name = { incarnation: this.incarnation, number: this.#epochCount };
      const promiseMs = grantDurationMs(this.#timings);
      const options = { name, leader: beat.incarnation, promiseMs, maxNotices: this.#maxNotices };
      this.#epochs.set(from, this.createEpoch(options));
    }
    const answer = this.#epochs.get(from)?.answer(beat, nowMs, this.#changed);
    if (answer !== undefined) this.#effects.push({ kind: 'sendAnswer', to: from, answer });
  }

  protected createEpoch(options: EpochOptions): CoverEpoch {
    return new CoverEpoch(options);
  }

  #endEpoch(leader: NodeId): void {
    this.#epochs.get(leader)?.end(this.#changed);
    this.#epochs.delete(leader);
  }

  // ---------------------------------------------------------------- as a leader

  #sendBeats(sent: Instant): void {
    const { electionTimeoutMinMs } = this.#timings;
    const number = this.#sent.add(sent);
    this.#beatAtMs = sent.nowMs + heartbeatIntervalFor(this.#timings, this.shortestLeaseMs);
    if (this.#own.hasRunOut(sent)) {
      this.#own.isOver = true;
      this.#own = new BeatRecord(sent, this.leaseMs);
      for (const group of this.#groups.keys()) this.#ranOut.add(group);
    } else this.#own.sent = sent;
    for (const [to, peer] of this.#peers) {
      const { record, heardAtMs } = peer;
      if (heardAtMs !== undefined && sent.nowMs - heardAtMs >= electionTimeoutMinMs) {
        peer.heardAtMs = undefined;
        this.#effects.push({ kind: 'reachability' });
      }
      const refusals = record?.refusals(this.#maxNotices) ?? [];
      const beat = {
        incarnation: this.incarnation,
        number,
        epoch: record?.name,
        applied: record?.applied ?? 0,
        refusals,
      };
      this.#effects.push({ kind: 'sendBeat', to, beat });
    }
  }

  /** Rule G7: `isLeader()` may have returned false meanwhile, so such a record is never renewed. */
  protected dropRecordsThatRanOut(at: Instant): void {
    for (const peer of this.#peers.values()) {
      if (peer.record?.hasRunOut(at) !== true) continue;
      peer.record.drop(this.#ranOut);
      peer.record = undefined;
    }
  }

  #onAnswer(from: NodeId, answer: BeatAnswer, at: Instant): void {
    const peer = this.#peers.get(from);
    if (peer === undefined || !this.isForThisProcess(answer)) return;
    if (peer.heardAtMs === undefined) this.#effects.push({ kind: 'reachability' });
    peer.heardAtMs = at.nowMs;
    peer.storageId = answer.storageId;
    peer.leaseMs = this.leaseFrom(answer);
    // The next beat may have been scheduled for a longer lease.
    this.#beatAtMs = Math.min(this.#beatAtMs, at.nowMs + heartbeatIntervalFor(this.#timings, peer.leaseMs));
    const sent = this.countsFrom(answer, at);
    const support = new BeatRecord(sent, peer.leaseMs);
    peer.answeredSentAtMs = Math.max(peer.answeredSentAtMs, sent.nowMs);
    if (!this.isNewer(answer, peer.answered) || support.hasRunOut(at)) return;
    // Two processes with one id must not take turns. A restarted one is accepted when the record has run out.
    if (peer.record !== undefined && peer.record.name.incarnation !== answer.epoch.incarnation) return;
    peer.answered = answer.beatNumber;
    if (peer.record !== undefined && !this.continues(peer.record, answer)) {
      peer.record.drop(this.#changed);
      peer.record = undefined;
    }
    // Without the first notices, a follower could cover a group unknown to this host. The next beat ends such an epoch.
    if (answer.acknowledged === 0) peer.record ??= this.createRecord(from, answer.epoch, support);
    peer.record?.count(answer, sent, this.#changed);
  }

  /** Rule G6: a former process has numbered its beats from 1 too. */
  protected isForThisProcess({ beatIncarnation }: BeatAnswer): boolean {
    return beatIncarnation === this.incarnation;
  }

  /** Rule G6: an older answer may come from an epoch that has ended, and would shorten the lease. */
  protected isNewer({ beatNumber }: BeatAnswer, answered: number): boolean {
    return beatNumber > answered;
  }

  /** Rule G6: a new epoch starts with no covers. */
  protected continues(record: EpochRecord, { epoch, acknowledged }: BeatAnswer): boolean {
    return isSameEpoch(epoch, record.name) && acknowledged <= record.applied;
  }

  /** Rule G7: a lease counts from when the beat was sent. */
  protected countsFrom({ beatNumber }: BeatAnswer, _arrived: Instant): Instant {
    return { nowMs: this.#sent.sentAtMs(beatNumber), wallMs: this.#sent.sentAtWallMs(beatNumber) };
  }

  /** Rule G7: a lease is no longer than the follower has granted. */
  protected leaseFrom({ grantMs }: BeatAnswer): number {
    return leaseFromGrantMs(this.#timings, grantMs);
  }

  protected createRecord(voter: NodeId, name: EpochName, first: BeatSupport): EpochRecord {
    return new EpochRecord(voter, name, first, this);
  }
}

function takeAll(groups: Set<GroupNumber>): readonly GroupNumber[] {
  const all = [...groups];
  groups.clear();
  return all;
}
