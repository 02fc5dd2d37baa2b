import type { Rng } from '../../../../src/base/random.ts';
import type { WatchHistory } from '../../histories/watch-history.ts';
import type { FeatureWorld } from './feature-clients.ts';
import type { StringMap } from './map-world.ts';

/** A watcher takes an offer this often, so it stays with a process for a second or two, also with a dead one. */
const MOVE_PROBABILITY = 0.05;

/** A client outside the cluster that follows a prefix, and resumes on one replica after another. */
export class RoamingWatcher {
  /** One for each listing that it has begun with. */
  readonly histories: WatchHistory[] = [];
  readonly #prefix: string;
  readonly #world: FeatureWorld;
  /** What it resumes. Undefined if it has to list first. */
  #position: { readonly history: WatchHistory; version: number; id: string; isOfOldCluster: boolean } | undefined;
  /** Identifies the current attempt. Earlier ones may still run in a paused process, and are ignored. */
  #attempt: object | undefined;

  constructor(prefix: string, world: FeatureWorld) {
    this.#prefix = prefix;
    this.#world = world;
  }

  /** Is called within the process of `map`. */
  offer(map: StringMap, random: Rng): void {
    if (this.#attempt !== undefined && random.next() >= MOVE_PROBABILITY) return;
    const attempt = {};
    this.#attempt = attempt;
    this.#follow(map, attempt)
      .catch((error) => attempt === this.#attempt && this.#onError(error))
      .finally(() => {
        if (attempt === this.#attempt) this.#attempt = undefined;
      });
  }

  onRecovery(): void {
    this.#attempt = undefined;
    if (this.#position !== undefined) this.#position.isOfOldCluster = true;
  }

  async #follow(map: StringMap, attempt: object): Promise<void> {
    const [prefix, world, { id }] = [this.#prefix, this.#world, map.replica];
    if (this.#position === undefined) {
      const history = { prefix, listing: await map.list({ prefix }), batches: [] };
      if (attempt !== this.#attempt) return;
      this.histories.push(history);
      this.#position = { history, version: history.listing.version, id, isOfOldCluster: false };
    }
    const position = this.#position;
    const watcher = map.watch({ prefix, after: position.version });
    for await (const batch of watcher) {
      if (attempt !== this.#attempt) return;
      if (position.isOfOldCluster) {
        world.violate('watchers miss nothing', `${id} resumes after version ${position.version} of the old cluster`);
      }
      if (position.id !== id) world.note('a watcher resumes on another replica');
      if (batch.changes.some(({ expired }) => expired)) world.note('a key expires');
      position.history.batches.push(batch);
      position.version = watcher.version;
      position.id = id;
    }
  }

  #onError(error: Error & { readonly code?: string }): void {
    if (['NO_LEADER', 'NO_ANSWER', 'NODE_CLOSED', 'BUSY'].includes(error.code)) return;
    if (error.code !== 'VERSION_TOO_OLD') this.#world.violate('no impossible error', `watch: ${error}`);
    this.#world.note(`a watcher's version is ${this.#position?.isOfOldCluster ? 'of the old cluster' : 'too old'}`);
    this.#position = undefined;
  }
}
