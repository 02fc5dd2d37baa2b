import { quorumSize } from '../../base/quorum.ts';
import { degraded, type Finding, type HealthVerdict, noAnswerText, outage, verdictFrom } from '../../base/verdict.ts';
import { scheduleFinding } from '../../schedule/core/schedule-finding.ts';
import type { ElectionProblem } from './election-problems.ts';
import type { PoolOverview } from './pool-overview.ts';
import { isShardOf, type SpreadOverview } from './spread-overview.ts';
import { hasVoterSet } from './voter-health.ts';

/** The worst finding decides the headline. */
const HEADLINES = {
  noMembers: 'The pool has no members',
  workFailing: 'Work is failing',
  shardsLeaderless: 'Shards have no leader',
  noLeader: 'An election has no leader',
  noCandidate: 'An election has no candidate',
  scheduleBlocked: 'A schedule is blocked',
  scheduleOverdue: 'A schedule is overdue',
  scheduleFailed: 'A scheduled job has failed',
  noQuorum: 'The voters have no quorum',
  voterDown: 'A voter is down',
  serverDown: 'A server is down',
  voterLagging: 'The pool is degraded',
  reported: 'The pool is degraded',
  shardsMoving: 'Shards are moving',
  singleVoter: 'The pool depends on a single voter',
} as const;

type PoolCode = keyof typeof HEADLINES;
type Findings = readonly Finding<PoolCode>[];
type Backend = Pick<PoolOverview, 'voters' | 'servers' | 'missing' | 'notInStep' | 'troubles'>;

/** The findings that no other field of the JSON output lists. */
const TROUBLES: readonly PoolCode[] = [
  'noMembers',
  'noCandidate',
  'reported',
  'scheduleBlocked',
  'scheduleOverdue',
  'scheduleFailed',
];
/** A finding names at most this many elections. */
const MAX_NAMED = 5;

/**
 * Judges a pool (docs/internals/status.md).
 * @param handingOver the shard groups that were fully led a moment ago, which only a caller that polls can know. Their
 * shards count as moving, since each is briefly leaderless during a handover.
 */
export function poolVerdict(
  overview: PoolOverview,
  handingOver: readonly string[] = [],
): HealthVerdict<PoolCode> & { readonly headline: string } {
  const { pool, memberCount, spreads, schedules = [] } = overview;
  const troubles = overview.troubles.filter((text) => !schedules.some(({ problem }) => problem === text));
  // An overview without members explains that in its first message.
  const noMembers = memberCount === 0 ? (troubles.shift() ?? `no voter of pool ${pool} answers`) : undefined;
  const verdict = verdictFrom<PoolCode>([
    ...(noMembers === undefined ? [] : [outage('noMembers', '', noMembers)]),
    ...failingWork(workProblemsOf(overview)),
    ...spreads.flatMap((spread) => unevenShards(spread, overview, handingOver)),
    ...leaderlessElections(overview),
    ...orphanedElections(overview),
    ...schedules.flatMap((schedule) => scheduleFinding(schedule) ?? []),
    ...backendVerdict({ ...overview, troubles }).findings,
  ]);
  const lacksVoterSet = overview.voters.length > 0 && !hasVoterSet(overview.voters);
  const [worst] = verdict.findings;
  const allLed = spreads.length > 0 ? 'All shards are led, evenly' : 'All elections are led';
  const healthy = overview.electionCount === 0 ? 'The pool has no elections' : allLed;
  return { ...verdict, headline: worst === undefined ? healthy : HEADLINES[lacksVoterSet ? 'noQuorum' : worst.code] };
}

/** The part of the verdict that concerns one election or shard, from an overview that was queried for it. */
export function electionVerdict(overview: PoolOverview, name: string): HealthVerdict<PoolCode> {
  const { elections, schedules = [] } = overview;
  const isLed = elections.some(({ election, leader }) => election === name && leader !== undefined);
  return verdictFrom<PoolCode>([
    ...(isLed ? [] : [outage('noLeader', name, `nobody leads ${name}`)]),
    ...failingWork(workProblemsOf(overview)),
    ...schedules.filter((each) => each.name === name).flatMap((schedule) => scheduleFinding(schedule) ?? []),
  ]);
}

