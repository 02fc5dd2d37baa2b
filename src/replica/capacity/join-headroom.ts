import type { NodeId } from '../../base/names.js';
import type { ReplicaMember } from '../../base/states.js';
import type { RaftGroup } from '../../core/raft/raft-group.js';
import type { LogIndex } from '../../core/replication/log.js';
import type { Clock, Timer } from '../../runtime/clock.js';
import type { ReplicaLimits } from '../limits/limits.js';
import type { LinkSender } from '../limits/link-window.js';
import type { Flight } from './proposal-window.js';

export interface HeadroomDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly timeoutMs: number;
  readonly electionTimeoutMinMs: number;
  readonly group: Pick<RaftGroup, 'replicator'>;
  readonly limits: Pick<ReplicaLimits, 'load' | 'pending'>;
  readonly members: { list(): Promise<readonly ReplicaMember[]> };
}

interface Sample {
  readonly atMs: number;
  readonly commitIndex: LogIndex;
  readonly sentBytes: number;
  /** By how many entries each staging member is behind. */
  readonly lags: ReadonlyMap<NodeId, number>;
}

/** A period in which this proposer sends less, for the sake of one member. */
interface Slowdown {
  readonly id: NodeId;
  readonly bytesPerMs: number;
  readonly maxWaitMs: number;
  leastLag: number;
  /** Extended whenever the lag reaches a new minimum, which it cannot do forever. */
  untilMs: number;
  nextBatchAtMs: number;
}

/** The share of its previous rate that a proposer keeps. */
const KEPT_SHARE = 1 / 2;
/** The speeds of a member, relative to the commits, at which a slowdown is both enough and needed. */
const HELPED_SPEED = { min: 0.6, max: 1.1 } as const;
/** In election timeouts: the time between samples, how long a slowdown lasts without a gain, and the longest backoff. */
const OF_ELECTION_TIMEOUT = { interval: 2, timeout: 6, maxBackoff: 128 } as const;
/** Callers that await their results wait about twice as long at half the rate. Much more means that a backlog is growing. */
const MAX_WAIT = { growth: 3, slackOfTimeout: 1 / 20, ofTimeout: 1 / 2 } as const;
/** Half of the limit at which commands are refused. */
const MAX_PENDING_BYTES = 16 * 1_048_576;

/**
 * The part of the `ProposalWindow` that lets a staging member catch up when writes saturate its link or disk
 * (docs/internals/replication.md, rule 37, joining).
 *
 * Each proposer asks the leader for the member's lag, and spaces out its own batches. If the leader held them back instead,
 * the link windows would grow on the idle links, and the burst afterwards would delay heartbeats.
 */
export class JoinHeadroom {
  readonly #deps: HeadroomDeps;
  #sentBytes = 0;
  #sampleAtMs = Number.NEGATIVE_INFINITY;
  #previous: Sample | undefined;
  #slowdown: Slowdown | undefined;
  /** In election timeouts. */
  #backoff = 1;
  #timer: Timer | undefined;

  constructor(deps: HeadroomDeps) {
    this.#deps = deps;
  }

