/** The faults of a world of pools on JetStream while it is not calm. */
export const BUCKET_FAULTS = [
  /** A request, an answer or a notice is lost. */
  'loss',
  /** A message arrives up to 5 s late. A write may count long after its writer has given it up. */
  'delay',
  /** A member is cut off from the bucket, or from other members, each direction by itself. */
  'cut',
  /** The server that leads the stream dies: nothing is answered for some seconds. */
  'streamDown',
  /** The server that leads the stream stands still. It takes the requests of that time when it goes on. */
  'streamFrozen',
  /** A server that has been replaced, and does not know it yet, answers with an old state. */
  'staleRead',
  /** The bucket is deleted, or its servers come back with an empty store. */
  'bucketLost',
  /** A member's process dies, and another one starts with the same name. */
  'memberCrash',
  /** An event loop is blocked: messages pile up, then come before the timers. */
  'pause',
  /** A machine sleeps: its monotonic clock stands still, its wall clock goes on. */
  'suspend',
  /** A wall clock is set: forward only where machines sleep too, as rule J2 needs one of the two clocks to go on. */
  'wallStep',
  /** A leader steps down. */
  'stepDown',
  /** A member leaves an election, or joins one. */
  'comeAndGo',
  /** A member closes, goes when that is done, and comes back. */
  'close',
] as const;

/** The faults of a world of pools on PostgreSQL. Rules J8 and J12 need wall clocks that agree after a loss of writes. */
export const POSTGRES_FAULTS = [
  ...BUCKET_FAULTS.filter((fault) => fault !== 'wallStep' && fault !== 'staleRead'),
  /** The last confirmed writes are gone and the older keys remain, as after a failover or a restore. */
  'writesLost',
] as const;

export type BucketFault = (typeof BUCKET_FAULTS)[number] | 'writesLost';
