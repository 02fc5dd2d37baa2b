import { GraftError } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { WorkState } from '../../base/states.js';
import type { Settings } from '../../core/election/options.js';
import type { Timers } from '../../runtime/clock.js';

/** Options of a {@link LeaderWatch}. */
export interface LeaderWatchOptions {
  readonly settings: Settings;
  /** The state of the work under `lead()`, if that keeps this node from campaigning. */
  readonly unfitWork: () => WorkState | undefined;
  readonly nowMs: () => number;
  readonly timers: Timers;
  readonly report: (error: GraftError) => void;
}

/** A missing leader is reported after this time, or after three election timeouts if that is longer. */
const LIMIT_MS = 30_000;
const ELECTIONS_PER_LIMIT = 3;

/**
 * Reports that no leader has been heard of for a long time, once for each such time. Without it, a cluster in which
 * every copy is set up as an observer would say nothing at all.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #limitMs: number;
  /** Empty if the cluster has a size and no list of voters. */
  readonly #otherVoters: readonly NodeId[];
  /** The voters that were heard since the leader is missing. */
  readonly #heard = new Set<NodeId>();
  /** The instant since which no leader is known. Undefined while one is known, and after the report. */
  #missingSinceMs: number | undefined;
  /**
   * True while an alarm is set. There is one alarm at most. It is not cancelled when somebody leads again: most gaps
   * are short, and there may be many.
   */
  #isAlarmSet = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    const { id, membership } = options.settings;
    this.#otherVoters = membership.voters?.filter((voter) => voter !== id) ?? [];
    this.#limitMs = Math.max(LIMIT_MS, ELECTIONS_PER_LIMIT * options.settings.timings.electionTimeoutMaxMs);
  }

  /** Notes the leader that is known from now on. Must also be called at the start. */
  note(leader: NodeId | undefined): void {
    this.#missingSinceMs = leader === undefined ? this.#options.nowMs() : undefined;
    this.#heard.clear();
    if (leader === undefined) this.#setAlarm(this.#limitMs);
  }

  #setAlarm(delayMs: number): void {
    if (this.#isAlarmSet) return;
    this.#isAlarmSet = true;
    this.#options.timers.setTimer(delayMs, () => this.#look());
  }

  #look(): void {
    this.#isAlarmSet = false;
    if (this.#missingSinceMs === undefined) return;
    const leftMs = this.#missingSinceMs + this.#limitMs - this.#options.nowMs();
    if (leftMs > 0) {
      this.#setAlarm(leftMs);
      return;
    }
    this.#missingSinceMs = undefined;
    this.#report();
  }

  /** Notes the sender of a message. Returns at once while somebody leads, since it is called for every message. */
  hear(message: Message): void {
    if (this.#missingSinceMs === undefined) return;
    const sender = senderOf(message);
    // Only listed voters are noted. Strangers could make the set grow without bound.
    if (sender !== undefined && this.#otherVoters.includes(sender)) this.#heard.add(sender);
  }

  #report(): void {
    this.#options.report(
      new GraftError(
        'NO_LEADER',
        `no leader was heard of for ${Math.round(this.#limitMs / 1000)} s${this.#whoIsSilent()}: a majority of the voters ` +
          `must run, reach each other, and have one among them that may lead${this.#ownPart()}`,
      ),
    );
  }

  #whoIsSilent(): string {
    const silent = this.#otherVoters.filter((voter) => !this.#heard.has(voter));
    return silent.length === 0 ? '' : `, and nothing of ${silent.join(', ')}`;
  }

  #ownPart(): string {
    const { observer, priority } = this.#options.settings;
    if (observer) return '; this node is an observer, and observers never vote or lead';
    if (priority === 0) return '; this node has priority 0, and so never leads';
    const work = this.#options.unfitWork();
    if (work !== 'failed' && work !== 'stopping') return '';
    return `; this node does not stand for election, since its work under lead() ${
      work === 'failed' ? 'has failed' : 'was told to end and has not returned'
    }`;
  }
}

function senderOf(message: Message): NodeId | undefined {
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest':
      return message.candidate;
    case 'voteResponse':
    case 'presence':
    case 'heartbeatResponse':
      return message.voter;
    case 'heartbeat':
    case 'timeoutNow':
      return message.leader;
    default:
      return message satisfies never;
  }
}
