import type { GraftErrorCode } from '../../base/errors.ts';
import type { Instant } from '../../base/instants.ts';
import type { Term } from '../../base/messages.ts';
import type { Rng } from '../../base/random.ts';
import type { ElectionName, Session } from './ids.ts';
import type { Answer, Frame, Invitation } from './messages.ts';
import type { MemberSettings } from './options.ts';
import type { ShardGroup } from './shards.ts';

/** A call of the application. It means the same with voters and on JetStream. */
export type MemberCall =
  /** The first input, given once. */
  | { readonly kind: 'start' }
  | { readonly kind: 'join'; readonly election: ElectionName }
  /**
   * Leaves the election, and ends this member's leadership of it immediately. The runtime drains the work first, while
   * the lease still holds (rule P8, handover).
   */
  | { readonly kind: 'leave'; readonly election: ElectionName }
  /**
   * Joins every election of the group, to lead a fair share of them (rule P12, fair share). Given again, it replaces
   * the group's list and settings. Shards that this member leads are unaffected until it leaves them.
   */
  | { readonly kind: 'joinGroup'; readonly group: ShardGroup }
  /** Accepts no further shards of the group. Those that this member leads are unaffected. */
  | { readonly kind: 'leaveGroup'; readonly group: ElectionName }
  /** Balancing hands a pinned shard over only after a long wait. A pin ends with its leadership (rule P12, fair share). */
  | { readonly kind: 'pin'; readonly election: ElectionName; readonly isPinned: boolean }
  /** Like `leave`, but rejoins once the other members have had their turn (rule P8). */
  | { readonly kind: 'stepDown'; readonly election: ElectionName }
  /** Leaves every election. `closed` follows once others can take over, or after a timeout. */
  | { readonly kind: 'close' };

/** Why a leadership ended. */
export type LossReason =
  /** The lease was not renewed in time. */
  | 'leaseExpired'
  /** This member left the election, stepped down or closed. */
  | 'gaveUp';

/** The effects that members on voters and on JetStream have in common. `won` and `lost` are never dropped. */
export type LeadershipEffect =
  | { readonly kind: 'lost'; readonly election: ElectionName; readonly term: Term; readonly reason: LossReason }
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string }
  /** `term` is the fencing token. */
  | { readonly kind: 'won'; readonly election: ElectionName; readonly term: Term }
  /** This member leads more than its share: drain the shard's work, then give `stepDown` (rule P12, fair share). */
  | { readonly kind: 'handOver'; readonly election: ElectionName }
  /** The member sends nothing more, so its transport may be closed. */
  | { readonly kind: 'closed' };

/** A heartbeat to all voters. It may be lost. The runtime must not retry it: the member resends what is needed. */
export interface Broadcast {
  readonly kind: 'broadcast';
  readonly frame: Frame;
}

/** A message from a voter to this member. */
export type FromVoter =
  | { readonly kind: 'answer'; readonly answer: Answer }
  | { readonly kind: 'invitation'; readonly invitation: Invitation };

/** An input of `MemberRules`. An early `deadline` is harmless. */
export type MemberInput = Instant & (MemberCall | FromVoter | { readonly kind: 'deadline' });

export type MemberEffect = LeadershipEffect | Broadcast;

export interface MemberOutcome<Effect = MemberEffect> {
  readonly effects: readonly Effect[];
  /** When to give `deadline` if no other input comes first; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

export interface MemberRulesOptions {
  readonly settings: MemberSettings;
  readonly session: Session;
  readonly rng: Rng;
}

/**
 * Collects the effects of one input and orders them: **lost leadership first**, before any message can let another
 * member take over; then reports and messages; then gains. No effect waits for a write (rule P3, members have no disk).
 */
export class MemberOutbox<Message = Broadcast> {
  #losses: LeadershipEffect[] = [];
  #messages: (LeadershipEffect | Message)[] = [];
  #gains: LeadershipEffect[] = [];
  readonly #reported = new Set<GraftErrorCode>();

  lose(election: ElectionName, term: Term, reason: LossReason): void {
    this.#losses.push({ kind: 'lost', election, term, reason });
  }

  /** For errors that would otherwise recur with every message. */
  reportOnce(code: GraftErrorCode, text: string): void {
    if (this.#reported.has(code)) return;
    this.#reported.add(code);
    this.report(code, text);
  }

  report(code: GraftErrorCode, text: string): void {
    this.#messages.push({ kind: 'report', code, text });
  }

  send(message: Message): void {
    this.#messages.push(message);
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

  drain(): readonly (LeadershipEffect | Message)[] {
    const effects = [...this.#losses, ...this.#messages, ...this.#gains];
    this.#losses = [];
    this.#messages = [];
    this.#gains = [];
    return effects;
  }
}
