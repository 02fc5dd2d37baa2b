import { shortLine } from '../../base/printable.ts';
import { verdictMessages } from '../../base/verdict.ts';
import type { ElectionProblem } from '../../pool/client/election-problems.ts';
import type { PoolOverview } from '../../pool/client/pool-overview.ts';
import {
  backendVerdict,
  electionVerdict,
  listedTroubles,
  poolVerdict,
  workProblemsOf,
} from '../../pool/client/pool-verdict.ts';
import { isShardOf, type SpreadOverview } from '../../pool/client/spread-overview.ts';
import { MAX_METADATA_LENGTH } from '../../pool/core/profile.ts';
import { fitLines, fitTable } from '../output/fit.ts';
import type { Terminal } from '../output/terminal.ts';
import { scheduleLines } from './schedule-text.ts';
import { brief, elapsed } from './time-text.ts';
import { warningLines } from './verdict-text.ts';

const MAX_SHOWN_PROBLEMS = 20;

/** Why a voter does not vote. */
const NOT_VOTING: Readonly<Record<PoolOverview['voters'][number]['membership'], string>> = {
  meeting: 'not yet',
  joining: 'joining',
  listed: 'not yet',
  replaced: 'was replaced',
};

/** Renders the status of a pool for the terminal. */
export function overviewLines(overview: PoolOverview, terminal: Terminal): readonly string[] {
  const { pool, memberCount, electionCount, elections, spreads, voters, servers } = overview;
  // Shards are counted, and named only if they have a problem.
  const listed = elections.filter(({ election }) => !isShardOf(spreads, election));
  const draining = overview.members.filter(({ isDraining }) => isDraining).map(({ member }) => member);
  const counted = spreads.reduce((sum, { shards }) => sum + shards, 0);
  const unnamed = Math.max(0, electionCount - listed.length - counted);
  const lines = [
    `${terminal.paint('bold', pool)}: ${count(memberCount, 'member')}, ${count(electionCount, 'election')}`,
    ...(draining.length > 0 ? [terminal.paint('yellow', `draining: ${draining.join(', ')}`)] : []),
    ...spreads.flatMap((spread) => ['', ...spreadLines(spread, terminal)]),
    '',
    ...problemLines(overview, terminal),
    ...(listed.length === 0
      ? []
      : fitTable(
          [
            [
              'election',
              'leader',
              'term',
              ...(servers === undefined ? ['promise left', 'voters'] : ['lease left']),
            ].map((heading) => terminal.paint('dim', heading)),
            ...listed.map(({ election, leader, term, promiseLeftMs, standingBy }) => [
              election,
              leader === undefined ? terminal.paint('red', 'nobody') : terminal.paint('green', leader),
              leader === undefined && servers !== undefined ? '' : String(term),
              leader === undefined ? '' : brief(promiseLeftMs),
              leader === undefined || servers !== undefined
                ? ''
                : `${standingBy} of ${voters.length + overview.missing.length}`,
            ]),
          ],
          terminal.width,
        )),
    ...(unnamed > 0 ? [`and ${count(unnamed, 'more election')}`] : []),
    ...(listed.length + unnamed > 0 ? [''] : []),
    ...scheduleLines(overview.schedules, terminal, overview.omittedSchedules),
    ...(servers === undefined ? voterTable(overview, terminal) : serverTable(servers, terminal)),
    ...warningLines(verdictMessages(poolVerdict(overview)), terminal),
  ];
  return fitLines(lines, terminal.width);
}

/** The problems that the table of elections does not show. */
export function shownProblemsOf(overview: PoolOverview): readonly ElectionProblem[] {
  return workProblemsOf(overview).filter(
    ({ election, lastFailure }) => lastFailure !== undefined || isShardOf(overview.spreads, election),
  );
}

