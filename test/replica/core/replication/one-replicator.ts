import { type NodeId, parseNodeId } from '../../../../src/base/names.ts';
import { Electorate } from '../../../../src/election/core/electorate.ts';
import { Configuration } from '../../../../src/replica/core/membership/configuration.ts';
import type { LogViewOptions, RecoveredLog } from '../../../../src/replica/core/replication/log-view.ts';
import { Replicator } from '../../../../src/replica/core/replication/replicator.ts';

export const [A, B, C] = [parseNodeId('a'), parseNodeId('b'), parseNodeId('c')];
export const VOTERS: readonly NodeId[] = [A, B, C];
export const EMPTY_LOG: LogViewOptions = { base: { term: 0, index: 0 }, positions: [] };

/** The log of one of three voters, which agreed on their storage ids long ago: 1, 2 and 3. */
export function recoveredLogOf(id: NodeId, log: LogViewOptions): RecoveredLog {
  const seats = VOTERS.map((voter, at) => ({ voter, storageId: at + 1 }));
  return {
    storageId: VOTERS.indexOf(id) + 1,
    hardState: { term: 1, votedFor: A },
    log: { ...log, isRestarted: false },
    snapshotIndex: 0,
    voters: { version: 1, seats, isInForce: true },
    snapshotVoters: undefined,
    votersInLog: [],
  };
}

export function replicatorOf(id: NodeId, log: LogViewOptions): Replicator {
  const recovered = recoveredLogOf(id, log);
  const electorate = new Electorate({ voters: VOTERS, size: VOTERS.length });
  const own = { voter: id, storageId: recovered.storageId };
  const configuration = new Configuration({ electorate, own, written: recovered.voters, inLog: [] });
  return new Replicator({ configuration, resendAfterMs: 100, recovered });
}
