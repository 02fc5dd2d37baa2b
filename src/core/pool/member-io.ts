import type { GraftErrorCode } from '../../base/errors.js';
import type { Instant } from '../../base/instants.js';
import type { Term } from '../../base/messages.js';
import type { Rng } from '../../base/random.js';
import type { ElectionName, Session } from './ids.js';
import type { Answer, Frame, Invitation } from './messages.js';
import type { MemberSettings } from './options.js';
import type { ShardGroup } from './shards.js';

/** The arguments of {@link MemberRules}. */
export interface MemberStart {
  readonly settings: MemberSettings;
  /** A number from 1 to 2^48 - 1, drawn at random at every start. */
  readonly session: Session;
  readonly rng: Rng;
}

/**
 * The inputs of a member. Each has the instant at which it is taken, by both clocks. `start` comes first, and only
 * once.
 */
export type MemberInput = Instant &
  (
    | { readonly kind: 'start' }
    /** Take part in this election, and lead it when it is this member's turn. */
    | { readonly kind: 'join'; readonly election: ElectionName }
    /**
     * Leave this election. If this member leads it, that ends now. The runtime lets the work end before it gives this
     * input, while the lease still holds (rule P8, handover).
     */
    | { readonly kind: 'leave'; readonly election: ElectionName }
    /** Take part in the elections of this group, and lead a fair share of them (rule P12, fair share). */
    | { readonly kind: 'joinGroup'; readonly group: ShardGroup }
    /** Take no further elections of this group. Those that this member leads go on. */
    | { readonly kind: 'leaveGroup'; readonly group: ElectionName }
    /** Give this election up as `leave` does, and take part again after the others have had their turn (rule P8). */
    | { readonly kind: 'stepDown'; readonly election: ElectionName }
    | { readonly kind: 'answer'; readonly answer: Answer }
    | { readonly kind: 'invitation'; readonly invitation: Invitation }
    /** The time that the last outcome has named is here. Coming too early does no harm. */
    | { readonly kind: 'deadline' }
    /** Leave every election. `closed` follows when the voters know it, or when they no longer have to be told. */
    | { readonly kind: 'close' }
  );

/** The reason for the end of a leadership. */
export type LossReason =
  /** No quorum of voters has renewed the lease in time. */
  | 'leaseExpired'
  /** This member was asked to `leave`, `stepDown` or `close`. */
  | 'gaveUp';

/**
 * The effects that the runtime performs for a member, in this order: **loss of leadership first**, before anything is
 * sent; then reports, the frame, and all other changes. No effect waits for a disk, since a member has none (rule P3,
 * members have no disk).
 */
export type MemberEffect =
  /** This member does not lead the election any more. Never dropped. */
  | { readonly kind: 'lost'; readonly election: ElectionName; readonly term: Term; readonly reason: LossReason }
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string }
  /**
   * Send a frame to all voters. It may get lost. The runtime must not repeat it, since the member repeats what is
   * necessary.
   */
  | { readonly kind: 'broadcast'; readonly frame: Frame }
  /** This member leads the election, with `term` as its fencing token. Never dropped. */
  | { readonly kind: 'won'; readonly election: ElectionName; readonly term: Term }
  /**
   * This member leads more than its share. Let the work of this election end, and then give `stepDown` (rule P12, fair
   * share).
   */
  | { readonly kind: 'handOver'; readonly election: ElectionName }
  /** The member has closed and sends nothing more, so the transport may be closed. */
  | { readonly kind: 'closed' };

/** The result of one input. */
export interface MemberOutcome {
  readonly effects: readonly MemberEffect[];
  /** The time at which to give the input `deadline`, if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** Collects the effects of one input of a member, and puts them into the right order (see {@link MemberEffect}). */
export class MemberOutbox {
  #losses: MemberEffect[] = [];
  #reportsAndFrames: MemberEffect[] = [];
  #gains: MemberEffect[] = [];
  readonly #reported = new Set<GraftErrorCode>();

  lose(election: ElectionName, term: Term, reason: LossReason): void {
    this.#losses.push({ kind: 'lost', election, term, reason });
  }

  /** Reports an error once. The same error would otherwise come with every answer or invitation. */
  reportOnce(code: GraftErrorCode, text: string): void {
    if (this.#reported.has(code)) return;
    this.#reported.add(code);
    this.report(code, text);
  }

  report(code: GraftErrorCode, text: string): void {
    this.#reportsAndFrames.push({ kind: 'report', code, text });
  }

  broadcast(frame: Frame): void {
    this.#reportsAndFrames.push({ kind: 'broadcast', frame });
  }

  win(election: ElectionName, term: Term): void {
    this.#gains.push({ kind: 'won', election, term });
  }

  handOver(election: ElectionName): void {
    this.#gains.push({ kind: 'handOver', election });
  }

  close(): void {
    this.#gains.push({ kind: 'closed' });
  }

  /** Returns the effects since the last call, in order. */
  drain(): readonly MemberEffect[] {
    const effects = [...this.#losses, ...this.#reportsAndFrames, ...this.#gains];
    this.#losses = [];
    this.#reportsAndFrames = [];
    this.#gains = [];
    return effects;
  }
}
