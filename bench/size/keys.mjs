export const VALUE_BYTES = 100;
/** The number of keys that share a prefix, whatever the size of the map. */
export const KEYS_PER_PREFIX = 100;

/** The prefixes are written out of key order, as identifiers are in practice. */
export function prefixOf(group) {
  return `key/${String((group * 7_919) % 100_000).padStart(5, '0')}/`;
}

export function keyOf(at) {
  return prefixOf(Math.floor(at / KEYS_PER_PREFIX)) + (at % KEYS_PER_PREFIX);
}
