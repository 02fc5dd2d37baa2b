import type { Session } from '../ids.ts';

export interface AgendaItem {
  /** The result of {@link Agenda.add}. */
  readonly position: number;
  /** The session that holds it, while it rests. Only the agenda sets this. */
  restsWith: Session | undefined;
}

/**
 * The elections that a pass has to visit (rule J10, limits). The others rest: they have a live leader, and nothing is due
 * in them until their key changes, the application calls, or that leader falls silent.
 *
 * Waking an election needlessly costs one visit, but a missed wake-up delays a takeover. The simulator therefore compares
 * every pass with one that visits all elections.
 */
export class Agenda<Election extends AgendaItem> {
  readonly #awake = new Set<Election>();
  /** By the session that holds them. */
  readonly #resting = new Map<Session, Set<Election>>();
  #added = 0;

  /** Returns the election's position in {@link due}. */
  add(one: Election): number {
    this.#awake.add(one);
    return this.#added++;
  }

  remove(one: Election): void {
    this.wake(one);
    this.#awake.delete(one);
  }

  rest(one: Election, holder: Session): void {
    if (!this.#awake.delete(one)) return;
    this.#resting.set(holder, (this.#resting.get(holder) ?? new Set()).add(one));
    one.restsWith = holder;
  }

  wake(one: Election): void {
    if (one.restsWith === undefined) return;
    const resting = this.#resting.get(one.restsWith);
    resting?.delete(one);
    if (resting?.size === 0) this.#resting.delete(one.restsWith);
    one.restsWith = undefined;
    this.#awake.add(one);
  }

  wakeAll(isAffected: (holder: Session) => boolean = () => true): void {
    for (const [holder, resting] of this.#resting) if (isAffected(holder)) for (const one of resting) this.wake(one);
  }

  /** In the order in which they were joined, so that all members assign free shards alike. */
  due(): readonly Election[] {
    return [...this.#awake].sort((one, other) => one.position - other.position);
  }

  awake(): SetIterator<Election> {
    return this.#awake.values();
  }

  /** The sessions with which elections rest. */
  holders(): Iterable<Session> {
    return this.#resting.keys();
  }
}
