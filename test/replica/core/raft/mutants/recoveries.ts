import type { Message } from '../../../../../src/base/messages.ts';
import type { SeatList } from '../../../../../src/replica/core/membership/seats.ts';
import { RAFT_PARTS, RaftGroup } from '../../../../../src/replica/core/raft/raft-group.ts';
import type { RaftGroupOptions } from '../../../../../src/replica/core/raft/raft-state.ts';
import {
  type RecoveryPlan,
  type RecoveryWrite,
  recoveryRecords,
} from '../../../../../src/replica/core/raft/recovery.ts';
import { type ForeignVerdict, type LedBy, Succession } from '../../../../../src/replica/core/raft/succession.ts';
import type { ReplicaMessage } from '../../../../../src/replica/core/replication/messages.ts';

// Recoveries and RaftGroups that each lack one part of rule 43 (recovery).

/** The new cluster goes on from the term of the survivor or the backup. */
export function keepsTheTerm(plan: RecoveryPlan): RecoveryWrite {
  return recoveryRecords({ ...plan, wallMs: 0 });
}

/** Forcing drops the last entry, which the survivor does not know to be committed. */
export function dropsTheLastEntry(plan: RecoveryPlan): RecoveryWrite {
  const { index, term } = plan.last;
  const write = recoveryRecords({ ...plan, last: { index: index - 1, term } });
  return plan.hardState.term === 0
    ? recoveryRecords(plan)
    : { ...write, records: [{ kind: 'truncate', from: index }, ...write.records] };
}

/** Messages of another cluster with the same name count. */
export class HasNoClusterId extends RaftGroup {
  override admits(): boolean {
    return true;
  }
}

function groupWith(Mutant: typeof Succession): typeof RaftGroup {
  const parts = Object.freeze({ ...RAFT_PARTS, succession: (waitMs: number) => new Mutant(waitMs) });
  return class extends RaftGroup {
    constructor(options: RaftGroupOptions) {
      super(options, parts);
    }
  };
}

/** A recovered cluster begins after its wait, whatever it has learned. */
export const NeverYields = groupWith(
  class extends Succession {
    override onForeign(...parameters: Parameters<Succession['onForeign']>): ForeignVerdict {
      return this.isYielding ? { kind: 'none' } : super.onForeign(...parameters);
    }
  },
);

/** The new cluster does not answer the heartbeats of the old one with a notice. */
export const SendsNoNotice = groupWith(
  class extends Succession {
    override onForeign(...parameters: Parameters<Succession['onForeign']>): ForeignVerdict {
      const verdict = super.onForeign(...parameters);
      return verdict.kind === 'notify' || verdict.kind === 'ask' ? { kind: 'none' } : verdict;
    }
  },
);

/** A later recovery replaces a cluster even before it has a leader. */
export const YieldsToAnyRecovery = groupWith(
  class extends Succession {
    override onForeign(message: Message | ReplicaMessage, own: SeatList | undefined, ledBy: LedBy, nowMs: number) {
      const led = message.kind === 'seatNotice' ? { ...message, hasLeader: true } : message;
      return super.onForeign(led, own, ledBy, nowMs);
    }
  },
);

/** A recovered replica takes the answer of an unsure follower for a denial. */
export const IgnoresUnsureAnswers = groupWith(
  class extends Succession {
    override onForeign(message: Message | ReplicaMessage, own: SeatList | undefined, ledBy: LedBy, nowMs: number) {
      const isUnsure = message.kind === 'seatNotice' && message.answer !== undefined;
      return super.onForeign(isUnsure ? { ...message, hasLeader: false } : message, own, ledBy, nowMs);
    }
  },
);

/** A recovered replica begins once an unsure follower has fallen silent. */
export const OutwaitsUnsureAnswers = groupWith(
  class extends Succession {
    protected override hasUnsureReport(): boolean {
      return false;
    }
  },
);

/** A hold lasts only as long as the process. */
export const ForgetsItsHold = groupWith(
  class extends Succession {
    protected override markHeld(list: SeatList): SeatList {
      return list;
    }
  },
);

/** A member that was never stopped closes for a single recovered node. */
export const ObeysASingleNode = groupWith(
  class extends Succession {
    protected override mayBeWorking(): boolean {
      return false;
    }
  },
);
