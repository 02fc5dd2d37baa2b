// The mutants of whole replicas. Each file beside this one has the subclasses of one class. If they shared a file, a
// replaced module would import the modules that import it.

import type { ClassAt, SoughtBug } from '../bugs/bugs.ts';
import { drawMemberPlan, type MemberPlan, type Story, storyOf } from '../replicas/member-plan.ts';
import type { ReplicaInvariant } from '../replicas/replica-invariants.ts';
import { hasUnequalTimings } from '../unequal-timings/plan.ts';

const REPLICATOR: ClassAt = { module: 'src/replica/core/replication/replicator', className: 'Replicator' };
const SENDER: ClassAt = { module: 'src/replica/core/replication/entry-sender', className: 'EntrySender' };
const RECEIVER: ClassAt = { module: 'src/replica/core/replication/entry-receiver', className: 'EntryReceiver' };
const FLUSHED: ClassAt = { module: 'src/replica/core/replication/replication-state', className: 'FlushedEntries' };
const CONFIGURATION: ClassAt = { module: 'src/replica/core/membership/configuration', className: 'Configuration' };
const COMMANDS: ClassAt = { module: 'src/replica/core/replication/recent-proposals', className: 'RecentProposals' };
const LOG: ClassAt = { module: 'src/replica/log/replica-log', className: 'ReplicaLog' };
const GROUP: ClassAt = { module: 'src/replica/core/raft/raft-group', className: 'RaftGroup' };
const ELIGIBILITY: ClassAt = { module: 'src/election/node/eligibility', className: 'Eligibility' };
const CHANGES: ClassAt = { module: 'src/replica/core/raft/member-changes', className: 'MemberChanges' };
const EXCHANGE: ClassAt = {
  module: 'src/replica/core/replication/configuration-exchange',
  className: 'ConfigurationExchange',
};
const SENDER_CHECK: ClassAt = { module: 'src/election/core/sender-check', className: 'SenderCheck' };
const FOLLOWER: ClassAt = { module: 'src/election/core/follower-role', className: 'FollowerRole' };
const STATE: ClassAt = { module: 'src/replica/machine/replicated-state', className: 'ReplicatedState' };
const RECOVERY: ClassAt = { module: 'src/replica/core/raft/recovery', className: 'recoveryRecords' };

const HERE = 'test/verification/simulation/replica-bugs';
const CORE_MUTANTS = 'test/replica/core/replication/mutants/without';

interface ReplicaBug extends SoughtBug {
  readonly breaks: readonly ReplicaInvariant[];
  /** Whether a world has what the mutant needs to do harm. */
  readonly fits?: (plan: MemberPlan) => boolean;
}

/** Each name begins with the number of its line in docs/internals/hazards.md. */
const FIXED_MEMBER_BUGS: readonly ReplicaBug[] = [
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
    likelySeed: 115,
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
    likelySeed: 270,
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
    likelySeed: 225,
    fits: ({ maxSyncMs, reads }) => maxSyncMs < 100 && reads === 'lease',
    breaks: ['linearizable'],
    withinSeeds: 1000,
  },
  {
    name: 'H41: seat given before the first commit',
    rule: '22',
    replaces: SENDER,
    by: { module: `${HERE}/senders`, className: 'ChangesTheVotersBeforeItsFirstCommit' },
    likelySeed: 595,
    fits: ({ format }) => format === 1,
    breaks: ['one change at a time'],
    withinSeeds: 500,
  },
  {
    name: 'H45: a voter never learns that it is one',
    rule: '22',
    replaces: CONFIGURATION,
    by: { module: `${HERE}/configurations`, className: 'NeverLearnsOfItsSeat' },
    likelySeed: 25,
    fits: ({ format }) => format === 1,
    breaks: ['a lost disk counts again'],
    withinSeeds: 50,
  },
  {
    name: 'H51: never stands for its entries',
    rule: '25',
    replaces: ELIGIBILITY,
    by: { module: `${HERE}/eligibilities`, className: 'NeverStandsForItsEntries' },
    likelySeed: 855,
    fits: ({ worksAlone }) => worksAlone !== undefined,
    breaks: ['all is well after healing'],
    withinSeeds: 1000,
  },
  {
    name: 'H52: repeated command applied again',
    rule: '26',
    replaces: COMMANDS,
    by: { module: `${HERE}/commands`, className: 'AppliesRepeatedCommands' },
    likelySeed: 25,
    breaks: ['applied at most once'],
    withinSeeds: 200,
  },
];

function within(
  story: Story,
  withinSeeds: number,
  fits?: ReplicaBug['fits'],
): Pick<SoughtBug, 'withinSeeds' | 'isSoughtIn'> {
  return { withinSeeds, isSoughtIn: (seed) => storyOf(seed) === story && fits?.(drawMemberPlan(seed)) !== false };
}

