import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import { nameSome } from '../core/catalogue-state.ts';
import { obstacleOf } from '../core/refusals.ts';
import { assertOpen, type HostParts } from '../host-parts.ts';

const MAX_FOREIGN_COPIES = 15;

/**
 * Limits the restored groups with `copies` that a host holds although they belong elsewhere (docs/internals/groups.md, rule G29,
 * backups of a cluster). Every restore begins on the calling host, which has no room for the data of the whole cluster.
 */
export class ForeignCopies<Group> {
  readonly #host: HostParts<Group>;
  /** A restore counts from its beginning, since its target is chosen only after the first copy is written. */
  readonly #counted = new Set<string>();
  readonly #running = new Set<string>();
  /** The admission of the last restore in line. A failure ends the whole call, so it passes to those behind. */
  #admitted: Promise<void> = Promise.resolve();

  /** Also counts what an earlier call or process has left. The catalogue must be current. */
  constructor(host: HostParts<Group>) {
    this.#host = host;
    for (const { name, copies, seats } of host.catalogue.machine.listings.values()) {
      if (copies !== undefined && seats.length === 0 && this.#isForeign(name)) this.#counted.add(name);
    }
  }

  /** Calls `restore` when there is room. @throws GraftError `BUSY` if no restore runs, and no copy leaves for `timeoutMs`. */
  async admit<Result>(name: string, signal: AbortSignal | undefined, restore: () => Promise<Result>): Promise<Result> {
    // Only the first in line checks for room, which takes a pass over the copies after every change of the catalogue.
    this.#admitted = this.#admitted.then(() => this.#reserve(name, signal));
    await this.#admitted;
    try {
      return await restore();
    } finally {
      this.#running.delete(name);
      this.#host.reconciler.wake(undefined);
    }
  }

  async #reserve(name: string, signal: AbortSignal | undefined): Promise<void> {
    const { reconciler, settings } = this.#host;
    const limits = { signal, timeoutMs: settings.catalogue.timeoutMs };
    while (!this.#hasRoom()) {
      const wasIdle = this.#running.size === 0;
      const hasRoom = await reconciler.until(undefined, () => this.#hasRoom(), limits);
      assertOpen(this.#host, 'restoreAll');
      if (!hasRoom && wasIdle) throw this.#stalled();
    }
    this.#counted.add(name);
    this.#running.add(name);
  }

  #hasRoom(): boolean {
    for (const name of this.#counted) if (!this.#isForeign(name)) this.#counted.delete(name);
    return this.#counted.size < MAX_FOREIGN_COPIES;
  }

  #isForeign(name: string): boolean {
    const { catalogue, id, reconciler } = this.#host;
    if (this.#running.has(name)) {
      const pending = catalogue.machine.pendingOf(name);
      return pending?.by !== id || !catalogue.placementOf(pending).has(id);
    }
    const listing = catalogue.machine.listings.get(name);
    const own = listing !== undefined && catalogue.placementOf(listing).has(id) ? listing.number : undefined;
    return reconciler.core.names.get(name)?.copies.some(({ number }) => number !== own) === true;
  }

  #stalled(): GraftError {
    const { facts, id } = this.#host;
    const groups = nameSome([...this.#counted], (name) => `${describe(name)} ${obstacleOf(facts, name)}`);
    const text = `the restore has stopped, because host ${id} cannot hand over ${this.#counted.size} restored groups (${groups})`;
    return new GraftError('BUSY', `${text}. Start or remove the hosts that are down, and repeat restoreAll()`);
  }
}
