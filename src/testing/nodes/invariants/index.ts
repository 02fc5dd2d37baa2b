import type { Invariant } from '../events.ts';
import type { Plan } from '../plan.ts';
import { groundRulesOf } from './ground-rules.ts';
import {
  LeaseGrantsAreKept,
  LeasesNeverOverlap,
  LeaseWasGranted,
  ResponsesMatchHeartbeats,
  TokensRise,
} from './leases.ts';
import { ALeaderAfterHealing, NoChangeWithoutCause, NoElectionWhileLeaderIsAlive } from './liveness.ts';
import {
  GainedThenLost,
  MemoryIsBounded,
  NobodyLeadsSurplusVoters,
  NothingImpossibleReported,
  ObserversAreSilent,
  WitnessesNeverCampaign,
} from './roles.ts';
import { NoLeaseDuringTransfer, TransfersAreRequested } from './transfers.ts';
import {
  DurableBeforeShown,
  OneLeaderATerm,
  OneVoteATerm,
  TermsGrowSlowly,
  TermsNeverGoBack,
  VotesAreASet,
} from './votes.ts';

/** Creates all invariants for one world. Those whose violation is most informative come first. */
export function everyInvariant(plan: Plan): readonly Invariant[] {
  const rules = groundRulesOf(plan);
  return [
    new LeasesNeverOverlap(),
    new OneLeaderATerm(),
    new OneVoteATerm(),
    new TermsNeverGoBack(),
    new TokensRise(),
    new LeaseWasGranted(rules),
    new NoLeaseDuringTransfer(),
    new DurableBeforeShown(),
    new VotesAreASet(rules),
    new LeaseGrantsAreKept(rules),
    new ResponsesMatchHeartbeats(),
    new TransfersAreRequested(),
    new TermsGrowSlowly(rules),
    new GainedThenLost(),
    new NobodyLeadsSurplusVoters(rules),
    new ObserversAreSilent(),
    new WitnessesNeverCampaign(rules),
    new NothingImpossibleReported(rules),
    new NoChangeWithoutCause(rules),
    new NoElectionWhileLeaderIsAlive(rules),
    new ALeaderAfterHealing(rules, plan),
    new MemoryIsBounded(plan),
  ];
}

/** Creates the invariants that apply to a world with this plan. */
export function allInvariants(plan: Plan): readonly Invariant[] {
  return everyInvariant(plan).filter((invariant) => invariant.holdsIn?.(plan) ?? true);
}
