import type { Instant } from '../../../base/instants.js';
import { type LeaseEnd, leaseDurationMs, SentRounds } from '../../../base/lease.js';
import type { NodeId } from '../../../base/names.js';
import { quorumSize } from '../../../base/quorum.js';
import type { Epoch, FrameNumber, JournalId } from '../ids.js';
import type { Answer, VoterEpoch, VoterList } from '../messages.js';
import { DEFAULT_VOTER_OPTIONS, intervalsOf, type PoolIntervals } from '../options.js';
import { journalOf } from '../reconfiguration/voter-sets.js';

/** The number of frames whose sending times are remembered: more than a member sends during a lease. */
const FRAMES_KEPT = 64;

/** The state of one voter, as a member knows it. */
export interface VoterLink {
  readonly voter: NodeId;
  /** The journal that has the seat of this voter. What another journal says for it is void (rule P9, list of voters). */
  readonly journal: JournalId;
  /**
   * The epoch in its newest answer; `0` before the first answer, and if the voter remembers nothing about this session.
   */
  epoch: Epoch;
  /** The newest frame that it has answered; `0` before the first. */
  answered: FrameNumber;
  /**
   * The time until which the voter certainly keeps its promise, by the monotonic clock and by wall time (rule P5,
   * lease).
   */
  endMs: number;
  endWallMs: number;
  /** The intervals that follow from its newest answer; `undefined` before the first. */
  pace: Pace | undefined;
}

const INITIAL_TIMINGS = Object.freeze({
  promiseMs: DEFAULT_VOTER_OPTIONS.promiseMs,
  idleMs: intervalsOf(DEFAULT_VOTER_OPTIONS.promiseMs).idleMs,
});

/**
 * The effect of an answer. `none`: it is void. `late`: a newer answer has overtaken it, as happens to votes that wait for
 * a disk. What it says still holds, since the voter is in the same epoch. `renewed`: it prolongs the promises. `newEpoch`:
 * everything that this voter said before is void.
 */
export type AnswerOutcome = 'none' | 'late' | 'renewed' | 'newEpoch';

/** The intervals of a member, in milliseconds. They follow from the answers of the voters. */
export interface Pace extends PoolIntervals {
  /** The length of a voter's promise (rule P4, promise). */
  readonly promiseMs: number;
  /** The length of a lease, and the longest candidacy (rule P5, lease; rule P6, both sides know the same). */
  readonly leaseMs: number;
}

function paceOf({ promiseMs, idleMs }: Pick<Answer, 'promiseMs' | 'idleMs'>, maxClockDrift: number): Pace {
  const leaseMs = leaseDurationMs(promiseMs, maxClockDrift);
  return Object.freeze({ ...intervalsOf(promiseMs), promiseMs, leaseMs, idleMs });
}

/** Everything that a member knows about the voters. It learns all of it from their answers. */
export class VoterLinks {
  readonly #maxClockDrift: number;
  readonly #sent = new SentRounds(FRAMES_KEPT);
  #links: readonly VoterLink[] = [];
  /**
   * The greatest number of a voter list that any voter has named (rule P9, first start); `0` before the first answer.
   */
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
   * The intervals that follow from the shortest promise of any voter. While voters restart with another one, frames come
   * often enough for all of them.
   */
  get pace(): Pace {
    return this.#pace;
  }

  /** The epochs to name in the next frame. */
  epochs(): readonly VoterEpoch[] {
    return this.#links.filter(({ epoch }) => epoch !== 0).map(({ voter, epoch }) => ({ voter, epoch }));
  }

  /** The number of the next frame. */
  get nextFrame(): FrameNumber {
    return this.#sent.newest + 1;
  }

  /** Notes that the next frame is sent now, and returns its number. */
  send(at: Instant): FrameNumber {
    return this.#sent.add(at);
  }

  /** Returns the time at which a frame was sent; `-Infinity` if it is too long ago. */
  sentAtMs(frame: FrameNumber): number {
    return this.#sent.sentAtMs(frame);
  }

  link(voter: NodeId): VoterLink | undefined {
    return this.#links.find((link) => link.voter === voter);
  }

  /** Forgets all voters, so that the next answer's list is adopted whatever its number (rule P13, voter sets). */
  clear(): void {
    this.#links = [];
    this.#list = 0;
  }

  /** Tells whether an answer may void what its voter has said before: it names another epoch, or a newer list. */
  mayVoid({ voter, epoch, list }: Answer): boolean {
    return list.number > this.#list || epoch !== this.link(voter)?.epoch;
  }

