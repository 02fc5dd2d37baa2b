import { type ClusterStatus, changesBetween, type NodeReport } from '../../client/index.js';
import { changeText } from '../text/cluster-text.js';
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

/**
 * The number of periods that are kept. A cluster that changes its leader more often has greater problems than its
 * history.
 */
const MAX_PERIODS = 64;

/** The history of leaders, as far as it was observed. */
export class LeaderHistory {
  readonly #past: LeaderPeriod[] = [];

  get all(): readonly LeaderPeriod[] {
    return [...this.#past];
  }

  /** Notes the state from `atMs` on. */
  take(now: Pick<LeaderPeriod, 'kind' | 'leader' | 'term'>, atMs: number): void {
    const last = this.#past.at(-1);
    if (last !== undefined) {
      if (isSame(last, now)) return;
      // A clock that was set back must not make a period end before it began.
      this.#past.splice(-1, 1, { ...last, untilMs: Math.max(last.sinceMs, atMs) });
    }
    this.#past.push({ ...now, sinceMs: atMs, untilMs: null });
    this.#past.splice(0, this.#past.length - MAX_PERIODS);
  }
}

function isSame(
  one: Pick<LeaderPeriod, 'kind' | 'leader' | 'term'>,
  other: Pick<LeaderPeriod, 'kind' | 'leader' | 'term'>,
): boolean {
  if (one.kind !== other.kind) return false;
  // Without a leader, a new term begins no new period.
  return one.kind !== 'leader' || (one.leader === other.leader && one.term === other.term);
}

/**
 * The least limit while every node answers. A node nearby answers sooner, even if its event loop is a little busy, so
 * it is not called silent too early.
 */
const LEAST_WHILE_ALL_ANSWER_MS = 300;
/** The least limit while some node is silent. It is shorter, so that the leader's lease is shown before it is over. */
const LEAST_WHILE_ONE_IS_SILENT_MS = 200;
const ROUND_TRIPS = 4;
/** One round in this many takes the full limit, to notice nodes that have become slow. */
const WHOLE_EVERY = 40;

/**
 * The time limit of a round, in milliseconds. With a voter that is gone, every round takes the whole limit. The answers
 * of the others are as old as that when they are shown, and a lease would be over before anybody sees it. So the limit
 * adapts to the nodes that do answer, with some time to spare.
 */
export class RoundLimit {
  readonly #longestMs: number;
  #nextMs: number;
  #rounds = 0;

  constructor(longestMs: number) {
    this.#longestMs = longestMs;
    this.#nextMs = longestMs;
  }

  get ms(): number {
    return this.#rounds % WHOLE_EVERY === 0 ? this.#longestMs : this.#nextMs;
  }

  learn({ nodes, missingCount }: Pick<ClusterStatus, 'nodes' | 'missingCount'>): void {
    this.#rounds++;
    const leastMs = missingCount === 0 ? LEAST_WHILE_ALL_ANSWER_MS : LEAST_WHILE_ONE_IS_SILENT_MS;
    const slowestMs = Math.max(...nodes.map(({ roundTripMs }) => roundTripMs));
    const neededMs = nodes.length === 0 ? this.#longestMs : Math.max(leastMs, ROUND_TRIPS * slowestMs);
    this.#nextMs = Math.min(this.#longestMs, neededMs);
  }
}
