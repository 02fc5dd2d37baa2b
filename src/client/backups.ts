import type { BackupProgress, SnapshotStream } from '../base/backups.js';
import { GraftError } from '../base/errors.js';
import type { NodeId } from '../base/names.js';
import { checkOptions, type OptionTable, ofType, oneOf } from '../base/options.js';
import { ABORT_SIGNAL } from '../runtime/timeouts.js';
import type { NodeReport } from '../transport/control/node-report.js';
import { isRecord } from '../transport/json.js';
import type { AdminClient } from './admin-client.js';

/** The options of `ClusterClient.snapshot`. */
export interface SnapshotRequest {
  /** The member to ask. Default: the leader, or any that allows it; with `stale`, the one that has applied most. */
  readonly from?: string | undefined;
  /** The group. Required if the members are hosts of many groups, and rejected otherwise. */
  readonly group?: string | undefined;
  /** True to take what that member has applied, without asking a leader. Default false. */
  readonly stale?: boolean | undefined;
  /** Called after each part of the stream has been consumed. */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined;
  /** The timeout in milliseconds for preparing the backup, and then for each part. Default 60 000. */
  readonly limitMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A backup that is being downloaded. Read it once, and begin within 30 s. */
export interface RemoteSnapshot extends SnapshotStream {
  /** The member that it comes from. */
  readonly id: NodeId;
}

export const SNAPSHOT_LIMIT_MS = 60_000;

const OPTIONS: OptionTable<SnapshotRequest> = {
  from: true,
  group: ofType('string', 'give the name of a group'),
  stale: oneOf(true, false),
  onProgress: ofType('function', 'give a function'),
  limitMs: true,
  signal: ABORT_SIGNAL,
};

/** A member that is still being filled has an arbitrarily old state, which would pass for a recent backup. */
function mostComplete(members: readonly NodeReport[]): NodeReport | undefined {
  const applied = ({ replica }: NodeReport): number => replica?.appliedIndex ?? 0;
  const withState = members.filter((member) => applied(member) > 0);
  const filled = withState.filter(({ replica }) => replica?.role !== 'joining' && replica?.role !== 'staging');
  const [filling] = withState;
  if (filling !== undefined && filled.length === 0) {
    const text = `${filling.id} is still being filled, so its state may lack any number of writes`;
    throw new GraftError('BUSY', `${text}: ask another member. If it is the last one, stop it and copy its directory`);
  }
  return filled.find(({ isLeader }) => isLeader) ?? filled.sort((one, other) => applied(other) - applied(one))[0];
}

/** See `ClusterClient.snapshot`. */
export async function downloadSnapshot(admin: AdminClient, request: SnapshotRequest): Promise<RemoteSnapshot> {
  checkOptions(request, { call: 'snapshot', prefix: '', names: OPTIONS });
  const { from, group, stale, onProgress, limitMs = SNAPSHOT_LIMIT_MS, signal } = request;
  // The status of a host describes its catalogue, and not the group.
  const choose = stale === true && group === undefined ? mostComplete : undefined;
  const { id, result, stream } = await admin.request({
    op: 'snapshot',
    args: { stale, group },
    from,
    choose,
    limitMs,
    signal,
  });
  const numberIn = (field: string): number => {
    const value = isRecord(result) ? result[field] : undefined;
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
    throw new GraftError(
      'MALFORMED_MESSAGE',
      `the response of ${id} to a request for a backup lacks the field ${field}`,
    );
  };
  const totalBytes = numberIn('bytes');
  return {
    ...{ id, bytes: totalBytes, index: numberIn('index'), term: numberIn('term') },
    unappliedEntries: numberIn('unappliedEntries'),
    async *[Symbol.asyncIterator]() {
      let bytes = 0;
      for await (const part of stream ?? []) {
        bytes += part.length;
        if (bytes > totalBytes) break;
        yield part;
        onProgress?.({ bytes, totalBytes });
      }
      if (bytes === totalBytes) return;
      throw new GraftError('BACKUP_CORRUPT', `${id} has sent ${bytes} bytes of a backup of ${totalBytes}: try again`);
    },
  };
}
