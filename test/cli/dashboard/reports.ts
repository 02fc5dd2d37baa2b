import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { type ClusterStatus, Round } from '../../../src/client/cluster-status.ts';
import type { NodeReport } from '../../../src/transport/control/node-report.ts';

const VOTERS = ['a', 'b', 'c'].map((id) => parseNodeId(id, 'id'));

export type Report = Partial<Omit<NodeReport, 'id' | 'leader' | 'heir'>> & {
  readonly id: string;
  readonly leader?: string;
  readonly heir?: string;
};

/**
 * The status of a cluster of `a`, `b` and `c` at `atMs`. Each named node follows `a`, unless its report says otherwise.
 */
export function statusOf(atMs: number, ...reports: readonly Report[]): ClusterStatus {
  const round = new Round(parseClusterName('jobs'), VOTERS);
  for (const { id, leader, heir, ...rest } of reports) {
    round.add({
      ...{ id: parseNodeId(id, 'id'), version: '3.0.0', voters: VOTERS, size: 3, state: 'FOLLOWER', term: 1 },
      ...{ isLeader: false, leaseLeftMs: 0, priority: 1, observer: false, interop: false, incarnation: 1 },
      ...{ host: undefined, pid: undefined },
      ...{ uptimeMs: 1_000, timings: undefined, measured: undefined, errors: {}, roundTripMs: 2, work: 'none' },
      leader: leader === undefined ? undefined : parseNodeId(leader, 'leader'),
      heir: heir === undefined ? undefined : parseNodeId(heir, 'heir'),
      ...rest,
    });
  }
  return round.end(atMs);
}

/** Reports a node that leads `term`. */
export function leading(id: string, term: number, more: Partial<Report> = {}): Report {
  return { state: 'LEADER', isLeader: true, leaseLeftMs: 400, leader: id, term, ...more, id };
}

/** Reports a node that follows `leader` in `term`. */
export function following(id: string, leader: string, term: number, more: Partial<Report> = {}): Report {
  return { leader, term, ...more, id };
}