  /** Counts a batch that is being sent. Only this causes samples, so an idle replica needs no timer. */
  add({ bytes, sentAtMs }: Flight, queue: { readonly longestWaitMs: number }): void {
    const { electionTimeoutMinMs, group } = this.#deps;
    const intervalMs = OF_ELECTION_TIMEOUT.interval * electionTimeoutMinMs;
    const slowdown = this.#slowdown;
    this.#sentBytes += bytes;
    if (slowdown !== undefined) {
      // Timers are late, so a little of the unused time is made up for.
      const fromMs = Math.max(slowdown.nextBatchAtMs, sentAtMs - intervalMs / 20);
      slowdown.nextBatchAtMs = Math.min(fromMs + bytes / slowdown.bytesPerMs, sentAtMs + intervalMs);
    }
    if (sentAtMs < this.#sampleAtMs) return;
    this.#sampleAtMs = sentAtMs + intervalMs;
    if (group.replicator?.joining.length) void this.#sample(queue.longestWaitMs);
    else [this.#slowdown, this.#previous, this.#backoff] = [undefined, undefined, 1];
  }

  /** Returns whether a batch may be sent now. If not, tells `sender` when it may. */
  requestRoom(sender: Pick<LinkSender, 'onRoom'>, queue: { readonly longestWaitMs: number }): boolean {
    const slowdown = this.#slowdown;
    if (slowdown === undefined) return true;
    const { clock, electionTimeoutMinMs, limits } = this.#deps;
    const nowMs = clock.nowMs();
    const isBackedUp = queue.longestWaitMs > slowdown.maxWaitMs || limits.pending.bytes > MAX_PENDING_BYTES;
    // A program whose writes all succeed must not get refusals because of a join.
    if (nowMs >= slowdown.untilMs || (isBackedUp && !limits.load.isOverloaded)) {
      this.#backoff = Math.min(2 * this.#backoff, OF_ELECTION_TIMEOUT.maxBackoff);
      this.#sampleAtMs = nowMs + this.#backoff * electionTimeoutMinMs;
      [this.#slowdown, this.#previous] = [undefined, undefined];
      return true;
    }
    if (nowMs >= slowdown.nextBatchAtMs) return true;
    this.#timer ??= clock.setTimer(Math.ceil(slowdown.nextBatchAtMs - nowMs), () => {
      this.#timer = undefined;
      sender.onRoom();
    });
    return false;
  }

  close(): void {
    this.#timer?.cancel();
  }

  async #sample(waitMs: number): Promise<void> {
    const { clock, electionTimeoutMinMs, group, members } = this.#deps;
    const lags = new Map<NodeId, number>();
    // Without an answer, no slowdown begins or is extended.
    for (const { id, role, entriesBehind } of await members.list().catch(() => [])) {
      if (role === 'staging' && entriesBehind !== undefined) lags.set(id, entriesBehind);
    }
    const [atMs, previous] = [clock.nowMs(), this.#previous];
    const sample = { atMs, commitIndex: group.replicator?.commitIndex ?? 0, sentBytes: this.#sentBytes, lags };
    this.#previous = sample;
    const slowdown = this.#slowdown ?? (previous && this.#planSlowdown(previous, sample, waitMs));
    this.#slowdown = slowdown;
    if (slowdown === undefined) return;
    const lag = lags.get(slowdown.id) ?? Number.POSITIVE_INFINITY;
    if (lag >= slowdown.leastLag) return;
    slowdown.leastLag = lag;
    slowdown.untilMs = atMs + OF_ELECTION_TIMEOUT.timeout * electionTimeoutMinMs;
  }

  #planSlowdown(
    previous: Sample,
    { atMs, commitIndex, sentBytes, lags }: Sample,
    waitMs: number,
  ): Slowdown | undefined {
    const { electionTimeoutMinMs, timeoutMs } = this.#deps;
    const elapsedMs = atMs - previous.atMs;
    const committed = commitIndex - previous.commitIndex;
    const bytesPerMs = (KEPT_SHARE * (sentBytes - previous.sentBytes)) / elapsedMs;
    // After delayed answers, or a pause of the writes, the samples do not show the current rates.
    const isSteady =
      elapsedMs >= electionTimeoutMinMs && elapsedMs <= OF_ELECTION_TIMEOUT.timeout * electionTimeoutMinMs;
    if (!isSteady || committed <= 0 || bytesPerMs === 0) return undefined;
    for (const [id, lag] of lags) {
      const speed = 1 + ((previous.lags.get(id) ?? Number.POSITIVE_INFINITY) - lag) / committed;
      const isTooFarForPromotion = (lag / committed) * elapsedMs > electionTimeoutMinMs;
      if (!isTooFarForPromotion || speed < HELPED_SPEED.min || speed > HELPED_SPEED.max) continue;
      const maxWaitMs = Math.min(
        MAX_WAIT.growth * waitMs + MAX_WAIT.slackOfTimeout * timeoutMs,
        MAX_WAIT.ofTimeout * timeoutMs,
      );
      return { id, bytesPerMs, maxWaitMs, leastLag: Number.POSITIVE_INFINITY, untilMs: atMs, nextBatchAtMs: atMs };
    }
    return undefined;
  }
}
