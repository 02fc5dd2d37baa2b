import { clusterIdOf, MAX_MEMBERS } from '../membership/roster.js';
import type { StorageId } from '../membership/seats.js';
import type { SeatNotice } from '../replication/messages.js';

/** A follower forgets a dead leader after one election timeout. The second one allows for delays. */
const TIMEOUTS_TO_FORGET = 2;
/** A later denial proves nothing: the other cluster may have worked, and have had an outage since. */
const TIMEOUTS_TO_DECIDE = 4;

/** A member of the other cluster that has reported a leader. */
interface Witness {
  readonly storageId: StorageId;
  /** A directory that has been forced since keeps its storage id, but no longer speaks for this cluster. */
  readonly clusterId: number;
  /** When it began to report no leader; undefined while it reports one. */
  deniesSinceMs: number | undefined;
  hasRetracted: boolean;
}

/**
 * Checks a hold whose only evidence is that a minority of another cluster has reported a leader
 * (docs/internals/replication.md, rule 43, recovery).
 *
 * A follower that resumes after a freeze reads the heartbeats of a dead leader from its socket, and believes in that leader
 * for an election timeout. So the hold is refuted if every witness soon retracts its report. Silence confirms the hold.
 */
export class ProvisionalHold {
  readonly #timeoutMs: number;
  readonly #sinceMs: number;
  /** At most `MAX_MEMBERS`. One more confirms the hold. */
  readonly #witnesses: Witness[] = [];
  #isConfirmed = false;

  /** @param timeoutMs the longest election timeout. */
  constructor({ timeoutMs, nowMs }: { readonly timeoutMs: number; readonly nowMs: number }) {
    this.#timeoutMs = timeoutMs;
    this.#sinceMs = nowMs;
  }

  isConfirmed(nowMs: number): boolean {
    return this.#isConfirmed || nowMs >= this.#sinceMs + TIMEOUTS_TO_DECIDE * this.#timeoutMs;
  }

  isRefuted(): boolean {
    return this.#witnesses.every(({ hasRetracted }) => hasRetracted);
  }

  onNotice({ storageId, voters, hasLeader, hello, answer }: SeatNotice, nowMs: number): void {
    // Hellos, and answers within one cluster, never say whether there is a leader.
    if (hello !== undefined || answer !== undefined) return;
    const clusterId = clusterIdOf(voters);
    const witness = this.#witnesses.find((each) => each.storageId === storageId && each.clusterId === clusterId);
    if (hasLeader === true) {
      this.#isConfirmed ||= nowMs >= this.#sinceMs + TIMEOUTS_TO_FORGET * this.#timeoutMs;
      const report = { storageId, clusterId, deniesSinceMs: undefined, hasRetracted: false };
      if (witness !== undefined) Object.assign(witness, report);
      else if (this.#witnesses.length < MAX_MEMBERS) this.#witnesses.push(report);
      else this.#isConfirmed = true;
    } else if (witness !== undefined) {
      // A working cluster also has no leader during an election, so one denial is not enough.
      witness.deniesSinceMs ??= nowMs;
      witness.hasRetracted = nowMs >= witness.deniesSinceMs + this.#timeoutMs;
    }
  }
}
