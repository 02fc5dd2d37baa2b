import type { Instant } from '../../../../src/base/instants.ts';
import type { Timeline } from './timeline.ts';

/** The number of messages that are kept while the process does not run. */
const MAX_INBOX = 1000;

export interface HostOptions<Message> {
  readonly timeline: Timeline;
  readonly random: () => number;
  /** The speed of both clocks. */
  readonly rate: number;
  readonly receive: (message: Message) => void;
  /** The time has come that {@link Host.setAlarm} was given, or the event loop resumes after a pause. */
  readonly wake: () => void;
  /** The event loop is about to resume after a pause. */
  readonly onResume?: () => void;
}

/** The environment of a process: two clocks, one alarm, and an event loop that can be paused or suspended. */
export class Host<Message> {
  readonly #options: HostOptions<Message>;
  /** Counts settings of the alarm: one that was set before the last of them is void. */
  #alarm = 0;
  #inbox: Message[] = [];
  #blockedUntilMs = 0;
  #asleepUntilMs = 0;
  /** The monotonic clock showed this at `#sinceMs`, and runs from there. Before that, it is stopped. */
  #monotonicMs: number;
  #sinceMs = 0;
  #wallAheadMs = 0;

  constructor(options: HostOptions<Message>) {
    this.#options = options;
    this.#monotonicMs = options.random() * 1e6;
  }

  get asleep(): boolean {
    return this.#options.timeline.nowMs < this.#asleepUntilMs;
  }

  get blocked(): boolean {
    return this.#options.timeline.nowMs < this.#blockedUntilMs;
  }

  instant(): Instant {
    const { timeline, rate } = this.#options;
    const { nowMs } = timeline;
    return {
      nowMs: this.#monotonicMs + Math.max(0, nowMs - this.#sinceMs) * rate,
      wallMs: 1.7e12 + nowMs * rate + this.#wallAheadMs,
    };
  }

  /** Runs `start` when the machine is awake. */
  boot(start: () => void): void {
    const { timeline } = this.#options;
    if (this.asleep) {
      timeline.in(this.#asleepUntilMs - timeline.nowMs, () => this.boot(start));
      return;
    }
    start();
  }

  /** Runs `act` as soon as the event loop is free. */
  whenFree(act: () => void): void {
    const { timeline } = this.#options;
    if (this.blocked) timeline.in(this.#blockedUntilMs - timeline.nowMs, () => this.whenFree(act));
    else act();
  }

  /** The event loop is blocked. */
  block(forMs: number): void {
    const { timeline } = this.#options;
    this.#blockedUntilMs = Math.max(this.#blockedUntilMs, timeline.nowMs + forMs);
    timeline.in(this.#blockedUntilMs - timeline.nowMs, () => this.#resume());
  }

  /** The machine sleeps: the monotonic clock stops. */
  suspend(forMs: number): void {
    if (this.asleep) return;
    const { timeline } = this.#options;
    this.#monotonicMs = this.instant().nowMs;
    this.#asleepUntilMs = timeline.nowMs + forMs;
    this.#sinceMs = this.#asleepUntilMs;
    this.block(forMs);
  }

  stepWallClock(byMs: number): void {
    this.#wallAheadMs += byMs;
  }

  arrive(message: Message): void {
    if (!this.blocked) this.#options.receive(message);
    else if (this.#inbox.length < MAX_INBOX) this.#inbox.push(message);
  }

  /** Wakes the process at `deadlineMs` by its own monotonic clock, and at no time that was set before. */
  setAlarm(deadlineMs: number): void {
    this.#alarm += 1;
    if (deadlineMs === Number.POSITIVE_INFINITY) return;
    const { timeline, rate } = this.#options;
    const alarm = this.#alarm;
    const asleepMs = Math.max(0, this.#sinceMs - timeline.nowMs);
    const inMs = Math.max(0, deadlineMs - this.instant().nowMs) / rate;
    // Slightly late, because the division may round down.
    timeline.in(asleepMs + inMs + 1e-6, () => {
      if (this.#alarm === alarm && !this.blocked) this.#options.wake();
    });
  }

  /** The process has died: nothing wakes it, and its inbox is discarded. */
  stop(): void {
    this.#alarm += 1;
    this.#inbox = [];
  }

  /** Messages that piled up come first, then the timers (docs/internals/election.md, section 2). */
  #resume(): void {
    if (this.blocked) return;
    this.#options.onResume?.();
    for (const message of this.#inbox.splice(0)) this.arrive(message);
    this.#options.wake();
  }
}
