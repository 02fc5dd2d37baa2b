import type { Clock, Timer, Timers } from './clock.js';
import { EventQueue } from './event-queue.js';

/** Connects a {@link DeadlineTimer} to its owner. None of these functions may throw. */
export interface DeadlineTimerPorts {
  /** The instant of the owner's next deadline, by the monotonic clock; `Infinity` if there is none. */
  readonly nextDeadlineMs: () => number;
  /** Called when that deadline has come. */
  readonly due: () => void;
  /** The instant of the one deadline that unread input may move; `Infinity` if there is none, which is the default. */
  readonly timeoutAtMs?: () => number;
  /**
   * The timer fired `delayMs` late, and everything that was due has been handled. After {@link DeadlineTimer.wake},
   * this is the delay that was given there, if it is longer.
   */
  readonly delayed: (delayMs: number) => void;
}

/** The single timer of its owner. It serves the owner's next deadline and any number of alarms. */
export class DeadlineTimer implements Timers {
  readonly #clock: Clock;
  readonly #ports: DeadlineTimerPorts;
  /** Kept in order, since a member of a pool that loses thousands of shards sets an alarm for each. */
  readonly #alarms = new EventQueue();
  #stopped = false;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #delayMs = 0;
  /** The time at which the pending check was asked for. Input from before it is handled before the check. */
  #askedAtMs = 0;

  constructor(clock: Clock, ports: DeadlineTimerPorts) {
    this.#clock = clock;
    this.#ports = ports;
  }

  /** Sets an alarm: calls `ring` once, in `delayMs` milliseconds. */
  setTimer(delayMs: number, ring: () => void): Timer {
    const alarm = this.#alarms.push(this.#clock.nowMs() + delayMs, ring);
    this.arm();
    return { cancel: () => this.#alarms.remove(alarm) };
  }

  /** Sets the timer anew. Must be called whenever the next deadline may have come nearer. */
  arm(): void {
    if (this.#stopped) return;
    const atMs = Math.min(this.#ports.nextDeadlineMs(), this.#alarms.peek()?.atMs ?? Number.POSITIVE_INFINITY);
    // A timer that fires too early is left as it is, since waking up early does no harm. A follower's deadline moves
    // with every heartbeat, and moving the timer each time would be most of an idle node's work.
    if (this.#timer !== undefined && this.#timerAtMs <= atMs) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (atMs === Number.POSITIVE_INFINITY) return;
    this.#timerAtMs = atMs;
    this.#timer = this.#clock.setTimer(Math.max(0, atMs - this.#clock.nowMs()), this.#onTimer);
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

  /** Cancels the timer, the deadline and all alarms for good. */
  stop(): void {
    this.#stopped = true;
    this.#alarms.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  readonly #onTimer = (): void => this.#checkAfterPendingInput(0);

  /**
   * Handles pending input first, and the deadlines after it.
   *
   * While the event loop was blocked, heartbeats may have arrived that nobody has read yet. They would have moved the
   * deadline. Without this order, a follower that was busy for longer than its election timeout would campaign against
   * a healthy leader (docs/internals/election.md, section 2).
   */
  #checkAfterPendingInput(lateMs: number): void {
    this.#askedAtMs = this.#clock.nowMs();
    this.#delayMs = Math.max(lateMs, this.#askedAtMs - this.#timerAtMs);
    this.#timer = this.#clock.afterPendingInput(this.#onDue);
    this.#timerAtMs = Number.NEGATIVE_INFINITY;
  }

  readonly #onDue = (): void => {
    this.#timer = undefined;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#clock.nowMs();
    this.#alarms.runUntil(nowMs);
    // The event loop may have been blocked since it last read its input. A timeout in that time waits for the next check.
    // Earlier deadlines wait with it, since the owner takes all that are due at once.
    const timeoutAtMs = this.#ports.timeoutAtMs?.() ?? Number.POSITIVE_INFINITY;
    const needsInput = this.#askedAtMs < timeoutAtMs && timeoutAtMs <= nowMs;
    if (!needsInput && this.#ports.nextDeadlineMs() <= nowMs) this.#ports.due();
    // The timer is needed even if a write to a hanging disk has begun just now: alarms must still ring.
    this.arm();
    // The delay is reported last, so that a loss of leadership which it has caused is reported before it.
    this.#ports.delayed(this.#delayMs);
  };
}
