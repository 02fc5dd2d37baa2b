import type { CatalogueCommand } from '../../../src/host/core/catalogue-records.ts';

/** What must hold in every run. */
export const INVARIANTS = {
  voterKept: "a voter's copy is never deleted",
  writeKept: 'no acknowledged write is lost',
  databaseKept: 'a corrupt log does not cost the database',
  otherDatabaseKept: "no deletion hits another copy's database",
  databaseDeleted: 'a deleted copy leaves no database that is known to be its own',
  awaited: 'a name that awaits its restore is not created',
  readable: 'a committed restore is readable',
  replicated: 'a committed restore is on a majority',
  withheld: 'a restore serves nothing before it commits',
  oldStopped: 'a group with copies has stopped for good when it is replaced',
  moveKeepsVoters: 'a move keeps the number of voters',
  workingVoterKept: 'a working voter is not given up for a silent one',
  plannedChange: 'a plan replaces one host of a group with copies',
  refillKeepsVoters: 'a refill leaves two voters',
  underReplicated: 'missing voters are reported',
  removedHost: 'a removed host is no member',
  diverged: 'a diverged copy stays stopped',
  divergedKept: 'a diverged copy is left to the operator',
  foundedOnce: 'a founding voter is created once',
  /** It follows that two groups of one name serve at once only with disjoint quorums. */
  oneReplica: 'a host runs one replica of a name',
  converges: 'the hosts converge',
} as const;

/** What a configuration can require to happen in some run, so that the invariants do not hold vacuously. */
export type Situation =
  | `${CatalogueCommand['op']} ${'applied' | 'refused'}`
  | 'call refused'
  | 'plan ignored'
  | 'copy deleted'
  | `database ${'deleted' | 'kept'}`
  | 'diverged copy deleted'
  | 'failed copy deleted'
  | 'member rejoined'
  | 'member replaced'
  | 'join denied'
  | 'host removed'
  | 'under-replicated'
  | 'two groups serve';
