import { describeMissingCluster } from '../base/cluster-search.ts';
import type { NodeId } from '../base/names.ts';
import { quorumSize } from '../base/quorum.ts';
import type { NodeReport } from '../transport/control/node-report.ts';

const RUNBOOK = 'docs/operations/recovery.md';

/**
 * Explains why replicas have no leader, if too few voters still have their log (docs/internals/replication.md, rule 43,
 * recovery). A voter that responds with an empty directory has lost its log. One that does not respond may only be down,
 * which only the operator can know.
 */
export function lostMajority(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  // A new directory may have received entries from the last leader, and still cannot vote.
  const survivors = nodes
    .filter(({ replica }) => (replica?.lastIndex ?? 0) > 0 && replica?.role !== 'joining')
    .map(({ id }) => id);
  if (nodes.some(({ isLeader }) => isLeader)) return [];
  if (survivors.length === 0) return missingCluster(nodes, voters);
  if (voters === undefined) return [];
  const absent = voters.filter((voter) => !survivors.includes(voter));
  const emptied = absent.filter((voter) => nodes.some(({ id, replica }) => id === voter && replica?.counts === false));
  const silent = absent.filter((voter) => !nodes.some(({ id }) => id === voter));
  const spare = voters.length - quorumSize(voters.length);
  if (emptied.length + silent.length <= spare) return [];
  const where = survivors.length === 1 ? survivors.join() : `the one of ${survivors.join(', ')} with the newest log`;
  const advice = `stop all replicas, and run graft force-new-cluster --dir DIR on ${where} (${RUNBOOK})`;
  return [
    emptied.length > spare
      ? `a majority is lost: the directories of ${emptied.join(', ')} are empty. Unless the originals come back, ${advice}`
      : `no majority has its log: start ${silent.join(', ')}. If the directories are lost for good, ${advice}`,
  ];
}

/** All directories are empty at a first start too, so this is a problem only if a member expects an existing cluster. */
function missingCluster(nodes: readonly NodeReport[], voters: readonly NodeId[] = []): readonly string[] {
  if (!nodes.some(({ replica }) => replica?.awaitsCluster)) return [];
  const empty = nodes.map(({ id }) => id);
  return [describeMissingCluster({ empty, silent: voters.filter((voter) => !empty.includes(voter)) })];
}
