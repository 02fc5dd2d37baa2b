import { noAnswerText, verdictMessages } from '../../base/verdict.ts';
import type { PoolOverview } from '../../pool/client/pool-overview.ts';
import { poolVerdict } from '../../pool/client/pool-verdict.ts';
import { isShardOf, type SpreadOverview } from '../../pool/client/spread-overview.ts';
import { scheduleFinding } from '../../schedule/core/schedule-finding.ts';
import { byScheduleName } from '../../schedule/core/schedule-status.ts';
import { lastFailureText, problemText, shownProblemsOf, sizeText, spreadText } from '../text/pool-text.ts';
import { scheduleViewOf } from '../text/schedule-text.ts';
import { elapsed } from '../text/time-text.ts';
import { SHOWN_AS } from '../text/verdict-text.ts';
import { FailingSchedules, standsAlone } from './failing-schedules.ts';
import { MemberPresence } from './member-presence.ts';
import type { PastChange, PoolRow, PoolSnapshot, ScheduleView, SpreadView } from './page-protocol.ts';

const MAX_CHANGES = 100;
/** A group whose names are longer in all is too much to read. This allows 100 numbered shards. */
const MAX_NAMES_LENGTH = 400;
const KINDS = { good: 'state', warn: 'trouble', bad: 'silent', unseen: 'obstacle' } as const;

/** The latest overview of a pool, and the changes that led to it. */
export class PoolObservation {
  readonly #sinceMs: number;
  readonly #presence = new MemberPresence();
  readonly #failing = new FailingSchedules();
  #overview: PoolOverview;
  #seenMs: number;
  #moves: ReadonlyMap<string, ShardMoves>;
  #changes: readonly PastChange[] = [];
  /** Why the pool is unreachable, while it is. */
  #obstacle: string | undefined;

  constructor(first: PoolOverview, atMs: number) {
    this.#sinceMs = atMs;
    this.#seenMs = atMs;
    this.#overview = first;
    this.#moves = new Map(first.spreads.map((spread) => [spread.group, new ShardMoves(spread)]));
    this.#presence.take(first, atMs);
    this.take(first, atMs);
  }

