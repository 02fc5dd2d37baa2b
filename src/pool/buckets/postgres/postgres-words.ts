import type { BucketWords } from '../../core/bucket-words.ts';

export const POSTGRES_WORDS: BucketWords = {
  system: 'PostgreSQL',
  flag: '--postgres',
  name: () => 'PostgreSQL',
  recreated: 'may have lost writes: the server has restarted or was replaced, or graft_keys was restored or rewritten',
  ifDifferent: 'the server has just restarted or was replaced. If this lasts, check that only one primary is writable',
  ifSilent: "check the server, any pooler in front of it, locks on graft_keys, and this member's connection",
  ifLate: "If other members report this too, check the server's disk, its synchronous standbys and the pooler's queue",
  ifTooManyShards: 'For more, let each shard cover several keys',
};
