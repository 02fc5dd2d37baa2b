import type { Instant } from '../../../base/instants.js';
import type { BucketMemberSettings } from './bucket-member-io.js';
import type { BucketRequests } from './bucket-requests.js';
import type { OtherSession } from './other-session.js';
import type { WakeTime } from './wake-time.js';

/** The objects that all parts of a member use. */
export interface MemberParts {
  readonly settings: BucketMemberSettings;
  readonly requests: BucketRequests;
  readonly wake: WakeTime;
}

/**
 * Watches the sessions that hold elections for which this member waits, and ends silent ones (rule J3, end of a
 * session).
 */
export class Holders {
  readonly #parts: MemberParts;

  constructor(parts: MemberParts) {
    this.#parts = parts;
  }

  /**
   * The time from which on others may take the place of the session; `Infinity` if it is not known yet. Reads the
   * session's key if that is necessary to find out.
   */
  vacantSinceMs(holder: OtherSession, at: Instant): number {
    if (holder.isOver) return holder.overSinceMs;
    const { settings, requests, wake } = this.#parts;
    if (holder.request?.isWaiting !== true && at.nowMs >= holder.checkMs && requests.hasRoom) {
      const { session } = holder;
      holder.request = requests.ask({ kind: 'readSession', session }, at, (answer, now) => {
        if (answer.kind === 'value') holder.read(answer, now.nowMs);
      });
    }
    // A reading that is due already is under way, or waits for room.
    if (holder.checkMs > at.nowMs) wake.note(holder.checkMs);
    // No session could be renewed while the bucket was silent. Living ones get the time to do so now.
    return Math.max(holder.endableMs, requests.resumedMs + settings.promiseMs / 6);
  }

  /** Ends a silent session. The write is refused if the session has been renewed after all. */
  end(holder: OtherSession, at: Instant): void {
    const { settings, requests } = this.#parts;
    if (holder.request?.isWaiting === true || !requests.hasRoom) return;
    const { session } = holder;
    const action = { kind: 'writeSession', session, ...holder.ending(settings.name) } as const;
    holder.request = requests.ask(action, at, (answer, now) => {
      if (answer.kind === 'written') holder.end(now.nowMs);
      else holder.forgetKey();
    });
  }
}
