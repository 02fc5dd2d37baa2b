import type { Clock, Timer } from '../../runtime/clock.ts';
import type { SessionOutbox } from './session-outbox.ts';

/**
 * In each period, `initial` requests may start, and `growth` more for each that finishes and for each of the busiest recent period.
 * That peak decays with `halfLifeMs`, so callers that work in batches do not ramp up again for each.
 */
const RAMP = { periodMs: 50, initial: 8, growth: 2, halfLifeMs: 500 } as const;
const MAX_WAITING_BYTES = 32 * 1_048_576;

interface WaitingRequest {
  readonly bytes: number;
  readonly untilMs: number;
  resolve(isAdmitted: boolean): void;
}

/**
 * Starts one peer's requests only as fast as their responses leave (docs/internals/groups.md, rule G28, calls).
 *
 * None starts while responses are backed up. But their size is unknown until they exist, so a burst is also ramped up, as in TCP
 * slow start. A limit on concurrency would not do: calls may take long, or wait for each other.
 */
export class RequestAdmission {
  readonly #clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly #outbox: Pick<SessionOutbox, 'hasResponseBacklog'>;
  readonly #waiting = new Set<WaitingRequest>();
  #waitingBytes = 0;
  #period = { endsAtMs: Number.NEGATIVE_INFINITY, peak: 0, started: 0, finished: 0 };
  /** Set while requests wait. */
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, 'nowMs' | 'setTimer'>, outbox: Pick<SessionOutbox, 'hasResponseBacklog'>) {
    this.#clock = clock;
    this.#outbox = outbox;
  }

  /** Whether a request may start. Requests start in their order of arrival. */
  admit({ length: bytes }: Uint8Array, maxWaitMs: number): boolean | Promise<boolean> {
    if (this.#waiting.size === 0 && this.#tryStart()) return true;
    if (this.#waitingBytes + bytes > MAX_WAITING_BYTES) return false;
    return new Promise((resolve) => {
      this.#waitingBytes += bytes;
      this.#waiting.add({ bytes, untilMs: this.#clock.nowMs() + maxWaitMs, resolve });
      this.resume();
    });
  }

  /** Call it once a request's response has been sent or queued. */
  finished(): void {
    this.#advancePeriod();
    this.#period.finished++;
    this.resume();
  }

  resume(): void {
    for (const request of this.#waiting) {
      const isAdmitted = this.#tryStart();
      if (!isAdmitted && this.#clock.nowMs() < request.untilMs) {
        this.#timer ??= this.#clock.setTimer(RAMP.periodMs, () => {
          this.#timer = undefined;
          this.resume();
        });
        return;
      }
      this.#settle(request, isAdmitted);
    }
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  refuseAll(): void {
    for (const request of this.#waiting) this.#settle(request, false);
    this.resume();
  }

  #settle(request: WaitingRequest, isAdmitted: boolean): void {
    this.#waiting.delete(request);
    this.#waitingBytes -= request.bytes;
    request.resolve(isAdmitted);
  }

  #tryStart(): boolean {
    this.#advancePeriod();
    const { peak, started, finished } = this.#period;
    if (this.#outbox.hasResponseBacklog || started >= RAMP.initial + RAMP.growth * (peak + finished)) return false;
    this.#period.started++;
    return true;
  }

  #advancePeriod(): void {
    const nowMs = this.#clock.nowMs();
    const { endsAtMs, peak, started, finished } = this.#period;
    if (nowMs < endsAtMs) return;
    const decay = this.#outbox.hasResponseBacklog ? 0 : 2 ** ((endsAtMs - RAMP.periodMs - nowMs) / RAMP.halfLifeMs);
    this.#period = {
      endsAtMs: nowMs + RAMP.periodMs,
      peak: decay * Math.max(peak, started, finished),
      started: 0,
      finished: 0,
    };
  }
}
