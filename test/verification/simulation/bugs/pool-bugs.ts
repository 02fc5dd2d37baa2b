import { PROGRESS } from '../unwell/phase.ts';
import type { Bug, ClassAt, SoughtBug } from './bugs.ts';

type Caught = Pick<Bug, 'breaks' | 'firstSeed' | 'withinSeeds'>;

const VOTER: ClassAt = { module: 'src/pool/core/voter/voter-rules', className: 'VoterRules' };
const MEMBER: ClassAt = { module: 'src/pool/core/member/member-rules', className: 'MemberRules' };
const COMMIT: ClassAt = { module: 'src/storage/wal/group-commit', className: 'GroupCommit' };

/** Makes a bug out of a class of test/pool/core/mutants/without.ts. */
function mutant(replaces: ClassAt, className: string, name: string, rule: string, caught: Caught): Bug {
  return { name, rule, replaces, by: { module: 'test/pool/core/mutants/without', className }, ...caught };
}

/** The mutants of pools. The worlds of the first seeds must catch each. No code that ships contains them. */
export const POOL_BUGS: readonly Bug[] = [
  mutant(VOTER, 'WithVotesSeenAtOnce', 'vote seen before it is on disk', 'P1', {
    breaks: ['durable before shown'],
    firstSeed: 1,
    withinSeeds: 20,
  }),
  mutant(VOTER, 'WithVotesConfirmedFromMemory', 'repeated request confirmed during the write', 'P1', {
    breaks: ['durable before shown'],
    firstSeed: 2,
    withinSeeds: 20,
  }),
  {
    name: 'failed write taken for done',
    rule: 'P1',
    replaces: COMMIT,
    by: { module: 'test/verification/simulation/bugs/pool-parts', className: 'CommitThatIgnoresFailures' },
    breaks: ['durable before shown'],
    firstSeed: 2,
    withinSeeds: 100,
  },
  mutant(VOTER, 'WithoutFloor', 'election forgotten without a floor', 'P2', {
    breaks: ['votes are kept'],
    firstSeed: 11,
    withinSeeds: 100,
  }),
  mutant(VOTER, 'WithoutStartWait', 'no wait after restart', 'P4', {
    breaks: ['a quorum is bound to the leader'],
    firstSeed: 25,
    withinSeeds: 200,
  }),
  mutant(VOTER, 'WithEpochsThatOutlivePromises', 'epoch outlives its promise', 'P5', {
    breaks: ['all is well after healing', 'a quorum is bound to the leader'],
    firstSeed: 209,
    withinSeeds: 1000,
  }),
  mutant(MEMBER, 'WithLeaseFromReceipt', 'lease from receipt instead of send', 'P5', {
    breaks: ['a quorum is bound to the leader'],
    firstSeed: 81,
    withinSeeds: 1000,
  }),
  mutant(MEMBER, 'WithAnswersThatRenewAll', 'answer renews all that is led', 'P5', {
    breaks: ['a quorum is bound to the leader'],
    firstSeed: 25,
    withinSeeds: 500,
  }),
  mutant(MEMBER, 'WithWordsOfAnyEpoch', 'answers count whatever their epoch', 'P5', {
    breaks: ['all is well after healing', 'a quorum is bound to the leader'],
    firstSeed: 13,
    withinSeeds: 50,
  }),
  mutant(MEMBER, 'WithoutWallClock', 'wall time does not end a lease', 'P5', {
    breaks: ['a quorum is bound to the leader', 'one leader at a time'],
    firstSeed: 175,
    withinSeeds: 1000,
  }),
  mutant(VOTER, 'WithOldFramesTaken', 'older frames taken', 'P6', {
    breaks: ['all is well after healing', 'a quorum is bound to the leader'],
    firstSeed: 54,
    withinSeeds: 100,
  }),
  mutant(VOTER, 'WithoutMending', 'voter in a newer term follows no leader', 'P6', {
    breaks: ['a quorum is bound to the leader', 'all is well after healing'],
    firstSeed: 2,
    withinSeeds: 1000,
  }),
  mutant(MEMBER, 'WithEndlessCandidacies', 'candidacy without an end', 'P6', {
    breaks: ['all is well after healing'],
    firstSeed: 13,
    withinSeeds: 20,
  }),
  mutant(VOTER, 'WithEpochsEndedByHandover', 'handover ends other promises too', 'P8', {
    breaks: ['a quorum is bound to the leader', 'all is well after healing', 'one leader at a time'],
    firstSeed: 88,
    withinSeeds: 500,
  }),
  mutant(MEMBER, 'WithOnlyTheNumberTakenOver', 'only the number of a newer list taken over', 'P9', {
    breaks: ['all is well after healing'],
    firstSeed: 1,
    withinSeeds: 100,
  }),
  mutant(MEMBER, 'WithTheFirstListForEver', 'members keep the first list of voters', 'P10', {
    breaks: ['all is well after healing'],
    firstSeed: 1,
    withinSeeds: 100,
  }),
  mutant(MEMBER, 'WithoutSurplusHandedOver', 'no shard is handed over', 'P12', {
    breaks: ['shards are spread evenly'],
    firstSeed: 1002,
    withinSeeds: 1200,
  }),
];

const FITNESS: ClassAt = { module: 'src/pool/core/fitness', className: 'Fitness' };
const LEDGER: ClassAt = { module: 'src/pool/core/balance/group-ledger', className: 'GroupLedger' };

function unwell(replaces: ClassAt, className: string, name: string, withinSeeds: number): SoughtBug {
  const by = { module: 'test/verification/simulation/bugs/pool-parts', className };
  return { name, rule: 'P15', replaces, by, breaks: [PROGRESS.name], withinSeeds };
}

/** The mutants that only `--unwell` catches, in both kinds of pool. */
export const UNWELL_POOL_BUGS: readonly SoughtBug[] = [
  unwell(FITNESS, 'AlwaysFit', 'a late member asks for its share', 20),
  unwell(FITNESS, 'FitWithoutBackoff', 'no backoff after repeated lapses', 100),
  unwell(LEDGER, 'LedgerThatIgnoresCrashLoops', 'a crash loop keeps its shards', 500),
];