/** The part of the verdict that concerns the voters, or the servers of the bucket. */
export function backendVerdict(backend: Backend): HealthVerdict<PoolCode> {
  const { servers, notInStep, troubles } = backend;
  return verdictFrom<PoolCode>([
    ...(servers === undefined ? voterFindings(backend) : serverFindings(backend)),
    ...troubles.map((text) => degraded('reported', '', text)),
    ...notInStep.map(({ voter, reason }) => degraded('voterLagging', voter, `${voter} is not in step: it ${reason}`)),
  ]);
}

/** The `troubles` of the JSON output. */
export function listedTroubles({ findings }: HealthVerdict<PoolCode>): readonly string[] {
  return findings.filter(({ code }) => TROUBLES.includes(code)).map(({ text }) => text);
}

/** The problems of elections, except those that a finding about the election's schedule explains. */
export function workProblemsOf({ problems, schedules = [] }: PoolOverview): readonly ElectionProblem[] {
  const explained = new Set(schedules.map((schedule) => scheduleFinding(schedule)?.subject));
  return problems.filter(({ election }) => !explained.has(election));
}

function failingWork(problems: readonly ElectionProblem[]): Findings {
  const failing = problems.filter(({ isFailing }) => isFailing);
  if (failing.length === 0) return [];
  const subject = namesOf(failing);
  const finding = failing.some(({ isLeaderless }) => isLeaderless) ? outage : degraded;
  return [finding('workFailing', subject, `the work of ${subject} is failing`)];
}

function unevenShards(spread: SpreadOverview, { elections }: PoolOverview, handingOver: readonly string[]): Findings {
  const { group, leaderless, toMove } = spread;
  // Voters count each member's shards, so the counts can add up while no majority agrees on one shard.
  const lacksLeader =
    leaderless > 0 || elections.some(({ election, leader }) => leader === undefined && isShardOf([spread], election));
  if (lacksLeader && !handingOver.includes(group)) {
    return [outage('shardsLeaderless', group, `group ${group} has shards without a leader`)];
  }
  if (!lacksLeader && toMove === 0) return [];
  return [{ code: 'shardsMoving', severity: 'notice', subject: group, text: `shards of group ${group} are moving` }];
}

function leaderlessElections({ elections, spreads }: PoolOverview): Findings {
  const subject = namesOf(
    elections.filter(({ election, leader }) => leader === undefined && !isShardOf(spreads, election)),
  );
  return subject === '' ? [] : [outage('noLeader', subject, `nobody leads ${subject}`)];
}

function orphanedElections({ orphaned = [], memberCount }: PoolOverview): Findings {
  if (orphaned.length === 0 || memberCount === 0) return [];
  const subject = namesOf(orphaned.map((election) => ({ election })));
  const text =
    `nobody leads ${subject}: the last candidate is dead or drained. Start or resume a member, or retire the work ` +
    '(docs/operations/health.md#work-without-a-candidate)';
  return [outage('noCandidate', subject, text)];
}

function voterFindings({ voters, missing }: Backend): Findings {
  const running = voters.filter(({ membership }) => membership !== 'replaced');
  if (missing.length === 0) {
    if (running.length !== 1) return [];
    return [{ code: 'singleVoter', severity: 'notice', subject: '', text: 'there is only one voter' }];
  }
  const [subject, them] = [missing.join(', '), missing.length === 1 ? 'it' : 'them'];
  const start = `${noAnswerText('voter', missing)}: start ${them}`;
  if (voters.filter(({ votes }) => votes).length < quorumSize(running.length + missing.length)) {
    return [degraded('noQuorum', subject, start)];
  }
  const commands = missing.map((voter) => `graft voters remove --id ${voter}`).join('; ');
  // Two voters tolerate no failure either.
  const replace = running.length < 3 ? ', and add a replacement' : '';
  const text = `${start}. If the loss is permanent, remove ${them} while there is a quorum (${commands})${replace}`;
  return [degraded('voterDown', subject, text)];
}

function serverFindings({ missing }: Backend): Findings {
  if (missing.length === 0) return [];
  const advice = `start or replace ${missing.length === 1 ? 'it' : 'them'}, since the bucket needs a majority of its servers`;
  return [degraded('serverDown', missing.join(', '), `${noAnswerText('server', missing)}: ${advice}`)];
}

function namesOf(elections: readonly { readonly election: string }[]): string {
  const names = elections.slice(0, MAX_NAMED).map(({ election }) => election);
  return names.join(', ') + (elections.length > MAX_NAMED ? ' and more' : '');
}
