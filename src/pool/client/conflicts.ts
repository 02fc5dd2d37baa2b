import type { NodeId } from '../../base/names.js';
import { describeBucket, isSameBucket } from '../../core/pool/jetstream/other-buckets.js';
import type { MemberReport } from '../../wire/pool/bucket-json.js';
import type { Report } from '../../wire/pool/control.js';

/** Returns the voters of other sets that any of these reports names (rule P13, voter sets). */
export function foreignVotersOf(reports: readonly Report[]): readonly NodeId[] {
  return [...new Set(reports.flatMap(({ foreignVoters = [] }) => foreignVoters))].sort();
}

/** Describes foreign voters and clones, with the remedy. */
export function conflictsOf(reports: readonly Report[]): readonly string[] {
  const foreign = foreignVotersOf(reports);
  const clones = reports
    .filter(({ isDuplicate }) => isDuplicate)
    .map(
      ({ voter }) => `DUPLICATE_ID: two processes run with the directory of ${voter}, and neither votes: stop the copy`,
    );
  if (foreign.length === 0) return clones;
  return [
    `FOREIGN_VOTER: another voter set uses this NATS account (${foreign.join(', ')}): stop the one that does not belong here`,
    ...clones,
  ];
}

/** Returns one problem that members have with their bucket, if there is any. Usually all of them have the same. */
export function bucketTroubleOf(reports: readonly MemberReport[]): readonly string[] {
  const [reported] = reports.flatMap(({ trouble }) => trouble ?? []).sort();
  if (reported !== undefined) return [reported];
  // Members report a second bucket only after a promise.
  const users = reports.flatMap(({ member, bucket }) => (bucket === undefined ? [] : [{ member, bucket }]));
  const [one] = users.sort((a, b) => a.bucket.id - b.bucket.id);
  const other = one && users.find(({ bucket }) => !isSameBucket(bucket, one.bucket));
  if (one === undefined || other === undefined) return [];
  return [
    `${one.member} uses ${describeBucket(one.bucket)}, but ${other.member} uses ${describeBucket(other.bucket)}: give ` +
      'all members the same bucket and JetStream domain (jetstreamDomain, --js-domain)',
  ];
}