  receive(answer: Answer, at: Instant): AnswerOutcome {
    // Refuses an answer to a frame that was not sent yet. All real answers would count as older than that one.
    if (answer.frame > this.#sent.newest) return 'none';
    if (this.isNewerList(answer.list)) this.#adopt(answer.list);
    const link = this.link(answer.voter);
    if (link === undefined || !this.isListedJournal(answer, link)) return 'none';
    if (!this.isNewer(answer, link)) return answer.epoch === link.epoch ? 'late' : 'none';
    // The first answer of another directory may have the epoch with which a link begins.
    const isNewEpoch = answer.epoch !== link.epoch || link.answered === 0;
    link.epoch = answer.epoch;
    link.answered = answer.frame;
    const { nowMs, wallMs } = this.countsFrom(answer, at);
    const pace = this.#learnPace(link, answer);
    // Of many frames that were sent at once, the first sending times are forgotten. Their answers end no promise.
    const isKept = !isNewEpoch && nowMs === Number.NEGATIVE_INFINITY;
    if (!isKept) {
      link.endMs = nowMs + pace.leaseMs;
      link.endWallMs = wallMs + pace.leaseMs;
    }
    return isNewEpoch ? 'newEpoch' : 'renewed';
  }

  /** Returns the intervals that follow from this answer. */
  #learnPace(link: VoterLink, answer: Answer): Pace {
    const { pace } = link;
    if (pace?.promiseMs === answer.promiseMs && pace.idleMs === answer.idleMs) return pace;
    const learned = paceOf(answer, this.#maxClockDrift);
    link.pace = learned;
    this.#pace = this.shortestPace(learned);
    return learned;
  }

  /** @param newest follows from the newest answer. */
  protected shortestPace(newest: Pace): Pace {
    const paces = this.#links.flatMap(({ pace }) => pace ?? []);
    return paces.reduce((shortest, pace) => (pace.promiseMs < shortest.promiseMs ? pace : shortest), newest);
  }

  /**
   * Tells whether an answer is newer than the last one. An older one may name an epoch that is over (rule P6). A second
   * answer to the same frame counts, as long as it names the same epoch.
   */
  protected isNewer({ frame, epoch }: Answer, { answered, epoch: known }: VoterLink): boolean {
    return frame > answered || (frame === answered && epoch === known);
  }

  /**
   * Returns the time from which an answer counts: the sending of its frame. The voter made its promise later than that
   * (rule P5).
   */
  protected countsFrom({ frame }: Answer, _at: Instant): Instant {
    return { nowMs: this.#sent.sentAtMs(frame), wallMs: this.#sent.sentAtWallMs(frame) };
  }

  /** Tells whether to go by this list from now on. All members have to go by the newest one (rule P10). */
  protected isNewerList({ number }: VoterList): boolean {
    return number > this.#list;
  }

  /**
   * Tells whether an answer comes from the journal that has the seat. The voter itself may know an older list, as long as
   * its own seat is the same there.
   */
  protected isListedJournal({ list, voter }: Answer, { journal }: VoterLink): boolean {
    return journalOf(list, voter) === journal;
  }

  /** Takes over a newer list. Journals that are on both lists stay as they are, since they keep their promises. */
  #adopt({ number, seats }: VoterList): void {
    this.#list = number;
    const never = Number.NEGATIVE_INFINITY;
    this.#links = seats.map(({ voter, journal }) => {
      const known = this.link(voter);
      if (known !== undefined && this.isSameJournal(known, journal)) return known;
      return { voter, journal, epoch: 0, answered: 0, endMs: never, endWallMs: never, pace: undefined };
    });
  }

  /** Tells whether the promises of this voter go on under a newer list. */
  protected isSameJournal(known: VoterLink, journal: JournalId): boolean {
    return known.journal === journal;
  }
}

/**
 * Returns the time at which the promises of a quorum of these voters end; `undefined` if there is no quorum. If there
 * are more voters than a quorum needs, the longest promises count.
 */
export function quorumEnd(quorum: number, links: readonly VoterLink[]): LeaseEnd | undefined {
  let best: LeaseEnd | undefined;
  for (const link of links) {
    if (best !== undefined && link.endMs <= best.endMs) continue;
    let atLeastAsLong = 0;
    for (const { endMs } of links) if (endMs >= link.endMs) atLeastAsLong += 1;
    if (atLeastAsLong >= quorum) best = link;
  }
  return best;
}
