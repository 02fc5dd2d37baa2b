import type { NodeId } from '../../../base/names.ts';
import type { LeaderView } from './leader-view.ts';

/** A member that is busy, for example with a snapshot, answers late too. It is called too distant only after this long. */
const TOO_DISTANT_AFTER_MS = 3_000;

interface RoundTrip {
  /** `Infinity` if it was longer than a lease. */
  readonly tookMs: number;
  readonly endedAtMs: number;
  /** Since when all round trips have been too long; `Infinity` if this one was not. */
  readonly tooLongSinceMs: number;
}

export function tooDistantText(ids: readonly NodeId[]): string {
  return (
    `the round trip to ${ids.join(', ')} is too long for the leader's lease. On all members, raise electionTimeoutMinMs ` +
    '(--election-timeout-min) well above that round trip plus two heartbeat intervals, or use a learner there'
  );
}

/**
 * The round trips of a leader's heartbeats (docs/internals/replication.md, rule 35). A member whose round trip exceeds the
 * heartbeat interval never answers the heartbeat from which the lease counts: by then, nearer members have answered the next
 * one. A change that needs it pauses the renewal of the lease. That is always safe, whereas shortening a lease would break
 * what `leaseLeftMs()` has promised.
 */
export class RoundTrips {
  readonly #latest = new Map<NodeId, RoundTrip>();

  /** Call it for the first response of a listed member to a heartbeat. */
  record(id: NodeId, round: number, view: LeaderView): void {
    const { heartbeats, nowMs } = view;
    const tookMs = nowMs - heartbeats.rounds.sentAtMs(round);
    const sinceMs = Math.min(nowMs, this.#current(id, view)?.tooLongSinceMs ?? nowMs);
    const tooLongSinceMs = tookMs < longestRoundTripMs(view) ? Number.POSITIVE_INFINITY : sinceMs;
    this.#latest.set(id, { tookMs, endedAtMs: nowMs, tooLongSinceMs });
  }

  forget(id: NodeId): void {
    this.#latest.delete(id);
  }

  /** Whether a pause is needed for this member's response, and long enough. */
  needsPause(id: NodeId, view: LeaderView): boolean {
    const tookMs = this.#current(id, view)?.tookMs ?? 0;
    return tookMs >= view.heartbeats.intervalMs && tookMs < longestRoundTripMs(view);
  }

  /** When a pause that begins now has to end. */
  pauseEndMs(view: LeaderView): number {
    const { rounds, quorumRound } = view.heartbeats;
    return rounds.sentAtMs(quorumRound) + longestRoundTripMs(view);
  }

  /** Whether this member keeps answering, and always too late for a lease that depends on it. */
  isTooDistant(id: NodeId, view: LeaderView): boolean {
    return view.nowMs - (this.#current(id, view)?.tooLongSinceMs ?? view.nowMs) >= TOO_DISTANT_AFTER_MS;
  }

  /** The latest round trip, unless the member has stopped answering. */
  #current(id: NodeId, { elector, nowMs }: LeaderView): RoundTrip | undefined {
    const latest = this.#latest.get(id);
    return latest !== undefined && nowMs - latest.endedAtMs < elector.settings.leaseMs ? latest : undefined;
  }
}

/** The longest round trip with which a lease survives the loss of one heartbeat. A pause leaves the same margin. */
function longestRoundTripMs({ heartbeats }: LeaderView): number {
  return heartbeats.leaseMs - 2 * heartbeats.intervalMs;
}
