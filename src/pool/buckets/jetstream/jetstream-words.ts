import type { BucketWords } from '../../core/bucket-words.ts';

export const JETSTREAM_WORDS: BucketWords = {
  system: 'JetStream',
  flag: '--jetstream',
  name: (location) => `bucket ${location}`,
  recreated: 'has lost its keys: it was deleted or purged, or NATS came back with an empty store',
  ifDifferent: 'give all members the same bucket and JetStream domain (jetstreamDomain, --js-domain)',
  ifSilent: "check that a majority of its stream's servers is running, and this member's connection",
  // A server stores one write at a time, so renewals wait behind the claims of a takeover (rule J10, limits).
  ifLate: 'If other members report this too, check the disks of the NATS servers',
  ifTooManyShards: 'For more, start voters, and join with rpc',
};
