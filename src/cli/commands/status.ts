import { type CallLimit, type ClusterClient, STATUS_LIMIT_MS } from '../../client/cluster-client.js';
import type { ClusterStatus } from '../../client/cluster-status.js';
import { mayBeStalled, STALL_MS } from '../../client/stall-watch.js';
import { pause } from '../../runtime/timeouts.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit-codes.js';
import { askingFlags, openClient } from '../flags/cluster-flags.js';
import { statusLines } from '../text/status-view.js';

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
