import * as mutants from '../../replica/core/raft/mutants/reads.ts';
import { STALE_READ } from './read-cluster.ts';

const ROWS = [
  ['read-before-first-commit', '23', 'reads-quorum', mutants.ReadsBeforeItsFirstCommit],
  ['read-on-expired-lease', '23', 'reads-lease', mutants.ReadsOnAnExpiredLease],
  ['read-without-quorum', '24', 'reads-quorum', mutants.ReadsWithoutAQuorum],
  ['read-joins-earlier-round', '24', 'reads-quorum', mutants.JoinsTheRoundInFlight],
  ['deposed-leader-confirmed', '24', 'reads-quorum', mutants.ConfirmsADeposedLeader],
  ['read-confirmed-in-older-term', '24', 'reads-reelected', mutants.CountsResponsesOfOlderTerms],
  ['read-confirmed-by-non-voter', '24', 'reads-lost-disk', mutants.CountsResponsesOfNonVoters],
] as const;

export const READ_BUGS = ROWS.map(([name, rule, configuration, Group]) => {
  return { name, rule, configuration, breaks: STALE_READ, Group };
});
