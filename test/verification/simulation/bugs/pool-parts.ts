import { GroupCommit, type GroupCommitDeps } from '../../../../src/storage/wal/group-commit.js';

// Parts of a voter. Each leaves one duty undone, and is otherwise the real thing.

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
