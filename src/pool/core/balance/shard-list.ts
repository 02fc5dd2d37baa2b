import { placeInOrder } from '../ids.ts';
import { type ShardKey, shardKeyOf } from '../shards.ts';

/** The shards of a group according to one member: those below a count, or those with the given names. */
export class ShardList {
  readonly size: number;
  /** `undefined` for numbered shards. */
  readonly names: readonly string[] | undefined;
  /** A positive 48-bit hash of {@link names} that ignores their order. */
  readonly digest: number | undefined;
  readonly #keys: ReadonlySet<ShardKey> | undefined;

  constructor({ shards, names }: { readonly shards: number; readonly names?: readonly string[] | undefined }) {
    this.names = names;
    this.digest = names && digestOf(names);
    this.#keys = names && new Set(names.map(shardKeyOf));
    this.size = this.#keys?.size ?? shards;
  }

  /** Equal for equal lists. */
  get id(): number {
    return listIdOf({ shards: this.size, digest: this.digest });
  }

  has(key: ShardKey): boolean {
    return this.#keys?.has(key) ?? (typeof key === 'number' && key < this.size);
  }

  *keys(): Iterable<ShardKey> {
    if (this.#keys !== undefined) yield* this.#keys;
    else for (let shard = 0; shard < this.size; shard++) yield shard;
  }
}

/** The {@link ShardList.id} of the list that an offer refers to. */
export function listIdOf({
  shards,
  digest,
}: {
  readonly shards: number;
  readonly digest?: number | undefined;
}): number {
  return digest ?? -shards;
}

/** A number by which all processes sort and rank a shard. */
export function orderOf(key: ShardKey): number {
  return typeof key === 'number' ? key : placeInOrder(key, '');
}

function digestOf(names: readonly string[]): number {
  let sum = 0;
  for (const name of names) sum = (sum + placeInOrder(name, 'a') * 2 ** 16 + placeInOrder(name, 'b')) % 2 ** 48;
  return sum + 1;
}
