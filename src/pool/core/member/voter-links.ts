import type { Instant } from '../../../base/instants.ts';
import { leaseDurationMs, SentRounds } from '../../../base/lease.ts';
import type { NodeId } from '../../../base/names.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { Epoch, FrameNumber, JournalId } from '../ids.ts';
import type { Answer, VoterEpoch, VoterList } from '../messages.ts';
import { DEFAULT_VOTER_OPTIONS, intervalsOf, type PoolIntervals } from '../options.ts';
import { journalOf } from '../reconfiguration/voter-sets.ts';

/** How many send times are remembered: more than a member sends during a lease. */
const FRAMES_KEPT = 64;

export interface VoterLink {
  readonly voter: NodeId;
  /** Responses from any other journal under this name are ignored (rule P9, list of voters). */
  readonly journal: JournalId;
  /** From its latest response; `0` before the first, and if the voter has no room for this session. */
  epoch: Epoch;
  /** The latest heartbeat that it has responded to; `0` before the first. */
  answered: FrameNumber;
  /** Until when the voter is certain to honour its grant, by both clocks (rule P5, lease). */
  endMs: number;
  endWallMs: number;
  /** Whether that time had passed when its latest response arrived. */
  isLate: boolean;
  /** From its latest response. */
  pace: Pace | undefined;
}

const INITIAL_TIMINGS = Object.freeze({
  promiseMs: DEFAULT_VOTER_OPTIONS.promiseMs,
  idleMs: intervalsOf(DEFAULT_VOTER_OPTIONS.promiseMs).idleMs,
});

/**
 * - `none`: the response is ignored.
 * - `late`: a newer response has overtaken it, as happens to votes that wait for a disk. It still holds, since the
 *   epoch is the same.
 * - `renewed`: it extends the voter's grants.
 * - `newEpoch`: all earlier responses of this voter are void.
 */
export type AnswerOutcome = 'none' | 'late' | 'renewed' | 'newEpoch';

/** A member's intervals, derived from the voters' responses. */
export interface Pace extends PoolIntervals {
  /** The duration of a lease, and of a candidacy unless votes are slow (rule P5, lease; rule P6, both sides know the same). */
  readonly leaseMs: number;
}

function paceOf({ promiseMs, idleMs }: Pick<Answer, 'promiseMs' | 'idleMs'>, maxClockDrift: number): Pace {
  const leaseMs = leaseDurationMs(promiseMs, maxClockDrift);
  return Object.freeze({ ...intervalsOf(promiseMs), leaseMs, idleMs });
}

/** What a member knows about the voters, all of it learned from their responses. */
export class VoterLinks {
  readonly #maxClockDrift: number;
  readonly #sent = new SentRounds(FRAMES_KEPT);
  #links: readonly VoterLink[] = [];
  /** The highest list number that any voter has reported; `0` before the first response. */
  #list = 0;
  #pace: Pace;

  constructor(maxClockDrift: number) {
    this.#maxClockDrift = maxClockDrift;
    this.#pace = paceOf(INITIAL_TIMINGS, maxClockDrift);
  }

  get all(): readonly VoterLink[] {
    return this.#links;
  }

