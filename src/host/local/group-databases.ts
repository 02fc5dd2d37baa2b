import { sep } from 'node:path';
import { causeText, GraftError } from '../../base/errors.ts';
import { describe, type GroupNumber } from '../../base/names.ts';
import { LogView } from '../../replica/core/replication/log-view.ts';
import { readContent } from '../../replica/log/replica-log.ts';
import {
  type DatabaseLocation,
  managedDatabaseOf,
  type ResumeDatabase,
} from '../../replica/machine/persistent/managed-database.ts';
import type { PersistentStateMachine } from '../../replica/machine/persistent/persistent-state-machine.ts';
import type { StoredLog } from '../../replica/storage/log-storage.ts';
import { snapshotStreamsOf } from '../../replica/storage/snapshot-streams.ts';
import { decodeBookmark, logIdOf } from '../../replica/wire/persistent-formats.ts';
import { warn } from '../../runtime/warnings.ts';
import type { Catalogue } from '../catalogue/catalogue.ts';
import type { Reconciler } from '../catalogue/reconciler.ts';
import {
  type DatabaseClaim,
  type DatabaseFacts,
  type DatabaseOwnership,
  DatabaseRules,
} from '../core/database-rules.ts';
import type { LogCondition } from '../core/host-io.ts';
import type { SharedLog } from '../storage/host-storage.ts';
import { DATABASES_GUIDE, type StartCheck } from './start-check.ts';

export interface GroupDatabaseDeps {
  readonly log: SharedLog;
  readonly catalogue: Catalogue;
  readonly reconciler: Reconciler;
  readonly deleteDatabase?: ((id: string, name: string) => unknown) | undefined;
  report(name: string, error: GraftError): void;
}

/** A copy, as far as its database is concerned. */
export interface DatabaseCopy {
  readonly number: GroupNumber;
  readonly name: string;
  readonly lastMachine: StartCheck['accepted'];
  findMachine(): Promise<PersistentStateMachine<unknown, unknown> | undefined>;
}

/** Tells the application to delete the databases of persistent machines (docs/internals/replication.md, rule 52). */
export class GroupDatabases {
  readonly #deps: GroupDatabaseDeps;
  readonly #copies: ReadonlyMap<GroupNumber, DatabaseCopy>;
  readonly #rules = new DatabaseRules();
  readonly #locations = new WeakMap<DatabaseCopy, DatabaseLocation>();
  /** The copies that may have a database, with their folded names. */
  readonly #holders = new WeakMap<DatabaseCopy, string>();
  /** The copies whose last opening has succeeded, until the first attempt to delete their database. */
  readonly #opened = new WeakSet<DatabaseCopy>();
  /** The end of the last opening or deletion for each folded name and each path that has one in progress. */
  readonly #queues = new Map<string, Promise<unknown>>();
  #hasSeenIdInPath = false;
  #hasSeenSharing = false;
  #hasWarned = false;

  constructor(deps: GroupDatabaseDeps, copies: ReadonlyMap<GroupNumber, DatabaseCopy>) {
    this.#deps = deps;
    this.#copies = copies;
  }

  /** Call it for each copy that an earlier process has left. */
  addHolder(copy: DatabaseCopy): void {
    this.#holders.set(copy, foldName(copy.name));
  }

