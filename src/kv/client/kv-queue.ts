import { onAbort, type StopSignal } from '../../runtime/timeouts.ts';

/**
 * Each request takes a connection. Without a limit, one `Promise.all` would exhaust the file descriptors, and a node drops
 * connections beyond its own limit, which leaves their writes in doubt.
 */
const MAX_IN_FLIGHT = 64;

export interface QueuedKvCall {
  readonly startMs: number;
  /** The caller's signal, which may stand for a deadline that is shorter than the client's. */
  readonly signal: AbortSignal | undefined;
  /** Aborts when the call is given up for any reason. */
  readonly stop: StopSignal;
  /** Set by the queue while the call has a slot. A call is in one queue at a time. */
  admittedAtMs?: number | undefined;
}

interface KvQueueOptions {
  readonly timeoutMs: number;
  readonly endpoints: number;
  readonly maxInFlight?: number;
}

/** Decides which calls of a client are in flight. Its owner limits the number of those that wait. */
export class KvQueue {
  readonly #timeoutMs: number;
  readonly #maxInFlight: number;
  readonly #maxStalled: number;
  readonly #waiting: { readonly call: QueuedKvCall; readonly admit: () => void }[] = [];
  /** Only a count: the dead tables of a `Map` would drag every finished call into V8's old generation. */
  #inFlight = 0;
  /** Writes that wait for a silent node. They may still succeed, but must not keep other calls from the other nodes. */
  readonly #stalled = new Set<QueuedKvCall>();
  /** The age of the last call that its caller has aborted in flight. Callers tend to share one timeout. */
  #abortedAtAgeMs = 0;
  /** When a call was last given up, in flight or while it waited. */
  #givenUpAtMs = -Infinity;

  constructor({ timeoutMs, endpoints, maxInFlight = MAX_IN_FLIGHT }: KvQueueOptions) {
    this.#maxInFlight = maxInFlight;
    this.#timeoutMs = timeoutMs;
    this.#maxStalled = maxInFlight * (endpoints - 1);
  }

  /** Whether {@link enter} would give a call its slot before it returns. */
  get hasRoom(): boolean {
    return this.#inFlight < this.#maxInFlight;
  }

  /** Resolves when the call may be sent, or rejects with the reason of `stop`. */
  async enter(call: QueuedKvCall): Promise<void> {
    call.stop.throwIfAborted();
    if (this.hasRoom) return this.#admit(call);
    await new Promise<void>((resolve, reject) => {
      const admit = (): void => {
        stopListening();
        this.#admit(call);
        resolve();
      };
      const waiter = { call, admit };
      const stopListening = onAbort(call.stop, () => {
        this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
        reject(call.stop.reason);
      });
      this.#waiting.push(waiter);
    });
  }

  /** Gives the slot of a call to the next one, although the call goes on. */
  markStalled(call: QueuedKvCall): void {
    if (this.#stalled.size >= this.#maxStalled || call.admittedAtMs === undefined) return;
    this.#stalled.add(call);
    this.#passSlotOn(call, 0);
  }

  leave(call: QueuedKvCall): void {
    if (call.stop.aborted) this.#givenUpAtMs = performance.now();
    this.#stalled.delete(call);
    if (call.admittedAtMs === undefined) return;
    if (call.signal?.aborted) this.#abortedAtAgeMs = performance.now() - call.startMs;
    this.#passSlotOn(call, performance.now() - call.admittedAtMs);
  }

  #admit(call: QueuedKvCall): void {
    call.admittedAtMs = performance.now();
    this.#inFlight += 1;
  }

  /**
   * Admits the oldest call, or the newest if the oldest is close to its deadline. In strict order, an overloaded client
   * would send every call just before its deadline, and complete none. The order is strict for as long as all calls meet
   * their deadlines, since later calls would otherwise make the end of a large burst fail.
   */
  #passSlotOn(call: QueuedKvCall, latencyMs: number): void {
    call.admittedAtMs = undefined;
    this.#inFlight -= 1;
    const oldest = this.#waiting[0]?.call;
    if (oldest === undefined) return;
    const ageMs = performance.now() - oldest.startMs;
    const isLate =
      this.#timeoutMs - ageMs < Math.max(2 * latencyMs, this.#timeoutMs / 5) ||
      (oldest.signal !== undefined && Math.abs(ageMs - this.#abortedAtAgeMs) < this.#abortedAtAgeMs / 2);
    const isOverloaded = performance.now() - this.#givenUpAtMs < this.#timeoutMs;
    (isLate && isOverloaded ? this.#waiting.pop() : this.#waiting.shift())?.admit();
  }
}
