/** The reason for which a vote or a pre-vote is refused. */
export type VoteRefusal =
  /** Another live process has this voter's id, or more voters are alive than the cluster's size (rules 3, 4). */
  | 'inDoubt'
  /** This voter leads, and its lease holds (rule 7). */
  | 'leads'
  /** This voter has made a promise to a leader, or may have made one before it was restarted (rule 7, stickiness). */
  | 'promised'
  /** The term that was asked for is over (rule 1). */
  | 'oldTerm'
  /** This voter's log is new, and one that was lost may have voted in that term (rule 7). */
  | 'newLog'
  /** Its one vote of that term has gone to another candidate (rule 1). */
  | 'votedForOther'
  /** The application refused the candidate's position (rule 13). */
  | 'position';

/** @deprecated Use {@link VoteRefusal}. */
export type Refusal = VoteRefusal;
