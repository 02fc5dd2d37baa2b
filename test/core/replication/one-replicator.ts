import { type NodeId, parseNodeId } from '../../../src/base/names.js';
import { Electorate } from '../../../src/core/membership/electorate.js';
import type { ReplicatorStart } from '../../../src/core/replication/replication-state.js';
import { Replicator } from '../../../src/core/replication/replicator.js';

export const [A, B, C] = [parseNodeId('a'), parseNodeId('b'), parseNodeId('c')];
const VOTERS: readonly NodeId[] = [A, B, C];

/** Makes the replicator of one of three voters, which agreed on their directories long ago: 1, 2 and 3. */
export function replicatorOf(id: NodeId, log: ReplicatorStart['log']): Replicator {
  const seats = VOTERS.map((voter, at) => ({ voter, storageId: at + 1 }));
  return new Replicator({
    id,
    electorate: new Electorate({ voters: VOTERS, size: VOTERS.length }),
    resendAfterMs: 100,
    hardState: { term: 1, votedFor: A },
    log,
    snapshotIndex: 0,
    storageId: VOTERS.indexOf(id) + 1,
    voters: { version: 1, seats, isInForce: true },
    snapshotVoters: undefined,
    votersInLog: [],
  });
}