  /** See `DatabaseGate.openDatabase`. */
  open(copy: DatabaseCopy, location: DatabaseLocation | undefined, resume: ResumeDatabase): Promise<void> {
    this.#locate(copy, location);
    const open = async (): Promise<void> => {
      this.#opened.delete(copy);
      await resume(() => {
        this.#hasSeenSharing = true;
      });
      this.#opened.add(copy);
      this.addHolder(copy);
    };
    if (!this.#mayBeShared(copy)) return open();
    return this.exclusively(foldName(copy.name), () => this.exclusively(this.#pathOf(copy), open));
  }

  /**
   * Call it when the core has decided to delete a local replica, and before its log is removed, so that it is repeated after
   * a crash. The caller retries if it rejects.
   */
  async delete(copy: DatabaseCopy): Promise<void> {
    const { number: group, name } = copy;
    const { log, reconciler, report } = this.#deps;
    if (!log.has(group)) return;
    const { id, condition, hasRun = false } = await this.inspect(group);
    if (!reconciler.core.mayDeleteDatabase(name, group, condition) || id === undefined) {
      const text = `its log was corrupt, so its database, whose id begins with "${group}-", is kept: it may be the last copy`;
      report(name, new GraftError('LOG_CORRUPT', text));
      return;
    }
    if (!this.#mayBeShared(copy)) return await this.#callDelete(copy, id);
    await this.exclusively(foldName(name), () => this.#checkAndDelete(copy, id, hasRun));
  }

  async #checkAndDelete(copy: DatabaseCopy, id: string, hasRun: boolean): Promise<void> {
    const wasOpen = this.#opened.delete(copy);
    const isObserved = wasOpen || this.#hasSeenIdInPath;
    const claim = (): DatabaseClaim => ({ hasRun: hasRun || wasOpen, hasRival: this.#hasRival(copy), isObserved });
    const isSkipped = this.#rules.maySkipCheck(this.#factsOf(copy), claim());
    const readBookmark = isSkipped ? undefined : await this.#findReader(copy, id);
    await this.exclusively(this.#pathOf(copy), async () => {
      const found = readBookmark && (await identify(id, readBookmark));
      // Another process may have the directory by now. The log stays, so the next start repeats the deletion.
      if (this.#deps.reconciler.isStopped) throw new GraftError('NODE_CLOSED', 'the host has closed');
      if (found === undefined || this.#rules.mayDelete(found.ownership, claim()))
        return await this.#callDelete(copy, id);
      const text = `deleteDatabase() was not called for ${id} of group ${describe(copy.name)}: ${found.text}`;
      const advice = `Delete it yourself only if no group uses it (${DATABASES_GUIDE})`;
      this.#warn(new GraftError('STATE_MACHINE_FAILED', `${text}. ${advice}`));
    });
  }

  /** Runs one action at a time for each key, so that no copy claims a database between the check and the deletion. */
  protected async exclusively(key: string | undefined, action: () => Promise<void>): Promise<void> {
    if (key === undefined) return await action();
    const done = this.#queues.get(key)?.then(action, action) ?? action();
    this.#queues.set(key, done);
    await done.finally(() => this.#queues.get(key) === done && this.#queues.delete(key));
  }

  /** Undefined for a user's own machine. File systems may ignore case. */
  #pathOf(copy: DatabaseCopy): string | undefined {
    return this.#locations.get(copy)?.path.toLowerCase().concat(sep);
  }

  #hasRival(copy: DatabaseCopy): boolean {
    const [name, prefix, path] = [foldName(copy.name), `${copy.name}/`, this.#pathOf(copy)];
    return [...this.#copies.values()].some((other) => {
      const otherName = this.#holders.get(other);
      if (other === copy || otherName === undefined) return false;
      return otherName === name || other.name.startsWith(prefix) || (path && this.#pathOf(other)?.startsWith(path));
    });
  }

  #mayBeShared(copy: DatabaseCopy): boolean {
    return this.#rules.mayBeShared(this.#factsOf(copy));
  }

  #factsOf(copy: DatabaseCopy): DatabaseFacts {
    return { hasIdInPath: this.#locations.get(copy)?.hasId, hasSeenSharing: this.#hasSeenSharing };
  }

  #locate(copy: DatabaseCopy, location: DatabaseLocation | undefined): void {
    if (location === undefined) return;
    this.#locations.set(copy, location);
    this.#hasSeenIdInPath ||= location.hasId;
    if (location.hasId || this.#hasWarned) return;
    this.#hasSeenSharing = true;
    this.#hasWarned = true;
    const text = `folderOf() returned ${location.path} for group ${describe(copy.name)}, without the id that it was given`;
    const advice = `Such a group cannot be restored with replace: rename the folders of all groups (${DATABASES_GUIDE})`;
    this.#warn(new GraftError('INVALID_OPTION', `${text}. ${advice}`));
  }

  /** It does not go to `asyncError`, where a program may treat it as fatal. */
  #warn(error: GraftError): void {
    warn(error);
    this.#deps.catalogue.control.reporter.log('warn', error.message, { code: error.code });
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
  ): Promise<{ readonly id: string | undefined; readonly condition: LogCondition; readonly hasRun?: boolean }> {
    const { log } = this.#deps;
    const ports = { createStorageId: () => log.storageId, written: () => undefined, failed: () => undefined };
    let stored: StoredLog | undefined;
    try {
      stored = await log.storageOf(group).open(ports);
      const snapshot = await snapshotStreamsOf(stored).open();
      const content = await readContent(stored, snapshot).finally(() => snapshot?.close());
      // A replica gets entries only once its database is open. A restore writes one before that, in the term of its recovery.
      const hasRun = new LogView(content.log).last.term > (content.voters?.roster?.recoveredAtMs ?? 0);
      return { id: logIdOf(stored.storageId, group), condition: 'intact', hasRun };
    } catch (error) {
      if (!(error instanceof GraftError && error.code === 'LOG_CORRUPT')) throw error;
      return { id: stored && logIdOf(stored.storageId, group), condition: 'corrupt' };
    } finally {
      await stored?.close();
    }
  }
}

/** Drops what applications and file systems commonly lose when a name becomes a path: case, accents and punctuation. */
function foldName(name: string): string {
  return name
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, '');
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
    const text = owner ? `the database at its path belongs to ${owner}` : `its path contains ${describe(bookmark)}`;
    return { ownership: 'foreign', text };
  } catch (cause) {
    return { ownership: 'unknown', text: `the database at its path may be that of another copy (${causeText(cause)})` };
  }
}
