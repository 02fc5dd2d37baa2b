/** A limited world of voters and members that is explored completely. Every number is part of the claim. */
export interface PoolConfiguration {
  readonly name: string;
  /** The purpose of this configuration, in one line. */
  readonly purpose: string;
  readonly voters: number;
  readonly members: number;
  /** The length of a promise, in ticks. A leader sends a frame in every tick. */
  readonly promiseTicks: number;
  /** True if a timer may fire at any time after it is due. Otherwise time stands still until it has fired. */
  readonly lateTimers: boolean;
  /**
   * The beginning of every run. `led`: the first member leads, the second waits, and no message is under way. `free`:
   * both wait, and nobody has voted yet.
   */
  readonly begins: 'led' | 'free';
  /**
   * The state of the last voter at the beginning. `ahead`: it has voted in a newer term, for a member that lost, and
   * has not heard of the leader. `forgetful`: it has not heard the leader for so long that its promise has ended.
   * Default: like the others.
   */
  readonly lastVoter?: 'ahead' | 'forgetful';
  /** True if every state must recover once nothing goes wrong any more: see recovery.ts. Default false. */
  readonly recovers?: boolean;
  readonly bounds: PoolBounds;
}

/**
 * The limits of a run after its beginning. Everything within them is tried. Steps beyond them are cut off, and counted.
 */
export interface PoolBounds {
  /** The most frames that each member sends. */
  readonly frames: readonly number[];
  /** The most candidacies of all members together. */
  readonly terms: number;
  /** The most crashes of voters. After each, the voter restarts with any part of an unfinished write. */
  readonly voterCrashes: number;
  /** The most crashes of members. After each, there is a new session with the same name. */
  readonly memberCrashes: number;
  readonly stepDowns: number;
  /** The most steps after the beginning. Default: as many as it takes until nothing new is found. */
  readonly steps?: number;
}
