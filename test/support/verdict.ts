import { verdictMessages } from '../../src/base/verdict.ts';
import { Round } from '../../src/client/cluster-status.ts';
import { clusterVerdict } from '../../src/client/cluster-verdict.ts';
import type { NodeStatus } from '../../src/election/node/status.ts';

/** Returns the severity and the messages that `graft status` derives from these nodes, in one line. */
export function verdictOf(statuses: readonly NodeStatus[]): string {
  const round = new Round(statuses[0].cluster, undefined);
  for (const status of statuses) round.add({ incarnation: 1, roundTripMs: 0, ...status });
  const verdict = clusterVerdict(round.end(0));
  return [verdict.severity, ...verdictMessages(verdict)].join('; ');
}