  get snapshot(): PoolSnapshot {
    const overview = this.#overview;
    const spreads = [...this.#moves.values()].map((moves) => moves.view(this.#seenMs, overview));
    const isSeen = this.#obstacle === undefined;
    const handingOver = spreads.filter(({ state }) => state.tone !== 'bad').map(({ group }) => group);
    const verdict = poolVerdict(overview, handingOver);
    const headline = { tone: SHOWN_AS[verdict.severity].tone, text: verdict.headline };
    const keepers = backendRows(overview);
    return {
      sinceMs: this.#sinceMs,
      headline: isSeen ? headline : { tone: 'unseen', text: 'Unreachable' },
      counts: poolCounts(overview, isSeen),
      troubles: isSeen ? verdictMessages(verdict) : [`Unreachable, so this is the last known state: ${this.#obstacle}`],
      spreads,
      schedules: scheduleViews(overview),
      omittedSchedules: overview.omittedSchedules ?? 0,
      problems: problemRows(overview),
      hasVoters: overview.servers === undefined,
      keepers: isSeen ? keepers : keepers.map(({ name }) => ({ name, ...SILENT })),
      elections: electionRows(overview),
      changes: this.#changes,
    };
  }

  take(polled: PoolOverview, atMs: number): void {
    if (polled.isUnreachable === true) {
      this.recordOutage(outageText(polled, this.#overview), atMs);
      return;
    }
    const { held, successes } = this.#failing.take(polled.schedules ?? [], atMs);
    const schedules = new Map([...(polled.schedules ?? []), ...held].map((each) => [each.name, each]));
    const overview = { ...polled, schedules: [...schedules.values()].sort(byScheduleName) };
    if (this.#obstacle !== undefined) this.#note([{ atMs, kind: 'troubleOver', text: 'reachable again' }]);
    const backendChanges = changesIn(backendRows(this.#overview), backendRows(overview), atMs);
    if (overview.servers !== undefined && backendChanges.length > 0) this.#excuseMembers();
    this.#note(backendChanges);
    // The shards of a group that has just gone may still be listed.
    const spreads = [...this.#overview.spreads, ...overview.spreads];
    this.#note(changesIn(electionRows(this.#overview), electionRows({ ...overview, spreads }), atMs));
    const [before, after] = [alarmRows(this.#overview), alarmRows(overview)];
    this.#note([...endedAlarms(before, after, successes, atMs), ...changesIn(before, after, atMs), ...successes]);
    this.#note(this.#presence.take(overview, atMs));
    this.#takeSpreads(overview.spreads, atMs);
    this.#overview = overview;
    this.#seenMs = atMs;
    this.#obstacle = undefined;
  }

  recordOutage(obstacle: string, atMs: number): void {
    if (this.#obstacle === undefined) this.#note([{ atMs, kind: 'obstacle', text: 'unreachable' }]);
    this.#obstacle = obstacle;
    this.#excuseMembers();
  }

  #excuseMembers(): void {
    const withdrawn = new Set(this.#presence.recordOutage());
    this.#changes = this.#changes.filter(({ atMs, text }) => atMs !== this.#seenMs || !withdrawn.has(text));
  }

  /** A group is reported only while it has members, so one that appears or vanishes has gained or lost them all. */
  #takeSpreads(spreads: readonly SpreadOverview[], atMs: number): void {
    const all = new Map<string, ShardMoves>();
    for (const spread of spreads) {
      const moves = this.#moves.get(spread.group) ?? new ShardMoves(withoutHolders(spread));
      this.#note(moves.take(spread, atMs));
      all.set(spread.group, moves);
    }
    for (const spread of this.#overview.spreads.filter(({ group }) => !all.has(group))) {
      this.#note(this.#moves.get(spread.group)?.take(withoutHolders(spread), atMs) ?? []);
    }
    this.#moves = all;
  }

  #note(changes: readonly PastChange[]): void {
    this.#changes = [...this.#changes, ...changes].slice(-MAX_CHANGES);
  }
}

/** Only the last response of JetStream has the names of its servers. */
function outageText({ troubles }: PoolOverview, { servers = [] }: PoolOverview): string {
  // The first message is about the members, which cannot be reached without the server.
  const cause = troubles.slice(1).join('; ');
  const unnamed = servers.map(({ server }) => server).filter((server) => !cause.includes(server));
  return unnamed.length === 0 ? cause : `${noAnswerText('server', unnamed)}; ${cause}`;
}

function changesIn(before: readonly PoolRow[], after: readonly PoolRow[], atMs: number): readonly PastChange[] {
  const known = new Map(before.map(({ name, text }) => [name, text]));
  return after
    .filter(({ name, text }) => known.get(name) !== text)
    .map(({ name, tone, text }) => ({ atMs, kind: KINDS[tone], text: `${name} ${text}` }));
}

const SILENT = { tone: 'bad', text: 'does not answer', detail: '' } as const;
const NOT_VOTING: Readonly<Record<PoolOverview['voters'][number]['membership'], string>> = {
  meeting: 'waits for the others',
  joining: 'is joining',
  listed: 'does not vote yet',
  replaced: 'was replaced or removed',
};

/** Returns the line below the headline. */
function poolCounts(overview: PoolOverview, isSeen: boolean): string {
  const { memberCount, electionCount, servers } = overview;
  const keepers = backendRows(overview);
  const all = counted(keepers.length, servers === undefined ? 'voter' : 'server');
  if (!isSeen) return keepers.length > 0 ? `0 of ${all} answer` : '';
  const inStep = keepers.filter(({ tone }) => tone === 'good').length;
  return [
    counted(memberCount, 'member'),
    counted(electionCount, 'election'),
    ...(keepers.length > 0 ? [`${inStep} of ${all} in step`] : []),
  ].join(' · ');
}

/** Returns a row for each voter, or for each server that holds the bucket. */
function backendRows({ voters, notInStep, servers, missing }: PoolOverview): readonly PoolRow[] {
  if (servers !== undefined) {
    return servers.map(({ server: name, answers, leads }) => {
      return answers
        ? { name, tone: 'good', text: leads ? 'takes the writes' : 'follows', detail: '' }
        : { name, ...SILENT };
    });
  }
  const answering = voters.map(({ voter: name, votes, membership, inStepMs, version }): PoolRow => {
    if (!votes) return { name, tone: 'warn', text: NOT_VOTING[membership], detail: `version ${version}` };
    const lag = notInStep.find(({ voter }) => voter === name);
    if (lag !== undefined) return { name, tone: 'warn', text: 'is not in step', detail: lag.reason };
    return { name, tone: 'good', text: 'is in step', detail: `for ${elapsed(inStepMs)}, version ${version}` };
  });
  return [...answering, ...missing.map((name) => ({ name, ...SILENT }))].sort((one, other) =>
    one.name < other.name ? -1 : 1,
  );
}

/** Returns a row for each election that is not a shard. Those without a leader come first. */
function electionRows({ elections, spreads }: PoolOverview): readonly PoolRow[] {
  return elections
    .filter(({ election }) => !isShardOf(spreads, election))
    .sort((one, other) => Number(one.leader !== undefined) - Number(other.leader !== undefined))
    .map(({ election: name, leader, term }) => {
      if (leader === undefined) return { name, tone: 'bad', text: 'has no leader', detail: '' };
      return { name, tone: 'good', text: `is led by ${leader}`, detail: `term ${term}` };
    });
}

/** A status may lack the runs, as that of a 2.0 member does. The member that reports the same error has run the job. */
function scheduleViews({ schedules = [], problems }: PoolOverview): readonly ScheduleView[] {
  const failures = new Map(problems.map(({ election, lastFailure }) => [String(election), lastFailure]));
  return schedules.map((schedule) => {
    const [view, failure] = [scheduleViewOf(schedule), failures.get(schedule.name)];
    return !schedule.runs?.length && failure?.error === view.error ? { ...view, failedOn: failure.member } : view;
  });
}

function problemRows(overview: PoolOverview): readonly PoolRow[] {
  const rows = shownProblemsOf(overview).map((problem): PoolRow => {
    const tone = problem.isFailing || problem.isLeaderless ? 'bad' : 'warn';
    return { name: problem.election, tone, text: problemText(problem), detail: lastFailureText(problem) };
  });
  return [...rows, ...drainingRows(overview)];
}

function drainingRows({ members }: PoolOverview): readonly PoolRow[] {
  const names = new Set(members.filter(({ isDraining }) => isDraining).map(({ member }) => `member ${member}`));
  return [...names].map((name) => ({ name, tone: 'warn', text: 'is draining', detail: '' }));
}

const SCHEDULE_ALARMS = { scheduleFailed: 'has failed', scheduleBlocked: 'is blocked', scheduleOverdue: 'is overdue' };

/** The problems that go into the list of changes. Shards that lack a leader during a move would flood it. */
function alarmRows(overview: PoolOverview): readonly PoolRow[] {
  const { problems, schedules = [] } = overview;
  const warning = (name: string, text: string): PoolRow => ({ name, tone: 'warn', text, detail: '' });
  // A member reports a failure for a minute, even if the schedule has succeeded since.
  const rows = problems
    .filter(
      ({ election, lastFailure }) => lastFailure !== undefined && !schedules.some(({ name }) => name === election),
    )
    .map(({ election }) => warning(election, 'has failed'));
  const findings = schedules.filter(standsAlone).flatMap((schedule) => scheduleFinding(schedule) ?? []);
  for (const { code, subject } of findings) rows.push(warning(`schedule ${subject}`, SCHEDULE_ALARMS[code]));
  const orphaned = poolVerdict(overview)
    .findings.filter(({ code }) => code === 'noCandidate')
    .map(({ subject: name }): PoolRow => ({ name, tone: 'bad', text: 'has no candidate', detail: '' }));
  return [...rows, ...orphaned, ...drainingRows(overview)];
}

/** Leaves out a schedule that has succeeded, since that has a line of its own. */
function endedAlarms(
  before: readonly PoolRow[],
  after: readonly PoolRow[],
  successes: readonly PastChange[],
  atMs: number,
): readonly PastChange[] {
  return before
    .filter(({ name }) => !after.some((row) => row.name === name))
    .filter(({ name }) => !successes.some(({ text }) => text.startsWith(`${name} `)))
    .map(({ name, text }) => ({ atMs, kind: 'troubleOver', text: `the warning "${name} ${text}" has ended` }));
}

function counted(count: number, what: string): string {
  return `${count.toLocaleString('en')} ${what}${count === 1 ? '' : 's'}`;
}

/** How long gains and losses stay visible after a move has ended. */
const SHOWN_FOR_MS = 10_000;
/** Shards are briefly leaderless during a handover. That becomes an alarm only after this time. */
const ALARM_AFTER_MS = 1_000;

/**
 * Follows the moves in one shard group. A move lasts from one even spread to the next. Voters report only how many shards
 * each member leads, so two members that swap shards are not noticed.
 */
class ShardMoves {
  #spread: SpreadOverview;
  /** The spread before the present or the last move. */
  #before: SpreadOverview;
  /** The end of the last move; `Infinity` during a move. */
  #endedMs: number;
  /** The time of the last poll at which every shard had a leader. */
  #allLedMs = Number.NEGATIVE_INFINITY;

  constructor(spread: SpreadOverview) {
    this.#spread = spread;
    this.#before = spread;
    this.#endedMs = isEven(spread) ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  }

  /** Records the next poll, and returns what has changed. */
  take(spread: SpreadOverview, atMs: number): readonly PastChange[] {
    const last = this.#spread;
    this.#spread = spread;
    if (spread.leaderless === 0) this.#allLedMs = atMs;
    const change = (kind: PastChange['kind'], text: string): PastChange => ({
      atMs,
      kind,
      text: `${spread.group}: ${text}`,
    });
    const changes: PastChange[] = [];
    // A whole move may happen between two polls.
    if (isEven(last) && (!isEven(spread) || gains(last, spread) > 0)) {
      this.#before = last;
      this.#endedMs = Number.POSITIVE_INFINITY;
      if (!isEven(spread)) changes.push(change('trouble', spreadText(spread)));
    }
    if (this.#endedMs === Number.POSITIVE_INFINITY && isEven(spread)) {
      this.#endedMs = atMs;
      const moved = gains(this.#before, spread);
      changes.push(change('leader', `${moved > 0 ? `${counted(moved, 'shard')} moved, ` : ''}${spreadText(spread)}`));
    }
    return changes;
  }

  view(atMs: number, { elections }: PoolOverview): SpreadView {
    const spread = this.#spread;
    const { group, shards, leaderless } = spread;
    const before = atMs < this.#endedMs + SHOWN_FOR_MS ? this.#before : spread;
    const all = shards > MAX_NAMES_LENGTH ? [] : elections.filter(({ election }) => isShardOf([spread], election));
    const nameOf = ({ election }: (typeof all)[number]): string => election.slice(group.length + 1);
    const listed = all.map(nameOf).join(', ').length > MAX_NAMES_LENGTH ? [] : all;
    const holders = spread.holders.map((holder) => ({
      ...holder,
      gained: holder.led - ledIn(before, holder.session),
      shardNames: listed
        .filter(({ session }) => session === holder.session)
        .map(nameOf)
        .join(', '),
    }));
    const tone = isEven(spread) ? 'good' : atMs >= this.#allLedMs + ALARM_AFTER_MS ? 'bad' : 'warn';
    return { group, size: sizeText(spread), leaderless, holders, state: { tone, text: spreadText(spread) } };
  }
}

function withoutHolders(spread: SpreadOverview): SpreadOverview {
  return { ...spread, holders: [], leaderless: spread.shards, toMove: 0 };
}

function isEven({ leaderless, toMove }: SpreadOverview): boolean {
  return leaderless + toMove === 0;
}

function ledIn({ holders }: SpreadOverview, session: number): number {
  return holders.find((holder) => holder.session === session)?.led ?? 0;
}

function gains(before: SpreadOverview, after: SpreadOverview): number {
  return after.holders.reduce((sum, { session, led }) => sum + Math.max(0, led - ledIn(before, session)), 0);
}
