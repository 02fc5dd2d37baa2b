import { GroupLedger } from '../../../../src/pool/core/balance/group-ledger.ts';
import { Fitness } from '../../../../src/pool/core/fitness.ts';
import { Elections } from '../../../../src/pool/core/voter/elections.ts';
import { GroupCommit, type GroupCommitDeps } from '../../../../src/storage/wal/group-commit.ts';

// Parts of a voter or member. Each leaves one duty undone, and is otherwise the real thing.

/** Without rule P1 (votes): a write that has failed is taken for one that has succeeded. */
export class CommitThatIgnoresFailures<Item> extends GroupCommit<Item> {
  constructor(ports: GroupCommitDeps<Item>) {
    const { append, rewrite } = ports;
    super({
      ...ports,
      append: (records) => append(records).catch(() => undefined),
      rewrite: rewrite && (() => rewrite().catch(() => undefined)),
    });
  }
}

/** Without rules P15 and J15, as in release 0.6: a member asks for its share however late the responses are. */
export class AlwaysFit extends Fitness {
  override lapse(): void {}
}

/** A member asks for its share again after every lapse, as soon as a response is in time. */
export class FitWithoutBackoff extends Fitness {
  protected override nextBackoffMs(): number {
    return 0;
  }
}

/** Each process of a crash loop inherits the shards of the one before. */
export class LedgerThatIgnoresCrashLoops extends GroupLedger {
  override noteExpiry(): void {}
}

/** Without rule P7: each repeat of a leave makes its sender eligible for the next invitation. */
export class ElectionsThatCountRepeatedLeaves extends Elections {
  override leave(session, election, nowMs): void {
    const known = this.get(election);
    if (known?.sessions.has(session.session) === false) known.invited.delete(session.session);
    super.leave(session, election, nowMs);
  }
}
