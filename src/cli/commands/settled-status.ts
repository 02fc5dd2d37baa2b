// Repeats a status query where one round cannot tell a fault from a healthy cluster.
import type { CallLimit, ClusterClient, ClusterStatus } from '../../client/index.ts';
import { mayBeStalled, STALL_MS } from '../../client/problems.ts';
import { followerTimeoutMs } from '../../client/silent-leader.ts';
import { pause } from '../../runtime/timeouts.ts';

/** The polling interval while a node may be stalled or dead. */
const RECHECK_MS = 100;
/** The longest wait for followers to notice that their leader has died. It is enough for the relaxed timings. */
const MAX_CONFIRM_MS = 10_000;

/** Polls again while the leader is silent, until its followers would have noticed its death. */
export async function confirmedStatus(client: ClusterClient, limit: CallLimit): Promise<ClusterStatus> {
  let status = await client.status(limit);
  const endMs = performance.now() + Math.min(MAX_CONFIRM_MS, followerTimeoutMs(status.nodes));
  let askedMs = 0;
  while (askedMs < endMs && status.silentLeader !== undefined) {
    await pause(RECHECK_MS, limit.signal);
    askedMs = performance.now();
    status = await client.status(limit);
  }
  return status;
}

/** Polls again while a replica lags, until it has made progress or counts as stalled. */
export async function settledStatus(client: ClusterClient, limit: CallLimit): Promise<ClusterStatus> {
  const first = await confirmedStatus(client, limit);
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
