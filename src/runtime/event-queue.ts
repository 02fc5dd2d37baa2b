export interface QueuedEvent {
  readonly atMs: number;
  /** Orders the events of one instant: the one that was queued first runs first. */
  readonly sequence: number;
  readonly run: () => void;
  /** The event's index in the heap, or -1 once it was removed. Only the queue may change it. */
  slot: number;
}

/**
 * A binary heap of events, ordered by time and then by insertion.
 *
 * Each event knows its index, so a cancelled one is removed at once. Timers are reset so often that cancelled events
 * would otherwise soon outnumber the live ones.
 */
export class EventQueue {
  readonly #heap: QueuedEvent[] = [];
  #sequence = 0;

  get size(): number {
    return this.#heap.length;
  }

  peek(): QueuedEvent | undefined {
    return this.#heap[0];
  }

  push(atMs: number, run: () => void): QueuedEvent {
    const event: QueuedEvent = { atMs, sequence: this.#sequence, run, slot: this.#heap.length };
    this.#sequence += 1;
    this.#heap.push(event);
    this.#siftUp(event);
    return event;
  }

  /** Idempotent. */
  remove(event: QueuedEvent): void {
    const slot = event.slot;
    if (slot === -1) return;
    event.slot = -1;
    const last = this.#heap.pop();
    if (last === undefined || last === event) return;
    this.#place(last, slot);
    this.#siftUp(last);
    this.#siftDown(last);
  }

  /** Removes and runs the events that are due at `nowMs`, one after the other. */
  runUntil(nowMs: number): void {
    for (let next = this.peek(); next !== undefined && next.atMs <= nowMs; next = this.peek()) {
      this.remove(next);
      next.run();
    }
  }

  clear(): void {
    for (const event of this.#heap.splice(0)) event.slot = -1;
  }

  #siftUp(event: QueuedEvent): void {
    while (event.slot > 0) {
      const parentSlot = (event.slot - 1) >> 1;
      const parent = this.#heap[parentSlot];
      if (parent === undefined || !isBefore(event, parent)) return;
      this.#place(parent, event.slot);
      this.#place(event, parentSlot);
    }
  }

  #siftDown(event: QueuedEvent): void {
    for (;;) {
      const leftSlot = 2 * event.slot + 1;
      const left = this.#heap[leftSlot];
      if (left === undefined) return;
      const right = this.#heap[leftSlot + 1];
      const child = right !== undefined && isBefore(right, left) ? right : left;
      if (!isBefore(child, event)) return;
      const childSlot = child.slot;
      this.#place(child, event.slot);
      this.#place(event, childSlot);
    }
  }

  #place(event: QueuedEvent, slot: number): void {
    this.#heap[slot] = event;
    event.slot = slot;
  }
}

function isBefore(one: QueuedEvent, other: QueuedEvent): boolean {
  return one.atMs < other.atMs || (one.atMs === other.atMs && one.sequence < other.sequence);
}
