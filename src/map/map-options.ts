import { integerIn, type OptionTable } from '../base/options.ts';
import { checkStartOptions, type ReplicationOptions } from '../replica/options.ts';
import { DEFAULT_HISTORY_BYTES } from './map-machine.ts';
import { defaultMaxBytes } from './map-size.ts';

export type {
  ListOptions,
  MapTransaction,
  RenewOptions,
  SetOptions,
  TransactionResult,
  WatchOptions,
} from './calls/map-calls.ts';

/** The options of `ReplicatedMap.start`. */
export interface MapOptions extends ReplicationOptions {
  /**
   * A write through this replica fails with `MAP_FULL` if it would grow the map beyond this size, which estimates its heap
   * memory. At least 1. Default: 45% of the heap, but at most a quarter of a container's memory, and at most 768 MiB.
   * The default rises by the size of the property names that values share, to at most twice that.
   *
   * Between garbage collections, V8 lets the heap grow to several times the live data. `node --heap-growing-percent=25`
   * trades processor time for a lower peak, and `graft kv` sets it once its map has 128 MiB. With
   * `--max-old-space-size=256` or less, also use `--max-semi-space-size=4`. Otherwise V8's young generation can outgrow
   * the free part of the heap, and constant garbage collection stalls writes before the map is full. `graft kv` limits
   * the young generation by itself.
   */
  readonly maxBytes?: number | undefined;
  /** The size of the recent changes that are kept for `watch()`. At least 1. Default: an eighth of `maxBytes`, 1 to 32 MiB. */
  readonly historyBytes?: number | undefined;
}

const MIN_HISTORY_BYTES = 1_048_576;

const BYTES = integerIn(1, Number.MAX_SAFE_INTEGER, 'a whole number of bytes, at least 1');
const MAP_OPTIONS: OptionTable<Omit<MapOptions, keyof ReplicationOptions>> = { maxBytes: BYTES, historyBytes: BYTES };

export function parseMapOptions(options: MapOptions): {
  readonly replication: ReplicationOptions;
  readonly maxBytes: number;
  readonly historyBytes: number;
} {
  const given = { ...options };
  checkStartOptions(given, MAP_OPTIONS);
  const { maxBytes = defaultMaxBytes(), historyBytes, ...replication } = given;
  const share = Math.min(DEFAULT_HISTORY_BYTES, Math.max(MIN_HISTORY_BYTES, maxBytes / 8));
  return { replication, maxBytes, historyBytes: historyBytes ?? share };
}
