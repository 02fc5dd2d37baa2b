import { quorumSize } from '../../../base/quorum.js';
import { isDegraded } from '../../../pool/client/pool-health.js';
import type { PoolOverview } from '../../../pool/client/pool-overview.js';
import { isShardOf } from '../../../pool/client/spread-overview.js';
import { elapsed } from '../../text/time-text.js';
import type { PoolRow, SpreadView, StateView } from '../page-protocol.js';

const SILENT = { tone: 'bad', text: 'does not answer', detail: '' } as const;
const NOT_VOTING: Readonly<Record<PoolOverview['voters'][number]['membership'], string>> = {
  meeting: 'waits for the others',
  joining: 'takes its seat',
  listed: 'does not vote yet',
  replaced: 'was replaced or removed',
};

/** Returns the worst that can be said of the pool. It has no number that keeps changing, since it is read aloud. */
export function poolHeadline(overview: PoolOverview, spreads: readonly SpreadView[]): StateView {
  const tones = spreads.map(({ state }) => state.tone);
  if (overview.memberCount === 0) return { tone: 'bad', text: 'No member is there' };
  if (tones.includes('bad')) return { tone: 'bad', text: 'Shards have no leader' };
  if (electionRows(overview).some(({ tone }) => tone === 'bad'))
    return { tone: 'bad', text: 'An election has no leader' };
  const { voters, missing, servers } = overview;
  const voterCount = voters.filter(({ membership }) => membership !== 'replaced').length + missing.length;
  if (servers === undefined && voters.filter(({ votes }) => votes).length < quorumSize(voterCount)) {
    return { tone: 'bad', text: 'The voters have no quorum' };
  }
  if (tones.includes('warn')) return { tone: 'warn', text: 'Shards are moving' };
  if (isDegraded(overview)) return { tone: 'warn', text: 'The pool is degraded' };
  if (servers === undefined && voterCount === 1) return { tone: 'warn', text: 'The pool depends on a single voter' };
  return { tone: 'good', text: spreads.length > 0 ? 'All shards are led, evenly' : 'All elections are led' };
}

/** Returns the line below the headline. */
export function poolCounts(overview: PoolOverview): string {
  const { memberCount, electionCount, servers } = overview;
  const keepers = keeperRows(overview);
  const inStep = keepers.filter(({ tone }) => tone === 'good').length;
  const ofKeepers = `${inStep} of ${counted(keepers.length, servers === undefined ? 'voter' : 'server')} in step`;
  return [
    counted(memberCount, 'member'),
    counted(electionCount, 'election'),
    ...(keepers.length > 0 ? [ofKeepers] : []),
  ].join(' · ');
}

/** Returns a row for each voter, or for each server that keeps the bucket. */
export function keeperRows({ voters, notInStep, servers, missing }: PoolOverview): readonly PoolRow[] {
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

/** Returns a row for each election that is no shard. Those without a leader come first. */
export function electionRows({ elections, spreads }: PoolOverview): readonly PoolRow[] {
  return elections
    .filter(({ election }) => !isShardOf(spreads, election))
    .sort((one, other) => Number(one.leader !== undefined) - Number(other.leader !== undefined))
    .map(({ election: name, leader, term }) => {
      if (leader === undefined) return { name, tone: 'bad', text: 'has no leader', detail: '' };
      return { name, tone: 'good', text: `is led by ${leader}`, detail: `term ${term}` };
    });
}

export function counted(count: number, what: string): string {
  return `${count.toLocaleString('en')} ${what}${count === 1 ? '' : 's'}`;
}
