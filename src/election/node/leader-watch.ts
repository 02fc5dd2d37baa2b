import type { GraftError } from '../../base/errors.ts';
import type { Instant } from '../../base/instants.ts';
import { type Message, senderOf } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { diagnose, type Remedy } from '../../base/remedies.ts';
import type { Clock, Timers } from '../../runtime/clock.ts';
import type { Elector } from '../core/elector.ts';
import type { Settings } from '../core/options.ts';
import type { Eligibility } from './eligibility.ts';
import { SLOW_WRITE_ADVICE } from './log-writer.ts';

/** What a node knows about the lack of a leader. */
export interface LeaderNotice {
  /** The voters from which no message has arrived. */
  readonly voters: readonly NodeId[];
  /** The possible causes on this node, each as a clause. */
  readonly causes: readonly string[];
}

/** What can prevent an election: a write of term and vote, a replica's stalled disk, or a rejection by `grantVote`. */
type Obstacle = 'write' | 'stall' | 'veto';

export interface LeaderWatchOptions {
  readonly settings: Settings;
  /** The voters of a replica change. */
  readonly elector: Pick<Elector, 'electorate' | 'refusalOf' | 'slowWriteMs'>;
  readonly eligibility: Eligibility;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly report: (error: GraftError) => void;
  /** Called soon after the leader was lost. Undefined if nothing would be logged. */
  readonly waitingFor: ((notice: LeaderNotice) => void) | undefined;
  readonly remedy: (() => Remedy | undefined) | undefined;
}

/** A missing leader is reported after this time, or after three election timeouts if that is longer. */
const NO_LEADER_TIMEOUT_MS = 30_000;
const ELECTIONS_PER_TIMEOUT = 3;
/** The notice is logged after this time, or after two election timeouts, which a failover may take. */
const NOTICE_MS = 3_000;
const ELECTIONS_PER_NOTICE = 2;
const NEVER = Number.NEGATIVE_INFINITY;

const STALL = 'this replica did not campaign while a write was pending for over a second';
const VETO =
  "this node's grantVote hook has rejected a candidate: check that it accepts an equal position, and that positions " +
  'stop advancing without a leader';

