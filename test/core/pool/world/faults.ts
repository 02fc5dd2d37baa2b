/** The faults in a world of pools, until it becomes calm. */
export const POOL_FAULTS = [
  /** A message is lost. */
  'loss',
  /** A message arrives up to 5 s late. */
  'delay',
  /** A link is cut, in one direction. */
  'cut',
  /** A member's process dies, and another one starts with the same name. */
  'memberCrash',
  /** A voter's process dies during its writes, and starts again. */
  'voterCrash',
  /** A voter loses its disk, and takes its seat with an empty one. */
  'lostDisk',
  /** A voter moves to another machine, while the old one still runs. */
  'movedVoter',
  /** A further voter joins, or a person removes one. */
  'otherNumber',
  /** A voter's disk needs up to 2 s for a write. */
  'slowDisk',
  /** An event loop is blocked. Messages pile up, and then come before the timers. */
  'pause',
  /** A machine is suspended: its monotonic clock stands still, and its wall clock goes on. */
  'suspend',
  /**
   * A wall clock is set. It is set forward only where machines are suspended too, since rule P5 (lease) needs one of
   * the two clocks to go on.
   */
  'wallStep',
  /** A leader steps down. */
  'stepDown',
  /** A member leaves an election, or joins one. */
  'comeAndGo',
  /** A member closes, ends when that is done, and comes back. */
  'close',
] as const;

export type PoolFault = (typeof POOL_FAULTS)[number];
