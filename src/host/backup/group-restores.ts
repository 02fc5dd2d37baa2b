import { causeText, GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import { describe } from '../../base/names.ts';
import { type OpenBackup, openBackup } from '../../replica/backup/backup-reader.ts';
import { restoreBackup, restoreSnapshot } from '../../replica/backup/recovery.ts';
import type { Clock } from '../../runtime/clock.ts';
import { calendarMs } from '../../runtime/clock.ts';
import { Permits } from '../../runtime/concurrency.ts';
import { warn } from '../../runtime/warnings.ts';
import { type HostTask, RANK, type RationedQueue } from '../capacity/rationed-queue.ts';
import { type CatalogueResult, MAX_LISTED_GROUPS, type Placement, type Restored } from '../core/catalogue-records.ts';
import { restoreOvertaken } from '../core/catalogue-state.ts';
import { placementRefusal, restoreRefusal, upgradeRefusal } from '../core/refusals.ts';
import { keptPlacement, pinRefusal, unconfirmedStopRefusal } from '../core/restore-refusals.ts';
import { choiceOf, targetVoters, votersAmong } from '../core/target.ts';
import { assertOpen, lastingRefusal, settlingMs } from '../host-parts.ts';
import { parseGroupName, parsePlacement, type RestoreAllOptions, type RestoreGroupOptions } from '../options.ts';
import type { SharedLog } from '../storage/host-storage.ts';
import type { HostRestore } from './backup-directory.ts';
import { ClusterRestore, type ClusterRestoreHost } from './cluster-restore.ts';

export interface RestoreHost<Group> extends ClusterRestoreHost<Group> {
  readonly log: SharedLog;
  /** Limits the restores in progress. */
  readonly restoring: RationedQueue<HostTask>;
}

interface RestorePlan extends Pick<Placement, 'voters' | 'copies'> {
  /** The index of the catalogue when `voters` were checked. */
  readonly seenIndex: number | undefined;
  readonly name: string;
  readonly file: string | OpenBackup;
  readonly bytes: number;
  readonly replace: boolean;
  readonly force: boolean | undefined;
  readonly signal: AbortSignal | undefined;
}

/** How many restored groups are written at once. */
const WRITES_AT_ONCE = 16;
/** A pending restore is abandoned after this many times `timeoutMs`, plus the time for its bytes at 256 KiB a second. */
const TIMEOUTS_PER_RESTORE = 3;
const SLOWEST_BYTES_PER_MS = 262;
/** The codes with which the catalogue refuses to choose hosts, if other groups have taken the room since the check. */
const NO_HOSTS: ReadonlySet<string> = new Set(['TOO_MANY_GROUPS', 'UNSAFE_CHANGE', 'BUSY']);

/** Restores the groups of a running host (docs/internals/groups.md, rule G27, restoring). */
export class GroupRestores<Group> {
  readonly #host: RestoreHost<Group>;
  readonly #writes = new Permits(WRITES_AT_ONCE);
  /** The size of the restores in progress, which share the network. */
  #bytes = 0;
  #hasWarned = false;

  constructor(host: RestoreHost<Group>) {
    this.#host = host;
  }

  /** See `ReplicaHost.restore`. */
  async restore(name: string, file: string | Uint8Array, options: RestoreGroupOptions): Promise<void> {
    const { calls, catalogue } = this.#host;
    const { replace = false, force, signal } = options;
    parseGroupName(name);
    const isDefault = parsePlacement(options) === undefined && options.copies === undefined;
    // A group keeps its `copies` or `voters`, whatever the default of this host is.
    const old = replace && isDefault ? (await catalogue.read({ signal })).listings.get(name) : undefined;
    const { voters, choice, seenIndex } = await calls.checkHosts(name, { ...options, ...keptPlacement(old) });
    await using backup = await openBackup(file);
    const plan = { name, voters, copies: choice?.copies, seenIndex, replace, force, signal };
    const failure = await this.#restore({ ...plan, file: backup, bytes: backup.bytes });
    if (failure !== undefined) throw failure;
  }

  /** See `ReplicaHost.restoreAll`. */
  async restoreAll(path: string, options: RestoreAllOptions): Promise<HostRestore> {
    const { replace = false, force, signal } = options;
    return await new ClusterRestore(this.#host, path, options).run((group) =>
      this.#restore({ ...group, seenIndex: this.#host.catalogue.machine.index, replace, force, signal }),
    );
  }

  /**
   * A restored group is awake for the second or two until its members have joined. Many have to overlap, but a fixed number
   * would overload a slow machine, whose groups then never finish (rule G11, rationing).
   * @returns the error if this group cannot be restored, though others may be.
   */
  async #restore(plan: RestorePlan): Promise<unknown> {
    const { reconciler, restoring } = this.#host;
    const { name, signal } = plan;
    const slot = { begin: () => reconciler.wake(name), isAdvancing: true };
    restoring.request(slot, RANK.normal);
    try {
      await reconciler.until(name, () => restoring.isActive(slot), { signal });
      assertOpen(this.#host, 'restore');
      return (await this.#findRefusal(plan)) ?? (await this.#run(plan));
    } finally {
      restoring.release(slot);
    }
  }

  /** @throws GraftError `UPGRADE_NEEDED`. */
  async #findRefusal(plan: RestorePlan): Promise<GraftError | undefined> {
    const { catalogue, facts, id } = this.#host;
    const { name, voters, copies } = plan;
    const { listings } = await catalogue.read({ signal: plan.signal });
    const refusal =
      plan.replace &&
      listings.has(plan.name) &&
      (await lastingRefusal(this.#host, () => upgradeRefusal(facts, 'replacing a group'), plan));
    if (refusal) throw refusal;
    const needsForce = await this.#findReplaceRefusal(plan);
    if (needsForce) return needsForce;
    // The first copy runs here, wherever the group is placed. The catalogue chooses no host that is short of heap.
    const hosts = copies === undefined ? voters && [id, ...voters] : [id];
    const heapFull = this.#host.limits.heaps.refusal(`the restore of group ${describe(plan.name)}`, hosts);
    if (heapFull !== undefined) return heapFull;
    const check = (): GraftError | undefined =>
      copies === undefined ? restoreRefusal(facts, name, plan) : placementRefusal(facts, { name, number: 0 }, copies);
    return await lastingRefusal(this.#host, check, plan);
  }

  /** Why the old group might go on acknowledging writes. */
  async #findReplaceRefusal(plan: RestorePlan): Promise<GraftError | undefined> {
    if (!plan.replace || plan.force) return undefined;
    return (
      (await this.#host.calls.findDiscardRefusal(plan.name, 'replaced', plan)) ?? (await this.findPinRefusal(plan))
    );
  }

  protected findPinRefusal(plan: RestorePlan): Promise<GraftError | undefined> {
    return lastingRefusal(this.#host, () => pinRefusal(this.#host.facts, plan.name, plan.voters), plan);
  }

  /** The core abandons the restore if this ends before it is committed. @returns as {@link #restore}. */
  async #run(plan: RestorePlan): Promise<unknown> {
    const { catalogue, facts, id, reconciler, settings } = this.#host;
    const { name, bytes, voters, copies, seenIndex, replace, signal } = plan;
    const hosts = copies !== undefined ? [id] : targetVoters(catalogue.placementOf(plan));
    const noSpace = this.#host.disk.refusal(`the restore of group ${describe(name)}`, hosts, bytes, this.#bytes);
    if (noSpace !== undefined) return noSpace;
    let reserved: CatalogueResult;
    this.#bytes += bytes;
    reconciler.post({ kind: 'restoreBegun', name });
    try {
      reserved = await catalogue.propose(
        { op: 'reserve', name, by: id, replace, limit: copies === undefined ? settings.maxGroups : MAX_LISTED_GROUPS },
        { signal },
      );
      if (reserved === undefined) throw restoreOvertaken(name);
      const release = await this.#writes.acquire();
      const firstTerm = await this.#write(plan, reserved).finally(release);
      // Hosts may have been cut off, failed or filled up while the copy was written, and the group may have been moved.
      const needsForce = await this.#findReplaceRefusal(plan);
      if (needsForce) return needsForce;
      const placement =
        copies === undefined
          ? { voters, seenIndex }
          : { choice: choiceOf(facts, copies), seenIndex: catalogue.machine.index };
      const restored = { name, number: reserved.number, firstTerm, ...placement, replace };
      return await (facts.isUpgraded
        ? this.#stage({ ...restored, awaitsStop: !plan.force }, signal)
        : this.#publish(restored, signal));
    } finally {
      this.#bytes -= bytes;
      reconciler.post({ kind: 'restoreEnded', name, number: reserved?.number });
    }
  }

  /** Writes the first copy, as a cluster of one. @returns the term in which it begins. */
  async #write(
    { name, file }: RestorePlan,
    { number, turn, firstTerm }: NonNullable<CatalogueResult>,
  ): Promise<number> {
    const { groups, log, settings, id } = this.#host;
    const { clock, rng, settings: election } = settings.catalogue;
    const target = { storage: log.storageOf(number), id, name: election.membership.name };
    const options = { ...target, clock: notBefore(firstTerm, clock), rng };
    const fill = () =>
      typeof file === 'string' ? restoreSnapshot({ file, ...options }) : restoreBackup(file, options);
    return (await groups.createRestored(number, { name, turn }, fill)).term;
  }

  /** Makes the restore pending, and waits for the core's verdict. @returns as {@link #restore}. */
  async #stage(restored: Restored, signal: AbortSignal | undefined): Promise<unknown> {
    const { catalogue, clock, groups, reconciler, settings } = this.#host;
    const { timeoutMs, drainTimeoutMs } = settings.catalogue;
    const { listings, reservations } = catalogue.machine;
    const { name, number } = restored;
    const [copy, replaced] = [groups.copies.get(number), listings.get(name)?.number];
    try {
      await catalogue.propose({ op: 'stage', ...restored }, { signal });
    } catch (error) {
      if (restored.choice !== undefined && error instanceof GraftError && NO_HOSTS.has(error.code)) return error;
      throw error;
    }
    const limitMs =
      drainTimeoutMs + settlingMs(settings) + TIMEOUTS_PER_RESTORE * timeoutMs + this.#bytes / SLOWEST_BYTES_PER_MS;
    const restore = { number, majorityAtMs: clock.nowMs() + timeoutMs, abandonAtMs: clock.nowMs() + limitMs };
    reconciler.post({ kind: 'restoreStaged', name, restore });
    let hasProposedCommit = false;
    const isDecided = (): boolean => {
      const request = reconciler.core.names.get(name)?.attempt?.request;
      hasProposedCommit ||= request?.kind === 'propose' && request.command.op === 'commit';
      return reservations.get(name)?.number !== number;
    };
    if (!(await reconciler.until(name, isDecided, { signal, timeoutMs: limitMs + timeoutMs }))) throw undecided(name);
    const listed = listings.get(name)?.number;
    if (listed === number) {
      await this.#untilSettled(restored, signal, () => true);
      return copy?.failure === undefined ? undefined : failedAfterCommit(name, copy.failure);
    }
    // A catalogue that catches up may skip the time in which the restored group was listed. Only an older group disproves that.
    if (hasProposedCommit && (listed === undefined || listed > number)) throw superseded(name);
    if (listed !== replaced || reservations.has(name)) throw restoreOvertaken(name);
    const needsForce = restored.awaitsStop ? unconfirmedStopRefusal(this.#host.facts, name) : undefined;
    return copy?.failure ?? needsForce ?? abandoned(name);
  }

  /** Lists a new group at once, which is all that version 1 of the catalogue can do (rule G31). @returns as {@link #restore}. */
  async #publish(restored: Restored, signal: AbortSignal | undefined): Promise<unknown> {
    const { catalogue, facts, groups } = this.#host;
    const text =
      'until all hosts have been up together, a restored group serves while only one host has it: use it after the restore';
    if (!this.#hasWarned) warn(new GraftError('UPGRADE_NEEDED', text));
    this.#hasWarned = true;
    await catalogue.propose({ op: 'publish', ...restored, replace: false }, { signal });
    await this.#untilSettled(restored, signal, (voters) =>
      targetVoters(catalogue.placementOf(restored)).every((id) => voters.includes(id) || !facts.isReachable(id)),
    );
    return groups.copies.get(restored.number)?.failure;
  }

  /** Waits, for `timeoutMs` at most, until the local replica serves or has left a group that is placed on other hosts. */
  async #untilSettled(
    restored: Restored,
    signal: AbortSignal | undefined,
    areEnough: (voters: readonly NodeId[]) => boolean,
  ): Promise<void> {
    const { catalogue, groups, id, reconciler, settings } = this.#host;
    const isSettled = (): boolean => {
      const copy = groups.copies.get(restored.number);
      if (copy === undefined || copy.failure !== undefined) return true;
      const members = copy.replica?.view().members;
      const placed = catalogue.machine.listings.get(restored.name) ?? restored;
      return members !== undefined && catalogue.placementOf(placed).has(id) && areEnough(votersAmong(members));
    };
    await reconciler.until(restored.name, isSettled, { signal, timeoutMs: settings.catalogue.timeoutMs });
  }
}

function abandoned(name: string): GraftError {
  const text = `group ${describe(name)} was not restored, and nothing was replaced: no majority of its hosts got it, or stopped the old group, in time`;
  return new GraftError('UNSAFE_CHANGE', `${text}. Look at the errors of those hosts, and restore it again`);
}

/** Any other code would promise that nothing was replaced. */
function failedAfterCommit(name: string, cause: unknown): GraftError {
  const text = `the restore of group ${describe(name)} has taken effect, but its replica has then failed: ${causeText(cause)}`;
  return new GraftError('OUTCOME_UNKNOWN', `${text}. Fix that, or restore another backup`, { cause });
}

function superseded(name: string): GraftError {
  const text = `the restore of group ${describe(name)} may have taken effect, but that group no longer exists`;
  return new GraftError(
    'OUTCOME_UNKNOWN',
    `${text}. If nobody has removed or replaced it on purpose, restore it again`,
  );
}

function undecided(name: string): GraftError {
  const text = `this host has closed or lost contact during the restore of group ${describe(name)}`;
  return new GraftError('OUTCOME_UNKNOWN', `${text}, which either takes effect in full or changes nothing: repeat it`);
}

/** A recovery takes its term from the wall clock, which may be behind the terms that the catalogue has given out. */
function notBefore(wallMs: number, clock: Clock): Clock {
  return {
    isSimulated: clock.isSimulated,
    nowMs: () => clock.nowMs(),
    wallMs: () => Math.max(wallMs, calendarMs(clock)),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    afterPendingInput: (callback) => clock.afterPendingInput(callback),
  };
}