/** No code that ships contains these. */
export const REPLICA_BUGS: readonly ReplicaBug[] = [
  ...FIXED_MEMBER_BUGS.map((bug) => ({ ...bug, ...within('fixed', bug.withinSeeds, bug.fits) })),
  {
    name: 'members by id alone',
    rule: '33',
    replaces: CONFIGURATION,
    by: { module: `${HERE}/configurations`, className: 'CountsMembersByIdAlone' },
    likelySeed: 101,
    breaks: ['committed by a quorum'],
    ...within('changes', 500),
  },
  {
    name: 'two voters at once',
    rule: '34',
    replaces: CHANGES,
    by: { module: `${HERE}/changes`, className: 'PromotesSeveralAtOnce' },
    breaks: ['one vote per change'],
    ...within('growth', 500),
  },
  {
    name: 'a change while one is pending',
    rule: '34',
    replaces: CHANGES,
    by: { module: `${HERE}/changes`, className: 'ChangesWhileOneIsPending' },
    likelySeed: 82,
    breaks: ['one change at a time'],
    ...within('growth', 500),
  },
  {
    name: 'lists count only when committed',
    rule: '34',
    replaces: CONFIGURATION,
    by: { module: `${HERE}/configurations`, className: 'CountsOnlyCommittedLists' },
    breaks: ['committed by a quorum', 'all is well after healing'],
    ...within('growth', 500),
  },
  {
    name: 'a learner grants no lease',
    rule: '35',
    replaces: FOLLOWER,
    by: { module: `${HERE}/followers`, className: 'LearnerGrantsNoLease' },
    likelySeed: 1327,
    breaks: ['leases never overlap'],
    ...within('growth', 500),
  },
  {
    name: 'no check for a quorum',
    rule: '35',
    replaces: CHANGES,
    by: { module: `${HERE}/changes`, className: 'ChangesWithoutAQuorum' },
    likelySeed: 41,
    breaks: ['a change keeps the cluster working'],
    ...within('changes', 500),
  },
  {
    name: 'votes by its own role',
    rule: '36',
    replaces: GROUP,
    by: { module: `${HERE}/groups`, className: 'VotesByItsOwnRole' },
    breaks: ['all is well after healing'],
    ...within('growth', 500),
  },
  {
    name: 'ignores unlisted leaders',
    rule: '36',
    replaces: SENDER_CHECK,
    by: { module: `${HERE}/sender-checks`, className: 'IgnoresUnlistedLeaders' },
    likelySeed: 792,
    breaks: ['all is well after healing'],
    ...within('growth', 500, ({ schedule }) =>
      schedule.some((fault) => 'forMs' in fault && fault.forMs > 10_000 && fault.kind === 'operation'),
    ),
  },
  {
    name: 'promotion without catching up',
    rule: '37',
    replaces: CHANGES,
    by: { module: `${HERE}/changes`, className: 'PromotesWithoutCatchingUp' },
    breaks: ['a change keeps the cluster working'],
    ...within('growth', 500),
  },
  {
    name: 'a leader removes itself',
    rule: '39',
    replaces: CHANGES,
    by: { module: `${HERE}/changes`, className: 'RemovesItself' },
    breaks: ['a change keeps the cluster working'],
    ...within('changes', 500),
    likelySeed: 16,
  },
  {
    name: 'a removed id returns',
    rule: '39',
    replaces: CHANGES,
    by: { module: `${HERE}/changes`, className: 'AddsRemovedMembers' },
    likelySeed: 11,
    breaks: ['removals are asked for, and last'],
    ...within('changes', 500),
  },
  {
    name: 'no cluster id',
    rule: '40',
    replaces: GROUP,
    by: { module: `${HERE}/groups`, className: 'HasNoClusterId' },
    likelySeed: 124,
    breaks: ['one cluster'],
    ...within('recovery', 500),
  },
  {
    name: 'a founder does not ask first',
    rule: '40',
    replaces: EXCHANGE,
    by: { module: `${HERE}/exchanges`, className: 'FoundsAtOnce' },
    likelySeed: 17,
    breaks: ['one cluster'],
    ...within('growth', 500),
  },
  {
    name: 'a founder ignores notices',
    rule: '40',
    replaces: EXCHANGE,
    by: { module: `${HERE}/exchanges`, className: 'FoundsDespiteANotice' },
    likelySeed: 22,
    breaks: ['one cluster'],
    ...within('growth', 500),
  },
  {
    name: 'tokens fall in a recovery',
    rule: '43',
    replaces: RECOVERY,
    by: { module: `${HERE}/recoveries`, className: 'keepsTheTermInARecovery' },
    likelySeed: 84,
    breaks: ['tokens rise', 'one leader per term'],
    ...within('recovery', 500),
  },
  {
    name: 'versions fall in a recovery',
    rule: '43',
    replaces: STATE,
    by: { module: `${HERE}/states`, className: 'KeepsVersionsInARecovery' },
    likelySeed: 14,
    breaks: ['versions rise'],
    ...within('recovery', 500),
  },
  {
    name: 'format 2 too early',
    rule: '45',
    replaces: CHANGES,
    by: { module: `${HERE}/changes`, className: 'UsesFormat2TooEarly' },
    likelySeed: 8,
    breaks: ['format 2 waits for all'],
    ...within('upgrade', 500),
  },
  {
    name: 'own timings presumed for grants',
    rule: '8',
    replaces: { module: 'src/election/core/leader-state', className: 'LeaderState' },
    by: { module: `${HERE}/leader-states`, className: 'PresumesItsOwnTimings' },
    breaks: ['a quorum backs every lease'],
    isSoughtIn: hasUnequalTimings,
    likelySeed: 31,
    withinSeeds: 100,
  },
  {
    name: 'stored grant ignored',
    rule: '7',
    replaces: { module: 'src/election/core/voter-state', className: 'VoterState' },
    by: { module: `${HERE}/voter-states`, className: 'IgnoresTheStoredGrant' },
    breaks: ['grants are kept'],
    isSoughtIn: hasUnequalTimings,
    likelySeed: 70,
    withinSeeds: 100,
  },
];
