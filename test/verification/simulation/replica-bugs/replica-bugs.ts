// The mutants of whole replicas. Each file beside this one has the subclasses of one class. If they shared a file, a
// replaced module would import the modules that import it.
import type { ClassAt, SoughtBug } from '../bugs/bugs.js';
import type { ReplicaInvariant } from '../replicas/replica-invariants.js';

const REPLICATOR: ClassAt = { module: 'src/core/replication/replicator', className: 'Replicator' };
const SENDER: ClassAt = { module: 'src/core/replication/entry-sender', className: 'EntrySender' };
const RECEIVER: ClassAt = { module: 'src/core/replication/entry-receiver', className: 'EntryReceiver' };
const FLUSHED: ClassAt = { module: 'src/core/replication/replication-state', className: 'FlushedEntries' };
const CONFIGURATION: ClassAt = { module: 'src/core/membership/configuration', className: 'Configuration' };
const COMMANDS: ClassAt = { module: 'src/core/replication/recent-proposals', className: 'RecentProposals' };
const LOG: ClassAt = { module: 'src/replica/replica-log', className: 'ReplicaLog' };
const GROUP: ClassAt = { module: 'src/core/raft/raft-group', className: 'RaftGroup' };
const ELIGIBILITY: ClassAt = { module: 'src/node/eligibility', className: 'Eligibility' };

const HERE = 'test/verification/simulation/replica-bugs';
const CORE_MUTANTS = 'test/core/replication/mutants/without';

/** Each name begins with the number of its line in docs/internals/hazards.md. No code that ships contains them. */
export const REPLICA_BUGS: readonly (SoughtBug & { readonly breaks: readonly [ReplicaInvariant] })[] = [
  {
    name: 'H1: entry under a term that was not won',
    rule: '16',
    replaces: REPLICATOR,
    by: { module: `${HERE}/replicators`, className: 'AppendsUnderTheNewestTerm' },
    breaks: ['entries have a term that was won'],
    withinSeeds: 50,
  },
  {
    name: 'H2: an empty directory counts',
    rule: '22',
    replaces: CONFIGURATION,
    by: { module: `${HERE}/configurations`, className: 'CountsAnEmptyDirectory' },
    breaks: ['committed by a quorum'],
    withinSeeds: 100,
  },
  {
    name: 'H3: entry written before its term',
    rule: '16',
    replaces: LOG,
    by: { module: `${HERE}/logs`, className: 'WritesTheTermApart' },
    breaks: ['term before entries'],
    withinSeeds: 20,
  },
  {
    name: 'H4: empty request answered before sync',
    rule: '17',
    replaces: RECEIVER,
    by: { module: `${HERE}/receivers`, className: 'AnswersEmptyRequestsAtOnce' },
    breaks: ['durable before acknowledged'],
    withinSeeds: 20,
  },
  {
    name: 'H16: older terms committed by counting',
    rule: '20',
    replaces: SENDER,
    by: { module: CORE_MUTANTS, className: 'CommitsEntriesOfOlderTerms' },
    breaks: ['committed by a quorum'],
    withinSeeds: 500,
  },
  {
    name: 'H18: copies of catching up counted',
    rule: '20',
    replaces: SENDER,
    by: { module: `${HERE}/senders`, className: 'CountsCopiesOfCatchingUp' },
    breaks: ['committed by a quorum'],
    withinSeeds: 500,
  },
  {
    name: 'H21: old write counts for a new entry',
    rule: '17',
    replaces: FLUSHED,
    by: { module: CORE_MUTANTS, className: 'TakesAnyWriteForAnEntry' },
    breaks: ['durable before acknowledged'],
    withinSeeds: 2000,
  },
  {
    name: 'H36: read before the first commit',
    rule: '23',
    replaces: REPLICATOR,
    by: { module: `${HERE}/replicators`, className: 'ServesBeforeItsFirstCommit' },
    breaks: ['linearizable'],
    withinSeeds: 200,
  },
  {
    name: 'H37: read by a lease that was handed over',
    rule: '25',
    replaces: GROUP,
    by: { module: `${HERE}/groups`, className: 'ReadsOnAfterHandingOver' },
    breaks: ['linearizable'],
    withinSeeds: 1000,
  },
  {
    name: 'H41: seat given before the first commit',
    rule: '22',
    replaces: SENDER,
    by: { module: `${HERE}/senders`, className: 'ChangesTheVotersBeforeItsFirstCommit' },
    breaks: ['one seat at a time'],
    withinSeeds: 500,
  },
  {
    name: 'H45: a voter never learns that it is one',
    rule: '22',
    replaces: CONFIGURATION,
    by: { module: `${HERE}/configurations`, className: 'NeverLearnsOfItsSeat' },
    breaks: ['a lost disk counts again'],
    withinSeeds: 50,
  },
  {
    name: 'H51: never stands for its entries',
    rule: '25',
    replaces: ELIGIBILITY,
    by: { module: `${HERE}/eligibilities`, className: 'NeverStandsForItsEntries' },
    breaks: ['all is well after healing'],
    withinSeeds: 1000,
  },
  {
    name: 'H52: repeated command applied again',
    rule: '26',
    replaces: COMMANDS,
    by: { module: `${HERE}/commands`, className: 'AppliesRepeatedCommands' },
    breaks: ['applied at most once'],
    withinSeeds: 200,
  },
];
