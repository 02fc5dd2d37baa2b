/** An injected source of randomness. The cores use no other. */
export interface Rng {
  /** Uniform in [0, 1). */
  next(): number;
}
