import { causeText, GraftError } from '../../base/errors.js';
import type { GroupNumber } from '../../base/names.js';
import type { LogCondition } from '../../core/host/host-io.js';
import { readContent } from '../../replica/log/replica-log.js';
import type { StoredLog } from '../../storage/segments/log-storage.js';
import { snapshotStreamsOf } from '../../storage/segments/snapshot-streams.js';
import type { SharedLog } from '../../storage/shared/host-storage.js';
import { logIdOf } from '../../wire/replica/persistent-formats.js';
import type { Reconciler } from '../catalogue/reconciler.js';

export interface GroupDatabaseDeps {
  readonly log: SharedLog;
  readonly reconciler: Reconciler;
  readonly deleteDatabase?: ((id: string, name: string) => unknown) | undefined;
  report(name: string, error: GraftError): void;
}

/** Tells the application to delete the databases of persistent machines (docs/internals/replication.md, rule 52). */
export class GroupDatabases {
  readonly #deps: GroupDatabaseDeps;

  constructor(deps: GroupDatabaseDeps) {
    this.#deps = deps;
  }

  /**
   * Call it when the core has decided to delete a local replica, and before its log is removed, so that it is repeated after
   * a crash. The caller retries if it rejects.
   */
  async delete(group: GroupNumber, name: string): Promise<void> {
    const { log, deleteDatabase, reconciler, report } = this.#deps;
    if (!log.has(group)) return;
    const { id, condition } = await this.inspect(group);
    if (!reconciler.core.mayDeleteDatabase(name, group, condition) || id === undefined) {
      const text = `its log was corrupt, so its database, whose id begins with "${group}-", is kept: it may be the last copy`;
      report(name, new GraftError('LOG_CORRUPT', text));
      return;
    }
    try {
      await deleteDatabase?.(id, name);
    } catch (cause) {
      const text = `deleteDatabase() failed for ${id}, and is retried every second: ${causeText(cause)}`;
      const error = new GraftError('HANDLER_FAILED', text, { cause });
      report(name, error);
      throw error;
    }
  }

  /** Fails with `LOG_LOCKED` until the replica has closed its log, which it does after its database. */
  protected async inspect(
    group: GroupNumber,
  ): Promise<{ readonly id: string | undefined; readonly condition: LogCondition }> {
    const { log } = this.#deps;
    const ports = { createStorageId: () => log.storageId, written: () => undefined, failed: () => undefined };
    let stored: StoredLog | undefined;
    try {
      stored = await log.storageOf(group).open(ports);
      const snapshot = await snapshotStreamsOf(stored).open();
      await readContent(stored, snapshot).finally(() => snapshot?.close());
      return { id: logIdOf(stored.storageId, group), condition: 'intact' };
    } catch (error) {
      if (!(error instanceof GraftError && error.code === 'LOG_CORRUPT')) throw error;
      return { id: stored && logIdOf(stored.storageId, group), condition: 'corrupt' };
    } finally {
      await stored?.close();
    }
  }
}
