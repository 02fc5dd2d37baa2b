/** What messages say about the system that keeps a pool's keys. Its driver supplies them, so the advice fits that system. */
export interface BucketWords {
  readonly system: 'JetStream' | 'PostgreSQL';
  /** The flag that selects the system in the `graft` command. */
  readonly flag: string;
  /** Names the bucket at `location`, as the subject of a sentence. */
  name(location: string): string;
  /** Continues that name with the reasons for a new id (rule J12, new bucket). */
  readonly recreated: string;
  /** The advice if members see different ids (rule J13, one bucket). */
  readonly ifDifferent: string;
  /** The advice if there is no response. */
  readonly ifSilent: string;
  /** A sentence with further advice if responses are late. */
  readonly ifLate: string;
  /** The advice if a member has too many shards (rule J10, limits). */
  readonly ifTooManyShards: string;
}
