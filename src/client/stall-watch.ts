import type { NodeReport } from '../transport/control/node-report.js';
import type { ClusterStatus } from './cluster-status.js';

/** A node is stalled when it has failed to keep up with the leader, without any progress, for this many milliseconds. */
export const STALL_MS = 2_000;

/**
 * Finds nodes that answer the client but do not keep up with the leader: they do not hear it, or their log has stopped. One
 * round cannot show that. Every handover leaves nodes without the new leader for a moment, and under load every replica is
 * a few entries behind. So this compares rounds.
 */
export class StallWatch {
  /** The time at which each lag was first seen. */
  #sinceMs: ReadonlyMap<string, number> = new Map();

  /** Returns `status` with a trouble for each stalled node. `nowMs` is monotonic. */
  take(status: ClusterStatus, nowMs: number): ClusterStatus {
    const lags = lagsIn(status);
    this.#sinceMs = new Map([...lags.keys()].map((key) => [key, this.#sinceMs.get(key) ?? nowMs]));
    const stalled = [...lags].filter(([key]) => nowMs - (this.#sinceMs.get(key) ?? nowMs) >= STALL_MS);
    return { ...status, troubles: [...status.troubles, ...new Set(stalled.map(([, text]) => text))] };
  }
}

/** Tells whether a node that lagged in the round `before` has made no progress since. */
export function mayBeStalled(before: ClusterStatus, now: ClusterStatus): boolean {
  const lagged = lagsIn(before);
  return [...lagsIn(now).keys()].some((key) => lagged.has(key));
}

/** Returns a description of each lag, under a key that changes when the node makes progress or restarts. */
function lagsIn({ nodes, leader }: ClusterStatus): ReadonlyMap<string, string> {
  const leading = nodes.find(({ id, isLeader }) => isLeader && id === leader);
  if (leading === undefined) return new Map();
  return new Map(
    nodes.flatMap((node) => {
      const lag = lagOf(node, leading);
      return lag === undefined ? [] : [[`${node.id} ${node.incarnation} ${lag.position}`, lag.text] as const];
    }),
  );
}

function lagOf(node: NodeReport, leading: NodeReport): Record<'position' | 'text', string> | undefined {
  const { id, leader, replica } = node;
  if (id !== leading.id && leader !== leading.id) {
    const text = `${id} does not hear the leader ${leading.id}: check the connection between them`;
    return { position: `term ${leading.term}`, text };
  }
  const log = leading.replica;
  if (log === undefined || replica?.counts !== true) return undefined;
  // A follower cannot apply more than the leader has committed, and is not to blame for the rest.
  if (replica.appliedIndex >= (node === leading ? log.lastIndex : log.commitIndex)) return undefined;
  const text =
    node === leading
      ? `${id} leads, and its new entries are not committed and applied: check the disks, and limits on message size`
      : `${id} is behind the leader and makes no progress: check its disk, and its connection to the leader`;
  return { position: `index ${replica.appliedIndex}`, text };
}
