import type { SnapshotStream } from '../../base/backups.ts';
import { causeText, GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { invalidOption } from '../../base/options.ts';
import { diagnose } from '../../base/remedies.ts';
import type { Administered } from '../../replica/admin.ts';
import type { SnapshotOptions } from '../../replica/backup/backups.ts';
import { forEachAtOnce } from '../../runtime/concurrency.ts';
import { onAbort } from '../../runtime/timeouts.ts';
import { awaitsRestore } from '../core/awaited-groups.ts';
import type { GroupId } from '../core/catalogue-records.ts';
import { unknownGroup } from '../core/catalogue-state.ts';
import { knownVoters } from '../core/refusals.ts';
import { assertOpen, type HostParts, settlingMs } from '../host-parts.ts';
import { notHere } from '../local/local-groups.ts';
import type { GroupCalls } from '../operations/group-calls.ts';
import { type BackupOptions, parseGroupName } from '../options.ts';
import {
  BackupDirectory,
  type GroupFailure,
  type HostBackup,
  type IncompleteGroup,
  type SavedGroup,
} from './backup-directory.ts';
import { BackupTransfers, type GroupSnapshot, type TransferHost } from './backup-transfers.ts';

export interface BackupHost<Group> extends HostParts<Group>, TransferHost {
  readonly calls: GroupCalls<Group>;
}

/** A backup of all groups that is being written. */
interface PendingBackup {
  readonly directory: BackupDirectory;
  readonly options: SnapshotOptions;
  readonly saved: SavedGroup[];
  readonly missing: GroupFailure[];
  readonly incomplete: IncompleteGroup[];
}

/** How many files are encoded or verified at once. Each takes a time slice in every turn of the event loop. */
export const FILES_AT_ONCE = 8;
/** The errors that a move, a restart or another backup causes, and how often all hosts of a group are asked because of them. */
const TRANSIENT: ReadonlySet<string> = new Set(['NOT_HERE', 'BUSY', 'NO_ANSWER', 'NODE_CLOSED', 'MEMBER_REMOVED']);
const ROUNDS = 3;

/** Backs up the groups of a cluster through one host (docs/internals/groups.md, rules G19 and G29). */
export class GroupBackups<Group> {
  readonly transfers: BackupTransfers;
  readonly #host: BackupHost<Group>;

  constructor(host: BackupHost<Group>) {
    this.#host = host;
    this.transfers = new BackupTransfers(host, (group, options) => this.#takeForPeer(group, options));
  }

  /** See `ReplicaHost.snapshot`. */
  async snapshot(name: string, options: SnapshotOptions): Promise<SnapshotStream> {
    return (await this.#take(name, options)).stream;
  }

  async #take(name: string, options: SnapshotOptions): Promise<GroupSnapshot> {
    const { groups, calls } = this.#host;
    const { stale, signal } = options;
    const local = stale === true ? groups.get(name) : undefined;
    const copy = local ?? (await calls.find(parseGroupName(name), { signal }));
    // Opening would restart it, perhaps on a state that has diverged.
    if (copy.failure !== undefined) throw copy.failure;
    if ((await copy.tryOpen(signal)) === undefined) {
      assertOpen(this.#host, 'snapshot');
      // A restore or a refill has replaced the copy meanwhile, or else this throws.
      await calls.find(name, { signal });
      return await this.#take(name, options);
    }
    if (copy.replica === undefined) throw unknownGroup(name, this.#host.catalogue.machine);
    const isFilling = stale === true && this.isFilling(name);
    return { stream: await copy.replica.backups.create(options), isFilling };
  }

  /** A host never serves its catalogue, which would pass for a backup of its groups and has none of their data. */
  async snapshotForOperator(group: unknown, options: SnapshotOptions): ReturnType<Administered['snapshot']> {
    if (group === undefined) {
      const text = `${this.#host.id} is a host of many groups: name one with --group or the option group`;
      throw new GraftError('INVALID_OPTION', `${text}, or back up all of them with host.backup(directory)`);
    }
    if (typeof group !== 'string') throw invalidOption('group', group, 'give a string');
    const { catalogue, groups } = this.#host;
    // The group may just have been created or moved.
    if (groups.get(parseGroupName(group)) === undefined && options.stale !== true)
      await catalogue.read({ signal: options.signal });
    await this.#untilConnected([group], options.signal);
    const take = (id: NodeId): Promise<GroupSnapshot> => this.#takeFrom(id, group, options);
    // With --stale and --from, the operator has chosen a particular copy.
    const isChosen = options.stale === true && groups.get(group) !== undefined;
    const { stream, isFilling } = await (isChosen ? take(this.#host.id) : this.#onAnyHost(group, options, take));
    // The status of a host does not show this for a group.
    return { stream, ...(options.stale === true && { isFilling }) };
  }

  /** Whether the local replica of this group has not caught up since it was created. */
  isFilling(name: string): boolean {
    return this.#host.groups.get(name)?.replica?.isFilling === true;
  }

  /** See `ReplicaHost.backup`. */
  async backup(path: string, options: BackupOptions): Promise<HostBackup> {
    const { stale, signal, onProgress } = options;
    const directory = new BackupDirectory(path);
    if (stale !== true) await this.#host.catalogue.read({ signal });
    const names = this.#knownNames();
    await this.#untilConnected(names, signal);
    const pending: PendingBackup = { directory, options: { stale, signal }, saved: [], missing: [], incomplete: [] };
    const { saved, incomplete } = pending;
    let handled = 0;
    await directory.create();
    try {
      await forEachAtOnce(names, FILES_AT_ONCE, async (name, at) => {
        await this.#save(pending, name, at);
        signal?.throwIfAborted();
        if (this.#host.isOpen) onProgress?.({ name, groups: ++handled, totalGroups: names.length });
      });
      if (saved.length === 0) assertOpen(this.#host, 'backup');
    } catch (error) {
      // The caller has given up, or the volume is full, which may be that of the log. The call can be repeated.
      await directory.discard();
      throw error;
    }
    // A group that was removed meanwhile is no gap. A stale catalogue may just not know its name.
    const { listings, awaited } = this.#host.catalogue.machine;
    const missing = pending.missing.filter(({ name }) => stale === true || listings.has(name) || awaited.has(name));
    // A host may close because its log is corrupt, so what it has saved until then may be the last good copy.
    const isCutShort = !this.#host.isOpen && missing.length > 0;
    const staleness = stale === true && { isStale: stale, incomplete: incomplete.sort(byName) };
    const backup = { groups: saved.sort(byName), missing: missing.sort(byName), ...staleness };
    await directory.finish(backup);
    if (!isCutShort) return backup;
    const text = `host ${this.#host.id} closed after saving ${saved.length} of ${names.length} groups in ${path}`;
    throw new GraftError('NODE_CLOSED', `${text}. They were kept, and the manifest names the others as missing`);
  }

  /** A catalogue without a leader may not have applied anything. */
  #knownNames(): readonly string[] {
    const { catalogue, groups } = this.#host;
    const stored = catalogue.isCurrent ? [] : Array.from(groups.copies.values(), ({ name }) => name);
    return [...new Set([...catalogue.machine.listings.keys(), ...catalogue.machine.awaited.names, ...stored])].sort();
  }

  /** @throws GraftError `LOG_WRITE_FAILED` of the backup's directory. A group that has failed with that code is only missing. */
  async #save(
    { directory, options, saved, missing, incomplete }: PendingBackup,
    name: string,
    at: number,
  ): Promise<void> {
    let writeFailure: GraftError | undefined;
    const saveFrom = async (id: NodeId): Promise<void> => {
      // The abort frees a stream on the other host that was never read.
      const attempt = new AbortController();
      const stopListening = onAbort(options.signal, () => attempt.abort(options.signal?.reason));
      let isWriting = false;
      try {
        const policy = this.#policyOf(name);
        const { stream, isFilling } = await this.#takeFrom(id, name, { ...options, signal: attempt.signal });
        const { unappliedEntries } = stream;
        isWriting = true;
        const added = await directory.add(at, stream);
        if (id !== this.#host.id) await directory.checkAdded(added.file, attempt.signal);
        saved.push({ name, ...added, ...policy });
        if (isFilling || unappliedEntries > 0) incomplete.push({ name, unappliedEntries, isFilling });
      } catch (error) {
        if (!(isWriting && error instanceof GraftError && error.code === 'LOG_WRITE_FAILED')) throw error;
        writeFailure = error;
      } finally {
        stopListening();
        attempt.abort('ended');
      }
    };
    await this.#onAnyHost(name, options, saveFrom).catch((error: unknown) => missing.push(failureOf(name, error)));
    if (writeFailure !== undefined) throw writeFailure;
  }

  #policyOf(name: string): Pick<SavedGroup, 'voters' | 'copies'> {
    const listing = this.#host.catalogue.machine.listings.get(name);
    if (listing?.copies !== undefined) return { copies: listing.copies };
    // A list that the removal of hosts has shortened would be restored as if the user had asked for so few copies.
    const voters = listing?.policy ?? listing?.voters;
    return voters === undefined ? {} : { voters };
  }

  // ---------------------------------------------------------------- choosing a host

  /** A host that has just started would otherwise take the others for dead. */
  async #untilConnected(names: readonly string[], signal: AbortSignal | undefined): Promise<void> {
    const { reconciler, settings } = this.#host;
    const waiting = names.filter((name) => this.#sourcesOf(name, {}).length === 0);
    const isConnected = (): boolean => waiting.every((name) => this.#sourcesOf(name, {}).length > 0);
    await reconciler.until(undefined, isConnected, { signal, timeoutMs: settlingMs(settings) });
  }

  /** Tries the hosts of a group until one succeeds. They are looked up before each attempt, since the group may be moving. */
  async #onAnyHost<Result>(
    name: string,
    options: SnapshotOptions,
    attempt: (id: NodeId) => Promise<Result>,
  ): Promise<Result> {
    const { catalogue, groups, reconciler, settings } = this.#host;
    const { signal } = options;
    const failures = new Map<NodeId, unknown>();
    const ranked = options.stale === true ? await this.#newestFirst(name, signal) : [];
    for (let round = 1; ;) {
      signal?.throwIfAborted();
      assertOpen(this.#host, 'backup');
      if (catalogue.machine.awaited.has(name) && groups.get(name) === undefined) throw awaitsRestore(name);
      const id = [...ranked, ...this.#sourcesOf(name, options)].find((each) => !failures.has(each));
      if (id !== undefined) {
        try {
          return await attempt(id);
        } catch (error) {
          failures.set(id, error);
          continue;
        }
      }
      const errors = [...failures.values()];
      if (round++ === ROUNDS || !errors.some(isTransient)) {
        throw errors.find((error) => !isTransient(error)) ?? errors[0] ?? this.#noSource(name);
      }
      for (const [each, error] of failures) if (isTransient(error)) failures.delete(each);
      // Unlike a plain timer, this ends when the host closes.
      await reconciler.until(name, () => false, { signal, timeoutMs: settlingMs(settings) / 2 });
    }
  }

  /**
   * Orders the copies of a group with `copies` by how much they have applied. A recovery may drop the group, and a stale backup
   * is then all that is left of it. Other groups come from the calling host.
   */
  async #newestFirst(name: string, signal: AbortSignal | undefined): Promise<readonly NodeId[]> {
    const sources = this.#sourcesOf(name, { stale: true });
    if (sources.length < 2 || this.#policyOf(name).copies === undefined) return [];
    const probes = new AbortController();
    const stopListening = onAbort(signal, () => probes.abort(signal?.reason));
    const outcomes = await Promise.allSettled(
      sources.map(async (id) => {
        signal?.throwIfAborted();
        const { term, index } = (await this.#takeFrom(id, name, { stale: true, signal: probes.signal })).stream;
        return { id, term, index };
      }),
    );
    stopListening();
    probes.abort('ended');
    return outcomes
      .flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []))
      .sort((one, other) => other.term - one.term || other.index - one.index)
      .map(({ id }) => id);
  }

  /** The hosts that can be asked for a group, the best first. Preferred leaders are spread evenly, and so is then the work. */
  #sourcesOf(name: string, { stale }: SnapshotOptions): readonly NodeId[] {
    const { catalogue, facts, groups, id, requests } = this.#host;
    const listing = catalogue.machine.listings.get(name);
    if (listing === undefined) return [id];
    const voters = knownVoters(facts, listing);
    const local = groups.get(name) === undefined ? [] : [id];
    // A copy that is joining or leaving would have to wait for its group.
    const first = stale === true || listing.voters === undefined || voters.includes(id) ? local : [];
    const leader = voters.filter((each) => each === listing.leader);
    const all = new Set([...first, ...leader, ...voters, ...catalogue.placementOf(listing).keys(), ...local]);
    return [...all].filter((each) => each === id || requests.hasSession(each));
  }

  #noSource(name: string): GraftError {
    const { catalogue } = this.#host;
    const hosts = [...catalogue.placementOf(catalogue.machine.listings.get(name) ?? {}).keys()].join(', ');
    const text = `group ${describe(name)} is not on this host, but on ${hosts}, and cannot be fetched`;
    return new GraftError('NOT_HERE', `${text}. Start those hosts`);
  }

  #takeFrom(id: NodeId, name: string, options: SnapshotOptions): Promise<GroupSnapshot> {
    const listing = this.#host.catalogue.machine.listings.get(name);
    const isLocal = id === this.#host.id || listing === undefined;
    return isLocal ? this.#takeKnown(name, options) : this.transfers.fetch(id, listing, options);
  }

  /** Never forwards. A host whose catalogue lags may still run an earlier group of that name, which would pass for this one. */
  async #takeForPeer({ name, number }: GroupId, options: SnapshotOptions): Promise<GroupSnapshot> {
    if ((this.#host.groups.get(name)?.number ?? 0) >= number) return await this.#take(name, options);
    throw new GraftError('NOT_HERE', `group ${describe(name)} has left this host, or has not arrived yet: try again`);
  }

  /** Without a leader, each group that does not run here would otherwise wait for the catalogue until its timeout. */
  async #takeKnown(name: string, options: SnapshotOptions): Promise<GroupSnapshot> {
    const { catalogue, groups, id } = this.#host;
    assertOpen(this.#host, 'backup');
    if (groups.get(name) === undefined) {
      const placement = catalogue.placementOf(catalogue.machine.listings.get(name) ?? {});
      if (!placement.has(id)) throw notHere(name, placement.keys());
      if (!catalogue.isCurrent) {
        const text = `host ${id} cannot start this group until the catalogue has a leader. Back it up on another host`;
        throw diagnose('NO_LEADER', { text, remedy: 'recoverCluster' });
      }
    }
    return await this.#take(name, options);
  }
}

function isTransient(error: unknown): boolean {
  return error instanceof GraftError && TRANSIENT.has(error.code);
}

export function failureOf(name: string, error: unknown): GroupFailure {
  return { name, code: error instanceof GraftError ? error.code : 'HANDLER_FAILED', message: causeText(error) };
}

export function byName(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name < other.name ? -1 : 1;
}
