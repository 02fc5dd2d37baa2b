import type { BackupProgress, SnapshotStream } from '../base/backups.ts';
import { GraftError } from '../base/errors.ts';
import { isCount, isRecord } from '../base/json.ts';
import { describe, type NodeId } from '../base/names.ts';
import { checkOptions, type OptionTable, ofType, oneOf } from '../base/options.ts';
import { ABORT_SIGNAL } from '../runtime/timeouts.ts';
import { warn } from '../runtime/warnings.ts';
import type { NodeReport } from '../transport/control/node-report.ts';
import type { AdminClient } from './admin-client.ts';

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

function mostComplete(members: readonly NodeReport[]): NodeReport | undefined {
  const applied = ({ replica }: NodeReport): number => replica?.appliedIndex ?? 0;
  const withState = members.filter((member) => applied(member) > 0);
  return withState.find(({ isLeader }) => isLeader) ?? withState.sort((one, other) => applied(other) - applied(one))[0];
}

/** Such a state is arbitrarily old and would pass for a recent backup, but it may also be the last copy. */
function warnOfFilling(id: NodeId, group: string | undefined): void {
  const who = group === undefined ? id : `group ${describe(group)} on ${id}`;
  const text = `${who} is still being filled, so its backup may lack any number of writes`;
  warn(new GraftError('BUSY', `${text}: keep the earlier backups, and ask another member if there is one`));
}

/** See `ClusterClient.snapshot`. */
export async function downloadSnapshot(admin: AdminClient, request: SnapshotRequest): Promise<RemoteSnapshot> {
  checkOptions(request, { call: 'snapshot', prefix: '', names: OPTIONS });
  const { from, group, stale, onProgress, limitMs = SNAPSHOT_LIMIT_MS, signal } = request;
  let chosen: NodeReport | undefined;
  const choose = (members: readonly NodeReport[]): NodeReport | undefined => {
    // The status of a host describes its catalogue, and not the group.
    if (stale === true && group === undefined) chosen = mostComplete(members);
    return chosen;
  };
  const { id, result, stream } = await admin.request({
    op: 'snapshot',
    args: { stale, group },
    from,
    choose,
    limitMs,
    timeoutRemedy: 'extendBackupTimeout',
    signal,
  });
  const numberIn = (field: string): number => {
    const value = isRecord(result) ? result[field] : undefined;
    if (isCount(value)) return value;
    throw new GraftError(
      'MALFORMED_MESSAGE',
      `the response of ${id} to a request for a backup lacks the field ${field}`,
    );
  };
  const totalBytes = numberIn('bytes');
  const role = chosen?.replica?.role;
  if (role === 'joining' || role === 'staging' || (isRecord(result) && result['isFilling'] === true))
    warnOfFilling(id, group);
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
