import { causeText, GraftError } from '../../base/errors.js';
import { describe, type GroupNumber } from '../../base/names.js';
import { type DatabaseOwnership, DatabaseRules } from '../../core/host/database-rules.js';
import type { LogCondition } from '../../core/host/host-io.js';
import { readContent } from '../../replica/log/replica-log.js';
import {
  type DatabaseLocation,
  managedDatabaseOf,
  type ResumeDatabase,
} from '../../replica/machine/persistent/managed-database.js';
import type { PersistentStateMachine } from '../../replica/machine/persistent/persistent-state-machine.js';
import { warn } from '../../runtime/warnings.js';
import type { StoredLog } from '../../storage/segments/log-storage.js';
import { snapshotStreamsOf } from '../../storage/segments/snapshot-streams.js';
import type { SharedLog } from '../../storage/shared/host-storage.js';
import { decodeBookmark, logIdOf } from '../../wire/replica/persistent-formats.js';
import type { Reconciler } from '../catalogue/reconciler.js';
import type { StartCheck } from './start-check.js';

export interface GroupDatabaseDeps {
  readonly log: SharedLog;
  readonly reconciler: Reconciler;
  readonly deleteDatabase?: ((id: string, name: string) => unknown) | undefined;
  readonly deletesById: boolean;
  report(name: string, error: GraftError): void;
}

/** A copy, as far as its database is concerned. */
export interface DatabaseCopy {
  readonly number: GroupNumber;
  readonly name: string;
  readonly lastMachine: StartCheck['accepted'];
  findMachine(): Promise<PersistentStateMachine<unknown, unknown> | undefined>;
}

export const DATABASES_GUIDE = 'docs/guide/replicas.md#databases-of-groups';

/** Tells the application to delete the databases of persistent machines (docs/internals/replication.md, rule 52). */
export class GroupDatabases {
  readonly #deps: GroupDatabaseDeps;
  readonly #rules = new DatabaseRules();
  readonly #locations = new WeakMap<DatabaseCopy, DatabaseLocation>();
  /** The end of the last opening or deletion at each path that has one in progress. */
  readonly #queues = new Map<string, Promise<unknown>>();
  #hasSeenSharing = false;
  #hasWarned = false;

  constructor(deps: GroupDatabaseDeps) {
    this.#deps = deps;
  }

  /** See `DatabaseGate.openDatabase`. */
  open(copy: DatabaseCopy, location: DatabaseLocation | undefined, resume: ResumeDatabase): Promise<void> {
    this.#locate(copy, location);
    const onForeign = (): void => {
      this.#hasSeenSharing = true;
    };
    if (!this.#mayBeShared(copy)) return resume(onForeign);
    return this.exclusively(copy, () => resume(onForeign));
  }

  /**
   * Call it when the core has decided to delete a local replica, and before its log is removed, so that it is repeated after
   * a crash. The caller retries if it rejects.
   */
  async delete(copy: DatabaseCopy): Promise<void> {
    const { number: group, name } = copy;
    const { log, reconciler, report } = this.#deps;
    if (!log.has(group)) return;
    const { id, condition } = await this.inspect(group);
    if (!reconciler.core.mayDeleteDatabase(name, group, condition) || id === undefined) {
      const text = `its log was corrupt, so its database, whose id begins with "${group}-", is kept: it may be the last copy`;
      report(name, new GraftError('LOG_CORRUPT', text));
      return;
    }
    if (!this.#mayBeShared(copy)) return await this.#callDelete(copy, id);
    const readBookmark = await this.#findReader(copy, id);
    await this.exclusively(copy, async () => {
      const found = readBookmark && (await identify(id, readBookmark));
      // Another process may have the directory by now. The log stays, so the next start repeats the deletion.
      if (reconciler.isStopped) throw new GraftError('NODE_CLOSED', 'the host has closed');
      if (found === undefined || this.#rules.mayDelete(found.ownership)) return await this.#callDelete(copy, id);
      const text = `deleteDatabase() was not called for ${id} of group ${describe(name)}: ${found.text}`;
      const advice = `Delete it yourself only if no group uses it (${DATABASES_GUIDE})`;
      warn(new GraftError('STATE_MACHINE_FAILED', `${text}. ${advice}`));
    });
  }

  /**
   * Runs one opening or deletion at a time for each path, so that no copy claims a database between the check and the deletion.
   * The path of a user's own machine is unknown, and the group's name stands in for it. File systems may ignore case.
   */
  protected async exclusively(copy: DatabaseCopy, action: () => Promise<void>): Promise<void> {
    const key = (this.#locations.get(copy)?.path ?? copy.name).toLowerCase();
    const done = this.#queues.get(key)?.then(action, action) ?? action();
    this.#queues.set(key, done);
    await done.finally(() => this.#queues.get(key) === done && this.#queues.delete(key));
  }

  #mayBeShared(copy: DatabaseCopy): boolean {
    const hasIdInPath = this.#locations.get(copy)?.hasId;
    return this.#rules.mayBeShared({
      hasIdInPath,
      deletesById: this.#deps.deletesById,
      hasSeenSharing: this.#hasSeenSharing,
    });
  }

  #locate(copy: DatabaseCopy, location: DatabaseLocation | undefined): void {
    if (location === undefined) return;
    this.#locations.set(copy, location);
    if (location.hasId || this.#hasWarned) return;
    this.#hasSeenSharing = true;
    this.#hasWarned = true;
    const text = `folderOf() returned ${location.path} for group ${describe(copy.name)}, without the id that it was given`;
    const advice = `Such a group cannot be restored with replace: rename the folders of all groups (${DATABASES_GUIDE})`;
    warn(new GraftError('INVALID_OPTION', `${text}. ${advice}`));
  }

  /** Returns what reads the bookmark at the copy's path, or undefined if its machine shows that there is no need to. */
  async #findReader(copy: DatabaseCopy, id: string): Promise<(() => Promise<string | undefined>) | undefined> {
    try {
      // `start` is the last resort, since the application may take its call for the start of the live group of this name.
      const machine = copy.lastMachine ? copy.lastMachine.persistent : await copy.findMachine();
      this.#locate(copy, managedDatabaseOf(machine)?.locate?.(id));
      const location = this.#locations.get(copy);
      if (location !== undefined) return this.#mayBeShared(copy) ? location.readBookmark : undefined;
      if (machine === undefined) return undefined;
      // A closed machine may be unable to open again.
      return () => bookmarkOf(machine, id).catch(async () => bookmarkOf((await copy.findMachine()) ?? machine, id));
    } catch (error) {
      return () => Promise.reject(error);
    }
  }

  async #callDelete({ name }: DatabaseCopy, id: string): Promise<void> {
    const { deleteDatabase, report } = this.#deps;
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

async function bookmarkOf(machine: PersistentStateMachine<unknown, unknown>, id: string): Promise<string | undefined> {
  const bookmark = await machine.open(id);
  await machine.close();
  return bookmark;
}

async function identify(
  id: string,
  readBookmark: () => Promise<string | undefined>,
): Promise<{ readonly ownership: DatabaseOwnership; readonly text?: string }> {
  try {
    const bookmark = await readBookmark();
    if (bookmark === undefined) return { ownership: 'empty' };
    const owner = decodeBookmark(bookmark)?.logId;
    if (owner === id) return { ownership: 'own' };
    return { ownership: 'foreign', text: `the database at its path belongs to ${owner ?? 'an unknown log'}` };
  } catch (cause) {
    return { ownership: 'unknown', text: `the database at its path may be that of another copy (${causeText(cause)})` };
  }
}
