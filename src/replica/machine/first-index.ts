// The versions of a map are the indexes of its commands. If every map counted from 1, a client that kept its cache while the
// cluster was re-created would resume at the same version of a different map, and an old `If-Match` would fit a new value.
// So a new map begins at a random index (docs/internals/replication.md, rule 50, change history).

/** The key under which a map names the highest version that it can apply, which is beyond its declared one. */
export const MAP_VERSION: unique symbol = Symbol('map version');

/** The key of such a machine's method that is told when a version takes effect, which may be long before the next command. */
export const ENTER_VERSION: unique symbol = Symbol('enter version');

/** The key of such a machine's method that is told how much of a jump in the log's time has not really passed. */
export const SKIP_TIME: unique symbol = Symbol('skip time');

/** Maps that count from 1 stay below this for their first 16 million commands. */
export const MIN_RANDOM_INDEX: number = 2 ** 24;
/** Leaves a billion commands before a version exceeds a 32-bit integer, which V8 and many databases store cheaply. */
const MAX_RANDOM_INDEX = 2 ** 30;

/** @param origin the random id of the process that proposed the first command. */
export function randomFirstIndex(origin: number): number {
  // A generator with 32 bits leaves the low bits of an id constant, so the modulus must be odd.
  return MIN_RANDOM_INDEX + (origin % (MAX_RANDOM_INDEX - MIN_RANDOM_INDEX - 1));
}