/**
 * Reports a long period without a leader, once per period. Otherwise a cluster in which every instance is configured as
 * an observer would fail silently. Well before that error, it logs which voters the node is waiting for. Both
 * name the causes that this node has seen itself.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #timeoutMs: number;
  readonly #noticeMs: number;
  #isNoticePending = false;
  /** The voters from which a message has arrived since the leader was lost. */
  readonly #reachable = new Set<NodeId>();
  /** When each obstacle was last seen. */
  readonly #seenAtMs: Record<Obstacle, number> = { write: NEVER, stall: NEVER, veto: NEVER };
  /** Undefined while a leader is known, and after the report. */
  #missingSinceMs: number | undefined;
  /**
   * There is at most one alarm. It is not cancelled when a leader appears, since gaps may be frequent and most are
   * short.
   */
  #isAlarmSet = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    this.#timeoutMs = Math.max(
      NO_LEADER_TIMEOUT_MS,
      ELECTIONS_PER_TIMEOUT * options.settings.timings.electionTimeoutMaxMs,
    );
    this.#noticeMs =
      options.waitingFor === undefined
        ? this.#timeoutMs
        : Math.max(NOTICE_MS, ELECTIONS_PER_NOTICE * options.settings.timings.electionTimeoutMaxMs);
  }

  /** Must also be called at the start. */
  noteLeader(leader: NodeId | undefined): void {
    this.#missingSinceMs = leader === undefined ? this.#options.clock.nowMs() : undefined;
    this.#reachable.clear();
    // A write may still be pending. The elector knows when to forget it.
    this.#seenAtMs.stall = NEVER;
    this.#seenAtMs.veto = NEVER;
    this.#isNoticePending = true;
    if (leader === undefined) this.#setAlarm(this.#noticeMs);
  }

  #setAlarm(delayMs: number): void {
    if (this.#isAlarmSet) return;
    this.#isAlarmSet = true;
    this.#options.timers.setTimer(delayMs, () => this.#check());
  }

  #check(): void {
    this.#isAlarmSet = false;
    if (this.#missingSinceMs === undefined) return;
    const nowMs = this.#options.clock.nowMs();
    if (this.#isNoticePending && nowMs >= this.#missingSinceMs + this.#noticeMs) {
      this.#isNoticePending = false;
      const notice = { voters: this.#silent, causes: this.#causes() };
      if (notice.voters.length + notice.causes.length > 0) this.#options.waitingFor?.(notice);
    }
    const leftMs = this.#missingSinceMs + (this.#isNoticePending ? this.#noticeMs : this.#timeoutMs) - nowMs;
    if (leftMs > 0) {
      // A longer alarm would delay the notice of the next period.
      this.#setAlarm(Math.min(leftMs, this.#noticeMs));
      return;
    }
    this.#missingSinceMs = undefined;
    this.#report();
  }

  /** Called for every message, so it returns at once while a leader is known. */
  noteMessage(message: Message): void {
    if (this.#missingSinceMs !== undefined) this.noteSender(senderOf(message));
  }

  noteSender(sender: NodeId | undefined): void {
    // Only configured voters are recorded, since unknown senders could grow the set without bound.
    if (sender !== undefined && this.#otherVoters.includes(sender)) this.#reachable.add(sender);
  }

  /** @param untilMs `Infinity` if it lasts until the next call. */
  noteObstacle(obstacle: Obstacle, untilMs: number = this.#options.clock.nowMs()): void {
    this.#seenAtMs[obstacle] = untilMs;
  }

  /** Notes a request that `grantVote` has rejected, unless it would have got no vote anyway. */
  noteVeto(request: Message, at: Instant): void {
    const { elector, settings } = this.#options;
    if (request.kind !== 'voteRequest' && request.kind !== 'preVoteRequest') return;
    if (request.candidate === settings.id || !elector.electorate.includes(request.candidate)) return;
    if (elector.refusalOf(request, false, at) === 'position') this.noteObstacle('veto');
  }

  #report(): void {
    const text =
      `no leader was known for ${Math.round(this.#timeoutMs / 1000)} s${this.#silentVoters()}: a majority of the voters ` +
      `must run, reach each other, and have one among them that may lead`;
    const remedy = this.#options.remedy?.();
    this.#options.report(diagnose('NO_LEADER', { text: [text, ...this.#causes()].join('; '), remedy }));
  }

  /** Empty if the cluster has a size and no list of voters. */
  get #otherVoters(): readonly NodeId[] {
    const { elector, settings } = this.#options;
    return elector.electorate.voters?.filter((voter) => voter !== settings.id) ?? [];
  }

  get #silent(): readonly NodeId[] {
    return this.#otherVoters.filter((voter) => !this.#reachable.has(voter));
  }

  #silentVoters(): string {
    const silent = this.#silent;
    return silent.length === 0 ? '' : `, and no message arrived from ${silent.join(', ')}`;
  }

  /** An obstacle that has not recurred in the second half of the timeout no longer explains anything. */
  #isRecent(obstacle: Obstacle): boolean {
    return this.#seenAtMs[obstacle] > this.#options.clock.nowMs() - this.#timeoutMs / 2;
  }

  #causes(): readonly string[] {
    if (this.#options.settings.observer) return ['this node is an observer, and observers never vote or lead'];
    // A correct hook rejects candidates too, so it explains nothing unless there is a quorum to elect one.
    const isVetoed = this.#isRecent('veto') && this.#options.elector.electorate.isQuorumWithout(this.#silent);
    return [this.#slowWrites(), isVetoed ? VETO : '', this.#ownReason()].filter((cause) => cause !== '');
  }

  #slowWrites(): string {
    const { elector, clock } = this.#options;
    const writeMs = this.#isRecent('write') ? Math.round(elector.slowWriteMs(clock.nowMs())) : 0;
    const seen = writeMs > 0 ? [`this node's last write of term and vote has taken ${writeMs} ms`] : [];
    if (this.#isRecent('stall')) seen.push(STALL);
    return seen.length === 0 ? '' : `${seen.join('; ')}: ${SLOW_WRITE_ADVICE}`;
  }

  #ownReason(): string {
    if (this.#options.settings.priority === 0) return 'this node has priority 0, and so never leads';
    const { canLead, work } = this.#options.eligibility;
    if (canLead || (work !== 'failed' && work !== 'stopping')) return '';
    return `this node does not campaign, since its work under lead() ${
      work === 'failed' ? 'has failed' : 'was aborted and has not returned'
    }`;
  }
}