  get quorum(): number {
    return quorumSize(this.#links.length);
  }

  /**
   * Derived from the shortest `promiseMs` of any voter, so that heartbeats are frequent enough for all of them while
   * the setting is being changed.
   */
  get pace(): Pace {
    return this.#pace;
  }

  epochs(): readonly VoterEpoch[] {
    return this.#links.filter(({ epoch }) => epoch !== 0).map(({ voter, epoch }) => ({ voter, epoch }));
  }

  get nextFrame(): FrameNumber {
    return this.#sent.newest + 1;
  }

  send(at: Instant): FrameNumber {
    return this.#sent.add(at);
  }

  /** `-Infinity` if the heartbeat is too old to be remembered. */
  sentAtMs(frame: FrameNumber): number {
    return this.#sent.sentAtMs(frame);
  }

  /** The time since this heartbeat was sent. If it is too old to be remembered, that is estimated from the later ones. */
  ageMs(frame: FrameNumber, nowMs: number): number {
    const { nextFrame } = this;
    const known = Math.max(frame, nextFrame - FRAMES_KEPT);
    return ((nowMs - this.sentAtMs(known)) * (nextFrame - frame)) / (nextFrame - known);
  }

  /** The time between this heartbeat and the next. It is `idleMs` at most, and while the next one has not been sent. */
  intervalAfter(frame: FrameNumber): number {
    const intervalMs = this.sentAtMs(frame + 1) - this.sentAtMs(frame);
    return Number.isFinite(intervalMs) ? Math.min(intervalMs, this.#pace.idleMs) : this.#pace.idleMs;
  }

  /** Whether a quorum has responded to this heartbeat or a later one. */
  isAcknowledged(frame: FrameNumber): boolean {
    return this.#links.filter(({ answered }) => answered >= frame).length >= this.quorum;
  }

  link(voter: NodeId): VoterLink | undefined {
    return this.#links.find((link) => link.voter === voter);
  }

  /** Forgets all voters, so that the next response's list is adopted whatever its number (rule P13, voter sets). */
  clear(): void {
    this.#links = [];
    this.#list = 0;
  }

  /** Whether a response may void its voter's earlier ones, by naming another epoch or a newer list. */
  mayVoid({ voter, epoch, list }: Answer): boolean {
    return list.number > this.#list || epoch !== this.link(voter)?.epoch;
  }

  receive(answer: Answer, at: Instant): AnswerOutcome {
    // Accepting a response to an unsent heartbeat would make all real responses look old.
    if (answer.frame > this.#sent.newest) return 'none';
    if (this.isNewerList(answer.list)) this.#adopt(answer.list);
    const link = this.link(answer.voter);
    if (link === undefined || !this.isListedJournal(answer, link)) return 'none';
    if (!this.isNewer(answer, link)) return answer.epoch === link.epoch ? 'late' : 'none';
    // The first response from another journal may have the epoch with which a link starts.
    const isNewEpoch = answer.epoch !== link.epoch || link.answered === 0;
    link.epoch = answer.epoch;
    link.answered = answer.frame;
    const { nowMs, wallMs } = this.countsFrom(answer, at);
    const pace = this.#learnPace(link, answer);
    // After a burst of heartbeats, the earliest send times are forgotten. Their responses must not end a grant.
    const isKept = !isNewEpoch && nowMs === Number.NEGATIVE_INFINITY;
    if (!isKept) {
      link.endMs = nowMs + pace.leaseMs;
      link.endWallMs = wallMs + pace.leaseMs;
    }
    link.isLate = link.endMs <= at.nowMs;
    return isNewEpoch ? 'newEpoch' : 'renewed';
  }

  #learnPace(link: VoterLink, answer: Answer): Pace {
    const { pace } = link;
    if (pace?.promiseMs === answer.promiseMs && pace.idleMs === answer.idleMs) return pace;
    const learned = paceOf(answer, this.#maxClockDrift);
    link.pace = learned;
    this.#pace = this.shortestPace(learned);
    return learned;
  }

  protected shortestPace(newest: Pace): Pace {
    const paces = this.#links.flatMap(({ pace }) => pace ?? []);
    return paces.reduce((shortest, pace) => (pace.promiseMs < shortest.promiseMs ? pace : shortest), newest);
  }

  /**
   * An older response may name an epoch that has ended (rule P6). A second response to the same heartbeat counts if it
   * names the same epoch.
   */
  protected isNewer({ frame, epoch }: Answer, { answered, epoch: known }: VoterLink): boolean {
    return frame > answered || (frame === answered && epoch === known);
  }

  /** A grant is counted from when the heartbeat was sent, since the voter made it later than that (rule P5). */
  protected countsFrom({ frame }: Answer, _at: Instant): Instant {
    return { nowMs: this.#sent.sentAtMs(frame), wallMs: this.#sent.sentAtWallMs(frame) };
  }

  /** All members must use the latest list (rule P10). */
  protected isNewerList({ number }: VoterList): boolean {
    return number > this.#list;
  }

  /**
   * Whether a response comes from the journal on the list. The voter itself may know an older list, as long as it has
   * the same journal there.
   */
  protected isListedJournal({ list, voter }: Answer, { journal }: VoterLink): boolean {
    return journalOf(list, voter) === journal;
  }

  /** Keeps the links of journals that are on both lists, since their grants remain valid. */
  #adopt({ number, seats }: VoterList): void {
    this.#list = number;
    const never = Number.NEGATIVE_INFINITY;
    this.#links = seats.map(({ voter, journal }) => {
      const known = this.link(voter);
      if (known !== undefined && this.isSameJournal(known, journal)) return known;
      return { voter, journal, epoch: 0, answered: 0, endMs: never, endWallMs: never, isLate: false, pace: undefined };
    });
  }

  /** Whether this voter's grants remain valid under a newer list. */
  protected isSameJournal(known: VoterLink, journal: JournalId): boolean {
    return known.journal === journal;
  }
}

/** Until when a quorum of these voters' grants lasts, counting the longest ones; `undefined` without a quorum. */
export function quorumEnd(quorum: number, links: readonly VoterLink[]): Readonly<VoterLink> | undefined {
  let best: VoterLink | undefined;
  for (const link of links) {
    if (best !== undefined && link.endMs <= best.endMs) continue;
    let atLeastAsLong = 0;
    for (const { endMs } of links) if (endMs >= link.endMs) atLeastAsLong += 1;
    if (atLeastAsLong >= quorum) best = link;
  }
  return best;
}
