import type { NodeId } from '../../base/names.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { Acknowledgement, AppendRequest } from '../core/replication/messages.ts';

/** How long a message that no caller waits for is held. It is far below the time after which a request is resent. */
export const NOTICE_DELAY_MS = 5;

/** A request without entries, or the response to one. */
export type CommitNotice = AppendRequest | Acknowledgement;
export type AddressedNotice = readonly [to: NodeId, notice: CommitNotice];

/**
 * Holds back the messages that only pass on the commit index, since the next entry and its acknowledgement carry that too
 * (docs/internals/replication.md, rule 32, batches). Sent at once, they would double the messages of a commit.
 *
 * A notice for a follower whose callers wait for it leaves at the end of this turn of the event loop. Any other leaves
 * after {@link NOTICE_DELAY_MS} at most. The protocol tolerates any delay, so none of this affects safety.
 */
export class CommitNotices {
  readonly #clock: Pick<Clock, 'afterPendingInput' | 'setTimer'>;
  readonly #send: (notices: readonly AddressedNotice[]) => void;
  readonly #held = new Map<NodeId, CommitNotice>();
  /** For each follower, the newest entry whose commit a proposal or a read there waits for. */
  readonly #awaited = new Map<NodeId, LogIndex>();
  #acknowledged: Acknowledgement | undefined;
  #turn: Timer | undefined;
  #timer: Timer | undefined;

  constructor(
    clock: Pick<Clock, 'afterPendingInput' | 'setTimer'>,
    send: (notices: readonly AddressedNotice[]) => void,
  ) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Tells `follower` without delay when entries up to `index` are committed. */
  expedite(follower: NodeId, index: LogIndex): void {
    this.#awaited.set(follower, Math.max(index, this.#awaited.get(follower) ?? 0));
    if (this.#held.has(follower)) this.#sendAfterTurn();
  }

  /** Holds the message if it is a notice, and returns whether it is. Any other replaces the notice that is held for `to`. */
  hold(to: NodeId, message: CommitNotice): boolean {
    if (message.kind === 'appendRequest' ? message.entries.length > 0 : this.#isNews(message)) {
      this.#release(to, message);
      return false;
    }
    this.#held.set(to, message);
    if (message.kind === 'appendRequest' && this.#awaited.has(to)) this.#sendAfterTurn();
    else this.#timer ??= this.#clock.setTimer(NOTICE_DELAY_MS, () => this.flush());
    return true;
  }

  /** Sends all that are held. */
  flush(): void {
    this.#turn?.cancel();
    this.#turn = undefined;
    this.#sendAndRelease([...this.#held]);
  }

  /** Forgets who waits, so that removed members leave nothing behind. */
  reset(): void {
    this.#awaited.clear();
  }

  #isNews({ term, matchIndex, isSeated }: Acknowledgement): boolean {
    const last = this.#acknowledged;
    return last?.term !== term || last.matchIndex !== matchIndex || last.isSeated !== isSeated;
  }

  #sendAfterTurn(): void {
    this.#turn ??= this.#clock.afterPendingInput(() => {
      this.#turn = undefined;
      this.#sendAndRelease([...this.#held].filter(([to]) => this.#awaited.has(to)));
      if (this.#held.size > 0) this.#timer ??= this.#clock.setTimer(NOTICE_DELAY_MS, () => this.flush());
    });
  }

  #sendAndRelease(notices: readonly AddressedNotice[]): void {
    for (const [to, notice] of notices) this.#release(to, notice);
    this.#send(notices);
  }

  /** Records that `message` is sent. */
  #release(to: NodeId, message: CommitNotice): void {
    if (message.kind === 'acknowledgement') this.#acknowledged = message;
    else if (message.commitIndex >= (this.#awaited.get(to) ?? Infinity)) this.#awaited.delete(to);
    if (!this.#held.delete(to) || this.#held.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
