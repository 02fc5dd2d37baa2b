import type { KeyCommand, MapWrite, TransactionCommand } from './commands.ts';

type Write = KeyCommand<unknown> | TransactionCommand<unknown>;
/** A write that keeps its order gets the number of its slot. */
type Ticket = 'urgent' | number;

/** Further renewals wait like other writes, so that a flood of them cannot bypass the window (rule 29, bounds). */
const MAX_URGENT = 4_096;

/**
 * Decides which writes of a map may overtake those that wait to be sent. A renewal has to, or a burst of writes would cost its
 * process a lock. It never overtakes a write of its own key, which may be the one that creates or releases the lock.
 * One that shortens the key's life overtakes nothing, or the lock could expire before the writes that were made under it.
 */
export class WriteOrder {
  readonly #shortensLife: (renewal: MapWrite<unknown>) => boolean;
  /** The pending writes that keep their order. */
  readonly #slots: (Write | undefined)[] = [];
  readonly #freeSlots: number[] = [];
  /** Their number for each key. Counting slows every write, so it lasts only from a renewal until none is pending. */
  #counts: Map<string, number> | undefined;
  #urgent = 0;

  constructor(shortensLife: (renewal: MapWrite<unknown>) => boolean) {
    this.#shortensLife = shortensLife;
  }

  add(write: Write): Ticket {
    const renewal = renewalOf(write);
    if (renewal && this.#urgent < MAX_URGENT && !this.#shortensLife(renewal) && !this.#hasPendingWrite(renewal.key)) {
      this.#urgent += 1;
      return 'urgent';
    }
    const slot = this.#freeSlots.pop() ?? this.#slots.length;
    this.#slots[slot] = write;
    this.#count(write, 1);
    return slot;
  }

  remove(ticket: Ticket): void {
    if (ticket === 'urgent') {
      this.#urgent -= 1;
      return;
    }
    this.#count(this.#slots[ticket], -1);
    this.#slots[ticket] = undefined;
    if (this.#freeSlots.push(ticket) < this.#slots.length) return;
    this.#slots.length = 0;
    this.#freeSlots.length = 0;
    this.#counts = undefined;
  }

  #hasPendingWrite(key: string): boolean {
    if (this.#counts === undefined) {
      this.#counts = new Map();
      for (const write of this.#slots) this.#count(write, 1);
    }
    return this.#counts.has(key);
  }

  #count(write: Write | undefined, change: number): void {
    const counts = this.#counts;
    if (counts === undefined || write === undefined) return;
    for (const { key } of 'key' in write ? [write] : write.writes) {
      const count = (counts.get(key) ?? 0) + change;
      if (count === 0) counts.delete(key);
      else counts.set(key, count);
    }
  }
}

/** Undefined unless the write only renews one key, and depends on no other. */
function renewalOf(write: Write): MapWrite<unknown> | undefined {
  if ('key' in write || write.writes.length !== 1) return undefined;
  const [only] = write.writes;
  if (only?.ttlMs === undefined || only.value !== undefined) return undefined;
  return write.conditions.every(({ key }) => key === only.key) ? only : undefined;
}
