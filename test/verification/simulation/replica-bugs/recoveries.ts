import { type RecoveryPlan, type RecoveryWrite, recoveryRecords } from '../../../../src/replica/core/raft/recovery.ts';

/** Without rule 43 (recovery): the new cluster goes on from the term of the backup. */
export function keepsTheTermInARecovery(plan: RecoveryPlan): RecoveryWrite {
  return recoveryRecords({ ...plan, wallMs: 0 });
}
