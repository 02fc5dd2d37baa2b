import type { Invariant } from '../events.js';
import type { Plan } from '../plan.js';
import { groundRulesOf } from './ground-rules.js';
import { AnswersAreAskedFor, LeasesNeverOverlap, LeaseWasGranted, PromisesAreKept, TokensRise } from './leases.js';
import { ALeaderAfterHealing, LeaderHeardNoElection, NoChangeWithoutCause } from './liveness.js';
import {
  GainedThenLost,
  MemoryIsBounded,
  NobodyLeadsSurplusVoters,
  NothingImpossibleReported,
  ObserversAreSilent,
  WitnessesNeverStand,
} from './roles.js';
import { NoLeaseWhileHandingOver, TransfersAreAskedFor } from './transfers.js';
import {
  DurableBeforeShown,
  OneLeaderATerm,
  OneVoteATerm,
  TermsGrowSlowly,
  TermsNeverGoBack,
  VotesAreASet,
} from './votes.js';

/** Makes all invariants for one world. Those whose failure explains most come first. */
export function everyInvariant(plan: Plan): readonly Invariant[] {
  const rules = groundRulesOf(plan);
  return [
    new LeasesNeverOverlap(),
    new OneLeaderATerm(),
    new OneVoteATerm(),
    new TermsNeverGoBack(),
    new TokensRise(),
    new LeaseWasGranted(rules),
    new NoLeaseWhileHandingOver(),
    new DurableBeforeShown(),
    new VotesAreASet(rules),
    new PromisesAreKept(rules),
    new AnswersAreAskedFor(),
    new TransfersAreAskedFor(),
    new TermsGrowSlowly(rules),
    new GainedThenLost(),
    new NobodyLeadsSurplusVoters(rules),
    new ObserversAreSilent(),
    new WitnessesNeverStand(rules),
    new NothingImpossibleReported(rules),
    new NoChangeWithoutCause(rules),
    new LeaderHeardNoElection(rules),
    new ALeaderAfterHealing(rules, plan),
    new MemoryIsBounded(plan),
  ];
}

/** Makes the invariants that must hold in a world with this plan. */
export function allInvariants(plan: Plan): readonly Invariant[] {
  return everyInvariant(plan).filter((invariant) => invariant.holdsIn?.(plan) ?? true);
}
