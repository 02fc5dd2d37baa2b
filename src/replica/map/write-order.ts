import type { KeyCommand, TransactionCommand } from './commands.js';

type Write = KeyCommand<unknown> | TransactionCommand<unknown>;
type Priority = 'urgent' | 'normal';

/** Further renewals wait like other writes, so that a flood of them cannot bypass the window (rule 29, bounds). */
const MAX_URGENT = 4_096;

/**
 * Decides which writes of a map may overtake those that wait to be sent. A renewal has to, or a burst of writes would cost its
 * process a lock. It never overtakes a write of its own key, which may be the one that creates or releases the lock.
 */
export class WriteOrder {
  /** By key, the number of pending writes of normal priority. */
  readonly #pending = new Map<string, number>();
  #urgent = 0;

  add(write: Write): Priority {
    const key = renewedKeyOf(write);
    if (key !== undefined && this.#urgent < MAX_URGENT && !this.#pending.has(key)) {
      this.#urgent += 1;
      return 'urgent';
    }
    this.#count(write, 1);
    return 'normal';
  }

  remove(write: Write, priority: Priority): void {
    if (priority === 'urgent') this.#urgent -= 1;
    else this.#count(write, -1);
  }

  #count(write: Write, change: number): void {
    if ('key' in write) this.#countKey(write.key, change);
    else for (const { key } of write.writes) this.#countKey(key, change);
  }

  #countKey(key: string, change: number): void {
    const count = (this.#pending.get(key) ?? 0) + change;
    if (count === 0) this.#pending.delete(key);
    else this.#pending.set(key, count);
  }
}

/** Undefined unless the write only renews one key, and depends on no other. */
function renewedKeyOf(write: Write): string | undefined {
  if ('key' in write || write.writes.length !== 1) return undefined;
  const [only] = write.writes;
  if (only?.ttlMs === undefined || only.value !== undefined) return undefined;
  return write.conditions.every(({ key }) => key === only.key) ? only.key : undefined;
}
