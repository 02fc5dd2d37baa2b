import { STATUS_LIMIT_MS } from '../../client/cluster-client.js';
import type { CallLimit, ClusterClient, ClusterStatus } from '../../client/index.js';
import { mayBeStalled, STALL_MS } from '../../client/problems.js';
import { parsePoolName } from '../../core/pool/ids.js';
import { VoterClient } from '../../pool/client/pool-client.js';
import {
  isDegraded,
  lacksLeader,
  missingOf,
  type PoolOverview,
  poolTroublesOf,
} from '../../pool/client/pool-overview.js';
import { pause } from '../../runtime/timeouts.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit.js';
import { askingFlags, openClient } from '../flags/cluster-flags.js';
import {
  askingPoolFlags,
  createQueryDriver,
  openPoolClient,
  POOL_TRANSPORT_FLAGS,
  readTimeoutFlag,
  TIMEOUT_FLAG,
} from '../flags/pool-flags.js';
import { statusLines } from '../text/cluster-text.js';
import { overviewLines, voterLines } from '../text/pool-text.js';

/** Milliseconds between two rounds while a node may be stalled. */
const RECHECK_MS = 100;

export const statusCommand: Command = {
  summary: 'shows every node of a cluster, and the leader',
  usage: '--cluster NAME [options]',
  details:
    'Asks every node for its status, and lists the voters that do not answer. It has no vote, and does not need the\n' +
    'permissions of a node (docs/reference/nats.md has those that it needs).',
  examples: [
    'graft status --cluster reports',
    'graft status -c reports --voters a,b,c --server nats://n1:4222,nats://n2:4222 --creds ops.creds',
    'graft status -c reports --json | jq .leader',
    'graft status -c reports >/dev/null || page somebody        # 0 only when all is well',
  ],
  flags: askingFlags(STATUS_LIMIT_MS),
  exits: ['noLeader', 'degraded', 'unreachable'],
  async run(call) {
    await using client = await openClient(call);
    const status = await settledStatus(client, { limitMs: call.given.durationMs('timeout'), signal: call.signal });
    if (call.terminal.json) call.terminal.value(status);
    else for (const line of statusLines(status, call.terminal)) call.terminal.line(line);
    return exitCodeFor(status);
  },
};

/** Asks again while a node lags, until it has made progress or counts as stalled. */
async function settledStatus(client: ClusterClient, limit: CallLimit): Promise<ClusterStatus> {
  const first = await client.status(limit);
  const endMs = performance.now() + STALL_MS;
  let status = first;
  let askedMs = 0;
  while (askedMs < endMs && mayBeStalled(first, status)) {
    await pause(RECHECK_MS, limit.signal);
    askedMs = performance.now();
    status = await client.status(limit);
  }
  return status;
}

export function exitCodeFor({ leader, missingCount, troubles }: ClusterStatus): number {
  if (leader === undefined) return EXIT.noLeader;
  return missingCount > 0 || troubles.length > 0 ? EXIT.degraded : EXIT.done;
}

export const poolStatusCommand: Command = {
  summary: 'shows the elections of a pool, their leaders, and the voters',
  usage: '--pool NAME [options]',
  details:
    'Asks the voters; with --jetstream, the members. The permission of the service is enough. `promise left` is the time for\n' +
    'which a majority of the voters keeps its promise to a leader that has fallen silent.',
  examples: [
    'graft status --pool orders',
    'graft status --pool orders --jetstream',
    'graft status --pool orders --json | jq ".elections[].leader"',
  ],
  flags: askingPoolFlags(),
  exits: ['noLeader', 'degraded', 'unreachable'],
  async run(call) {
    const pool = parsePoolName(call.given.required('pool'));
    await using poolClient = await openPoolClient(call, pool);
    const overview = await poolClient.overview(pool, { timeoutMs: readTimeoutFlag(call.given), signal: call.signal });
    if (call.terminal.json) call.terminal.value(overview);
    else for (const line of overviewLines(overview, call.terminal)) call.terminal.line(line);
    return poolExitCodeFor(overview);
  },
};

export const votersStatusCommand: Command = {
  summary: 'shows the voters of all pools',
  usage: '[options]',
  details:
    'Asks the voters, with their own permission. `in step for` is the time for which a voter has been standing by every\n' +
    'leader that it hears. A rolling update may restart the next voter when this has reached --promise.',
  examples: ['graft voters status', 'graft voters status >/dev/null || page somebody    # 0 only when all vote'],
  flags: [{ title: 'How it asks', flags: TIMEOUT_FLAG }, ...POOL_TRANSPORT_FLAGS],
  exits: ['degraded', 'unreachable'],
  async run(call) {
    const { given, terminal, signal } = call;
    await using poolClient = await VoterClient.open(await createQueryDriver(call), undefined, call.signal);
    const reports = await poolClient.reports({ timeoutMs: readTimeoutFlag(given), signal });
    const [missing, troubles] = [missingOf(reports), poolTroublesOf(reports)];
    const voters = reports.map(({ kind: _kind, asker: _asker, ...voter }) => voter);
    if (terminal.json) terminal.value({ voters, missing, troubles });
    else for (const line of voterLines({ voters, notInStep: [], missing, troubles }, terminal)) terminal.line(line);
    return missing.length + troubles.length > 0 ? EXIT.degraded : EXIT.done;
  },
};

export function poolExitCodeFor(overview: PoolOverview): number {
  if (lacksLeader(overview)) return EXIT.noLeader;
  return isDegraded(overview) ? EXIT.degraded : EXIT.done;
}