function problemLines(overview: PoolOverview, terminal: Terminal): readonly string[] {
  const problems = shownProblemsOf(overview);
  if (problems.length === 0) return [];
  const rows = problems.slice(0, MAX_SHOWN_PROBLEMS).map((problem) => {
    const colour = problem.isLeaderless || problem.isFailing ? 'red' : 'yellow';
    return [problem.election, terminal.paint(colour, problemText(problem)), lastFailureText(problem)];
  });
  return [
    ...fitTable(
      [['needs attention', 'state', 'last error'].map((heading) => terminal.paint('dim', heading)), ...rows],
      terminal.width,
    ),
    ...(problems.length > MAX_SHOWN_PROBLEMS ? ['and more: see --json, or name one with --election'] : []),
    '',
  ];
}

export function problemText({ isLeaderless, isFailing }: ElectionProblem): string {
  if (isFailing) return isLeaderless ? 'failing, no leader' : 'failing';
  return isLeaderless ? 'no leader' : 'failed recently';
}

export function lastFailureText({ lastFailure }: ElectionProblem): string {
  if (lastFailure === undefined) return '';
  return `${elapsed(lastFailure.agoMs)} ago on ${lastFailure.member}: ${workErrorText(lastFailure)}`;
}

export function workErrorText({ error }: { readonly error: string }): string {
  return error === '' ? 'the work makes no progress' : error;
}

/** Renders all that is known about one election or shard, from an overview that was queried for it. */
export function electionLines(overview: PoolOverview, election: string, terminal: Terminal): readonly string[] {
  const { pool, elections, members, troubles, schedules = [] } = overview;
  const [problem] = workProblemsOf(overview);
  const state = elections.find((each) => each.election === election);
  const { metadata = {} } = members.find(({ session }) => session === state?.session) ?? {};
  const draining = members.filter(({ isDraining }) => isDraining).map(({ member }) => member);
  const nobody = state === undefined ? `nobody: no member of pool ${pool} campaigns for it` : 'nobody';
  const rows = [
    ['leader', state?.leader === undefined ? terminal.paint('red', nobody) : `${state.leader}, term ${state.term}`],
    ['metadata', Object.keys(metadata).length === 0 ? '' : shortLine(JSON.stringify(metadata), MAX_METADATA_LENGTH)],
    ['state', problem === undefined ? '' : problemText(problem)],
    ['last error', problem === undefined ? '' : lastFailureText(problem)],
    ['draining', state?.leader === undefined ? draining.join(', ') : ''],
  ];
  const schedule = schedules.filter(({ name }) => name === election);
  const own = listedTroubles(electionVerdict(overview, election));
  const lines = [
    terminal.paint('bold', election),
    ...fitTable(
      rows
        .filter(([, value]) => value !== '')
        .map(([name = '', value = '']) => [`  ${terminal.paint('dim', name)}`, value]),
      terminal.width,
    ),
    ...['', ...scheduleLines(schedule, terminal)].slice(0, -1),
    ...warningLines([...own, ...troubles.filter((text) => text !== schedule[0]?.problem)], terminal),
  ];
  return fitLines(lines, terminal.width);
}

type Voters = Pick<PoolOverview, 'voters' | 'notInStep' | 'missing' | 'troubles'>;

export function voterLines(voters: Voters, terminal: Terminal): readonly string[] {
  const warnings = warningLines(verdictMessages(backendVerdict(voters)), terminal);
  return fitLines([...voterTable(voters, terminal), ...warnings], terminal.width);
}

function voterTable({ voters, notInStep, missing }: Voters, terminal: Terminal): readonly string[] {
  const lagging = new Set(notInStep.map(({ voter }) => voter));
  return fitTable(
    [
      ['', 'voter', 'votes', 'in step for', 'version'].map((heading) => terminal.paint('dim', heading)),
      ...voters.map(({ voter, votes, membership, inStepMs, version }) => [
        votes ? terminal.paint('green', '●') : '○',
        voter,
        votes ? 'yes' : terminal.paint('yellow', NOT_VOTING[membership]),
        votes && !lagging.has(voter) ? elapsed(inStepMs) : '',
        version,
      ]),
      ...missing.map((voter) => ['✗', voter, terminal.paint('red', 'no answer')]),
    ],
    terminal.width,
  );
}

