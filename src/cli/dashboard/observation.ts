import { changesBetween } from '../../client/changes.js';
import type { ClusterStatus } from '../../client/cluster-status.js';
import type { NodeReport } from '../../transport/control/node-report.js';
import { changeText } from '../text/change-text.js';
import { LeaderHistory } from './leader-history.js';
import type { LeaderPeriod, NodeView, PastChange, Snapshot } from './page-protocol.js';

const RECENT = 40;
/**
 * The most nodes that a snapshot contains: every voter of the greatest cluster, and some observers. Nobody could read
 * more, and a snapshot is sent several times a second.
 */
const MAX_NODES = 300;
/**
 * The most problems in a snapshot. Somebody who answers in the name of many nodes could invent one for each of them.
 */
const MAX_TROUBLES = 40;
/** The longest text in a snapshot. An invented node could name all the voters that there can be. */
const MAX_TEXT = 400;

const PLAIN = { paint: (_style: string, text: string): string => text };

/** The results of all rounds so far. */
export class Observation {
  readonly #sinceMs: number;
  readonly #history = new LeaderHistory();
  readonly #changes: PastChange[] = [];
  #status: ClusterStatus | undefined;
  #longestLeaseMs = 0;
  #obstacle: string | undefined;

  constructor(sinceMs: number) {
    this.#sinceMs = sinceMs;
  }

  take(status: ClusterStatus): void {
    const { atMs, leader, term } = status;
    if (this.#obstacle !== undefined) this.#note({ atMs, kind: 'appeared', text: 'the cluster can be asked again' });
    this.#obstacle = undefined;
    for (const change of changesBetween(this.#status, status)) {
      this.#note({ atMs, kind: change.kind, text: changeText(change, status, PLAIN) });
    }
    this.#history.take({ kind: kindOf(status), leader: leader ?? null, term }, atMs);
    const isOther = this.#status?.leader !== leader || this.#status?.term !== term;
    this.#longestLeaseMs = Math.max(isOther ? 0 : this.#longestLeaseMs, leaseLeftOf(status));
    this.#status = status;
  }

  /** Notes that nobody can be asked, and why. */
  lose(why: string, atMs: number): void {
    if (this.#obstacle !== why) this.#note({ atMs, kind: 'obstacle', text: why });
    this.#obstacle = why;
    this.#history.take({ kind: 'unseen', leader: null, term: this.#status?.term ?? 0 }, atMs);
  }

  /** @param ageMs milliseconds since the last round was asked. */
  snapshot(atMs: number, ageMs: number): Snapshot {
    const status = this.#status;
    const missing = status?.missing ?? [];
    const nodes = status === undefined ? [] : shownOf(status);
    const periods = this.#history.all;
    return {
      ...{ atMs, ageMs, sinceMs: this.#sinceMs },
      leader: status?.leader ?? null,
      term: status?.term ?? 0,
      longestLeaseMs: this.#longestLeaseMs,
      nodes: nodes.map(viewOf),
      unshownNodes: (status?.nodes.length ?? 0) - nodes.length,
      missing,
      unnamedMissing: (status?.missingCount ?? 0) - missing.length,
      troubles: (status?.troubles ?? []).slice(0, MAX_TROUBLES).map(cut),
      obstacle: this.#obstacle ?? null,
      periods,
      reigns: periods,
      changes: [...this.#changes],
    };
  }

  #note(change: PastChange): void {
    this.#changes.push({ ...change, text: cut(change.text) });
    this.#changes.splice(0, this.#changes.length - RECENT);
  }
}

/** Chooses the nodes to show if there are too many: first the leader, then voters, then observers. */
function shownOf({ nodes, leader }: ClusterStatus): readonly NodeReport[] {
  if (nodes.length <= MAX_NODES) return nodes;
  const rank = ({ id, isLeader, observer }: NodeReport): number => (isLeader && id === leader ? 0 : observer ? 2 : 1);
  return [...nodes].sort((one, other) => rank(one) - rank(other)).slice(0, MAX_NODES);
}

function cut(text: string): string {
  return text.length <= MAX_TEXT ? text : `${text.slice(0, MAX_TEXT - 1)}…`;
}

function kindOf({ leader, nodes }: ClusterStatus): LeaderPeriod['kind'] {
  if (leader !== undefined) return 'leader';
  // If nobody answers, there may still be a leader.
  return nodes.length === 0 ? 'unseen' : 'nobody';
}

/** Returns the rest of the leader's lease; 0 if there is no lease. */
function leaseLeftOf({ nodes, leader }: ClusterStatus): number {
  const leaseLeftMs = nodes.find((node) => node.isLeader && node.id === leader)?.leaseLeftMs ?? 0;
  return Number.isFinite(leaseLeftMs) ? leaseLeftMs : 0;
}

function viewOf(node: NodeReport): NodeView {
  const { id, incarnation, state, term, leader, isLeader, leaseLeftMs, heir, priority, observer, version } = node;
  const { uptimeMs, roundTripMs, work } = node;
  return {
    ...{ id, incarnation, state, term, isLeader, priority, observer, version, uptimeMs, roundTripMs },
    leader: leader ?? null,
    work: work ?? null,
    leaseLeftMs: Number.isFinite(leaseLeftMs) ? leaseLeftMs : null,
    heir: heir ?? null,
    replica: node.replica ?? null,
  };
}
