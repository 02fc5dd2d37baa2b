import type { Clock, Timer, Timers } from './clock.ts';
import { EventQueue } from './event-queue.ts';

/** None of these functions may throw. */
export interface DeadlineTimerOwner {
  /** The owner's next deadline, by the monotonic clock; `Infinity` if there is none. */
  readonly nextDeadlineMs: () => number;
  /** Called when that deadline is reached. */
  readonly due: () => void;
  /** The deadline that unread input may postpone; `Infinity`, the default, if there is none. */
  readonly timeoutAtMs?: () => number;
  /** An earlier time at which to check whether that timeout was postponed, because the process is awake then anyway. */
  readonly earlyCheckMs?: ((timeoutAtMs: number) => number) | undefined;
  /**
   * The timer fired `delayMs` late, and everything that was due has been handled. After {@link DeadlineTimer.wake},
   * this is the delay that was given there, if it is longer.
   */
  readonly delayed: (delayMs: number) => void;
}

/** The single timer of its owner. It serves the owner's next deadline and any number of alarms. */
export class DeadlineTimer implements Timers {
  readonly #clock: Clock;
  readonly #owner: DeadlineTimerOwner;
  /** A heap, since a pool member that loses thousands of shards sets an alarm for each. */
  readonly #alarms = new EventQueue();
  #stopped = false;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #delayMs = 0;
  /** Input that arrived before this time is handled before the pending check. */
  #checkRequestedAtMs = 0;

  constructor(clock: Clock, owner: DeadlineTimerOwner) {
    this.#clock = clock;
    this.#owner = owner;
  }

  /** Sets an alarm: calls `callback` once, in `delayMs` milliseconds. */
  setTimer(delayMs: number, callback: () => void): Timer {
    const alarm = this.#alarms.push(this.#clock.nowMs() + delayMs, callback);
    this.arm();
    return { cancel: () => this.#alarms.remove(alarm) };
  }

  /** Must be called whenever the next deadline may have moved earlier. */
  arm(): void {
    if (this.#stopped) return;
    const atMs = Math.min(this.#owner.nextDeadlineMs(), this.#alarms.peek()?.atMs ?? Number.POSITIVE_INFINITY);
    // A timer that will fire too early is left alone, since an early wake-up is harmless. A follower's deadline moves
    // with every heartbeat, and resetting the timer each time would be most of an idle node's work.
    if (this.#timer !== undefined && this.#timerAtMs <= atMs) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (atMs === Number.POSITIVE_INFINITY) return;
    const nowMs = this.#clock.nowMs();
    const { earlyCheckMs, timeoutAtMs } = this.#owner;
    const checkMs = earlyCheckMs !== undefined && atMs === timeoutAtMs?.() ? earlyCheckMs(atMs) : atMs;
    this.#timerAtMs = checkMs > nowMs ? checkMs : atMs;
    this.#timer = this.#clock.setTimer(Math.max(0, this.#timerAtMs - nowMs), this.#onTimer);
  }

  /**
   * Checks all deadlines at once, because the event loop was found to be `lateMs` late. The delay is reported
   * afterwards.
   */
  wake(lateMs: number): void {
    if (this.#stopped) return;
    if (this.#timerAtMs === Number.NEGATIVE_INFINITY) {
      // The timer has already fired late, because of the same block. One report is enough.
      this.#delayMs = Math.max(this.#delayMs, lateMs);
      return;
    }
    this.#timer?.cancel();
    this.#checkAfterPendingInput(lateMs);
  }

  /** Permanently cancels the timer and all alarms. */
  stop(): void {
    this.#stopped = true;
    this.#alarms.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  readonly #onTimer = (): void => this.#checkAfterPendingInput(0);

  /**
   * Handles pending input before the deadlines.
   *
   * While the event loop was blocked, heartbeats may have arrived that would postpone the deadline. Without this order,
   * a follower that was busy for longer than its election timeout would campaign against a healthy leader
   * (docs/internals/election.md, section 2).
   */
  #checkAfterPendingInput(lateMs: number): void {
    this.#checkRequestedAtMs = this.#clock.nowMs();
    this.#delayMs = Math.max(lateMs, this.#checkRequestedAtMs - this.#timerAtMs);
    this.#timer = this.#clock.afterPendingInput(this.#onDue);
    this.#timerAtMs = Number.NEGATIVE_INFINITY;
  }

  readonly #onDue = (): void => {
    this.#timer = undefined;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#clock.nowMs();
    this.#alarms.runUntil(nowMs);
    // The event loop may have been blocked since it last polled for input. A timeout that expired in that time waits
    // for the next check. Earlier deadlines wait with it, since the owner handles all that are due at once.
    const timeoutAtMs = this.#owner.timeoutAtMs?.() ?? Number.POSITIVE_INFINITY;
    const needsInput = this.#checkRequestedAtMs < timeoutAtMs && timeoutAtMs <= nowMs;
    if (!needsInput && this.#owner.nextDeadlineMs() <= nowMs) this.#owner.due();
    // Alarms must fire even if the deadline has just started a write to a stalled disk.
    this.arm();
    // The delay is reported last, so that a loss of leadership which it has caused is reported before it.
    this.#owner.delayed(this.#delayMs);
  };
}