/** Renders the servers that hold the bucket. */
function serverTable(servers: NonNullable<PoolOverview['servers']>, terminal: Terminal): readonly string[] {
  const rows = servers.map(({ server, leads, answers }) => [
    answers ? terminal.paint('green', leads ? '●' : '○') : '✗',
    server,
    answers ? (leads ? 'takes the writes' : 'follows') : terminal.paint('red', 'no answer'),
  ]);
  const headings = ['', 'server', 'role'].map((heading) => terminal.paint('dim', heading));
  return rows.length > 0 ? fitTable([headings, ...rows], terminal.width) : [];
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`;
}

/** The length of the bar of a member that leads its fair share. */
const SHARE_LENGTH = 24;
/** The maximum length of a bar, in fair shares. */
const MAX_SHARES = 2;
const MAX_BARS = 40;

/** Draws a bar for each member's shards, with a line at the fair share, so that an uneven spread shows at a glance. */
export function spreadLines(spread: SpreadOverview, terminal: Terminal): readonly string[] {
  const { group, shards, holders } = spread;
  const share = Math.max(1, shards) / Math.max(1, activeCount(spread));
  const shown = holders.slice(0, MAX_BARS);
  const rows = shown.map(({ member, led, isDraining }) => [
    `  ${member}`,
    String(led).padStart(6),
    isDraining ? terminal.paint('yellow', 'draining') : bar(led / share, terminal),
  ]);
  const more = holders.length - shown.length;
  return [
    `${terminal.paint('bold', group)}: ${sizeText(spread)}, ${state(spread, terminal)}`,
    ...fitTable(rows, terminal.width),
    ...(more > 0 ? [`  and ${grouped(more)} more members`] : []),
  ];
}

function state(spread: SpreadOverview, terminal: Terminal): string {
  const colour = spread.leaderless > 0 ? 'red' : spread.toMove > 0 ? 'yellow' : 'green';
  return terminal.paint(colour, spreadText(spread));
}

/** Says how many shards are spread over how many members. */
export function sizeText(spread: SpreadOverview): string {
  const active = activeCount(spread);
  const draining = spread.holders.length - active;
  const members = active === 1 ? 'one member' : `${grouped(active)} members`;
  return `${grouped(spread.shards)} shards over ${members}${draining > 0 ? ` (and ${grouped(draining)} draining)` : ''}`;
}

/** Summarises how far the spread is from even. */
export function spreadText(spread: SpreadOverview): string {
  const { shards, leaderless, toMove } = spread;
  const open = [
    ...(leaderless > 0 ? [`${grouped(leaderless)} without a leader`] : []),
    ...(toMove > 0 ? [`${grouped(toMove)} still to move`] : []),
  ];
  if (open.length > 0) return open.join(', ');
  const members = Math.max(1, activeCount(spread));
  const least = Math.floor(shards / members);
  const each = shards % members === 0 ? grouped(least) : `${grouped(least)} or ${grouped(least + 1)}`;
  return `evenly spread: ${each} each`;
}

function activeCount({ holders }: SpreadOverview): number {
  return holders.filter(({ isDraining }) => isDraining !== true).length;
}

/** @param shares the number of fair shares that a member leads. */
function bar(shares: number, terminal: Terminal): string {
  const length = Math.round(Math.min(shares, MAX_SHARES) * SHARE_LENGTH);
  const within = Math.min(length, SHARE_LENGTH);
  const missing = '·'.repeat(SHARE_LENGTH - within);
  const surplus = '█'.repeat(length - within);
  return `${terminal.paint('green', '█'.repeat(within))}${terminal.paint('dim', missing)}│${terminal.paint('yellow', surplus)}`;
}

function grouped(count: number): string {
  return count.toLocaleString('en');
}
