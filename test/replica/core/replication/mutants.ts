import { REPLICATOR_PARTS, type ReplicatorParts } from '../../../../src/replica/core/replication/replicator.ts';
import type { CoreWorldOptions } from './core-world.ts';
import {
  AcknowledgesAllThatItHas,
  AcknowledgesBeforeTheFlush,
  ChangesTheVotersAtOnce,
  CommitsAsFarAsTheLeader,
  CommitsEntriesOfOlderTerms,
  CountsFromTheEntryOn,
  CountsItselfBeforeTheFlush,
  CutsBehindWhatARequestCarries,
  PromotesWithoutAQuorum,
  TakesAnyDirectoryForTheVoters,
  TakesAnyWriteForAnEntry,
} from './mutants/without.ts';

/** A rule that is taken away, and the number of seeds within which harm must be seen. */
export interface Mutant {
  readonly name: string;
  readonly options: CoreWorldOptions;
  readonly seeds: number;
  /** The first seed to try, where harm is rare. Default 1. */
  readonly from?: number;
}

const withParts = (parts: Partial<ReplicatorParts>): CoreWorldOptions => ({ parts: { ...REPLICATOR_PARTS, ...parts } });

export const MUTANTS: readonly Mutant[] = [
  {
    name: 'rule 17: a follower acknowledges entries that are not on its disk',
    options: withParts({ receiver: (state) => new AcknowledgesBeforeTheFlush(state) }),
    seeds: 100,
  },
  {
    name: 'rule 17: a leader counts its own log before it is on its disk',
    options: withParts({ sender: (state) => new CountsItselfBeforeTheFlush(state) }),
    seeds: 100,
  },
  {
    name: 'rule 17: a follower acknowledges entries that the leader has not proved',
    options: withParts({ receiver: (state) => new AcknowledgesAllThatItHas(state) }),
    from: 250,
    seeds: 50,
  },
  {
    name: 'rule 17: a follower commits as far as the leader, whatever is proved',
    options: withParts({ receiver: (state) => new CommitsAsFarAsTheLeader(state) }),
    from: 1_040,
    seeds: 50,
  },
  {
    name: 'rule 17: a write that ends late stands for entries that have replaced its own',
    options: withParts({ flushed: (last) => new TakesAnyWriteForAnEntry(last) }),
    seeds: 100,
  },
  {
    name: 'rule 19: votes ignore the position',
    options: { grants: () => true },
    seeds: 20,
  },
  {
    name: 'rule 19: the longer log wins, whatever its last term',
    options: { grants: (candidate, voter) => candidate.index >= voter.index },
    seeds: 100,
  },
  {
    name: 'rule 20: entries of older terms are committed by counting copies',
    options: withParts({ sender: (state) => new CommitsEntriesOfOlderTerms(state) }),
    from: 1_100,
    seeds: 20,
  },
  {
    name: 'rule 21: a request cuts the log behind what it carries',
    options: withParts({ receiver: (state) => new CutsBehindWhatARequestCarries(state) }),
    from: 60,
    seeds: 100,
  },
  {
    name: 'rule 22: an empty directory votes and counts under its old id',
    options: { Configuration: TakesAnyDirectoryForTheVoters, diskLoss: 0.02 },
    seeds: 100,
  },
  {
    name: 'rule 22: a new directory counts from when its entry is appended',
    options: {
      ...withParts({ sender: (state) => new PromotesWithoutAQuorum(state) }),
      Configuration: CountsFromTheEntryOn,
      diskLoss: 0.02,
    },
    from: 7_750,
    seeds: 20,
  },
  {
    name: 'rule 22: a leader changes the voters before an entry of its own term is committed',
    options: { ...withParts({ sender: (state) => new ChangesTheVotersAtOnce(state) }), diskLoss: 0.02 },
    from: 11_390,
    seeds: 10,
  },
];
