import {
  WithAnswersThatRenewAll,
  WithEndlessCandidacies,
  WithEpochsThatOutlivePromises,
  WithGivingUpSaidOnce,
  WithLeaseFromReceipt,
  WithLeaseKeptInHandover,
  WithOldFramesTaken,
  WithoutMending,
  WithoutStartWait,
  WithVotesSeenAtOnce,
  WithWordsOfAnyEpoch,
} from '../../pool/core/mutants/without.ts';
import type { Makers } from './places.ts';

/** Voters or members without one rule, and the configuration whose exploration shows the harm. */
export interface PoolBug {
  readonly name: string;
  readonly rule: string;
  readonly makers: Partial<Makers>;
  readonly configuration: string;
}

/** The mutants, each of which the model must find. */
export const POOL_BUGS: readonly PoolBug[] = [
  {
    name: 'vote seen before it is on disk',
    rule: 'P1',
    makers: { makeVoter: (start) => new WithVotesSeenAtOnce(start) },
    configuration: 'pool-lost-votes',
  },
  {
    name: 'no wait after the restart of a voter',
    rule: 'P4',
    makers: { makeVoter: (start) => new WithoutStartWait(start) },
    configuration: 'pool-one-voter',
  },
  {
    name: 'epoch outlives its promise',
    rule: 'P5',
    makers: { makeVoter: (start) => new WithEpochsThatOutlivePromises(start) },
    configuration: 'pool-epochs',
  },
  {
    name: 'lease counted from the answer',
    rule: 'P5',
    makers: { makeMember: (start) => new WithLeaseFromReceipt(start) },
    configuration: 'pool-long-lease',
  },
  {
    name: 'answer renews all that is led',
    rule: 'P5',
    makers: { makeMember: (start) => new WithAnswersThatRenewAll(start) },
    configuration: 'pool-epochs',
  },
  {
    name: 'answers count whatever their epoch',
    rule: 'P5',
    makers: { makeMember: (start) => new WithWordsOfAnyEpoch(start) },
    configuration: 'pool-voter-crash',
  },
  {
    name: 'voter in a newer term follows no leader',
    rule: 'P6',
    makers: { makeVoter: (start) => new WithoutMending(start) },
    configuration: 'pool-mending',
  },
  {
    name: 'candidacy without an end',
    rule: 'P6',
    makers: { makeMember: (start) => new WithEndlessCandidacies(start) },
    configuration: 'pool-first-leader',
  },
  {
    name: 'older frames taken',
    rule: 'P6',
    makers: { makeVoter: (start) => new WithOldFramesTaken(start) },
    configuration: 'pool-one-voter',
  },
  {
    name: '"given up" is said once',
    rule: 'P6',
    makers: { makeMember: (start) => new WithGivingUpSaidOnce(start) },
    configuration: 'pool-handover',
  },
  {
    name: 'lease kept until the heir leads',
    rule: 'P8',
    makers: { makeMember: (start) => new WithLeaseKeptInHandover(start) },
    configuration: 'pool-handover',
  },
];

/** Returns the mutant with this name, if there is one. */
export function poolBugNamed(name: string): PoolBug | undefined {
  return POOL_BUGS.find((bug) => bug.name === name);
}
