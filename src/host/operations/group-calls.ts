import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { within } from '../../runtime/timeouts.ts';
import { warn } from '../../runtime/warnings.ts';
import type { WaitLimits } from '../catalogue/reconciler.ts';
import { awaitsRestore } from '../core/awaited-groups.ts';
import type { CheckedPlacement, Listing } from '../core/catalogue-records.ts';
import { unknownGroup } from '../core/catalogue-state.ts';
import { FoundingRules } from '../core/founding-rules.ts';
import { obstacleOf, placementRefusal, refillRefusal, stalledRefill, upgradeRefusal } from '../core/refusals.ts';
import { discardRefusal } from '../core/restore-refusals.ts';
import { footprintOf, HostRoom } from '../core/room.ts';
import { choiceOf } from '../core/target.ts';
import {
  assertOpen,
  closedDuring,
  confirmReachability,
  type HostParts,
  lastingRefusal,
  optionalWaitMs,
  settlingMs,
} from '../host-parts.ts';
import { type GroupCopy, notReady } from '../local/group-copy.ts';
import { notHere } from '../local/local-groups.ts';
import { type MoveOptions, type OpenOptions, parsePlacement, type RemoveOptions } from '../options.ts';
import type { RemovalConfirmations } from './removal-confirmations.ts';

type GroupCallParts<Group> = HostParts<Group> & { readonly removals: RemovalConfirmations<Group> };

/** The calls of a `ReplicaHost` that find, create, remove and refill a group (docs/internals/groups.md, rules G2 and G24). */
export class GroupCalls<Group> {
  /** Each call of `restoreAll` on this host says here which names it needs, as long as the catalogue does not protect them. */
  readonly creationBlocks = new Set<(name: string) => boolean>();
  /** The calls of `remove` that are in progress. */
  readonly removing = new Set<Promise<boolean>>();
  readonly #host: GroupCallParts<Group>;
  #hasAwaitedHosts = false;
  #confirmedAtMs = Number.NEGATIVE_INFINITY;

  constructor(host: GroupCallParts<Group>) {
    this.#host = host;
  }

  /** @throws GraftError `UNKNOWN_MEMBER` unless all of `voters` are hosts; the reason why the hosts cannot take `copies`. */
  async checkHosts(name: string, options: MoveOptions): Promise<CheckedPlacement> {
    const { catalogue, facts, settings } = this.#host;
    const { signal, copies = settings.copies } = options;
    const voters = parsePlacement(options);
    if (voters !== undefined || !catalogue.isCurrent) await catalogue.read({ signal });
    catalogue.seatsFor(voters);
    if (voters !== undefined || copies === undefined) return { voters, seenIndex: catalogue.machine.index };
    await this.untilRegistered(signal);
    const check = (): GraftError | undefined =>
      placementRefusal(facts, catalogue.machine.listings.get(name) ?? { name, number: 0 }, copies);
    // Only the current catalogue may refuse.
    if (check() !== undefined) await catalogue.read({ signal });
    const refusal = await lastingRefusal(this.#host, check, { signal });
    if (refusal !== undefined) throw refusal;
    return {
      choice: choiceOf(facts, copies, catalogue.machine.listings.get(name)),
      seenIndex: catalogue.machine.index,
    };
  }

  /** The first groups would otherwise all go to the hosts that happen to register or answer first, and then have to move. */
  async untilRegistered(signal: AbortSignal | undefined): Promise<void> {
    if (this.#hasAwaitedHosts) return;
    const { catalogue, clock, facts, id, reconciler, settings } = this.#host;
    const { machine } = catalogue;
    const limits = { signal, timeoutMs: settlingMs(settings) };
    if (!(await reconciler.until(undefined, () => facts.isUpgraded, limits))) return;
    // The first registration asks all hosts for theirs.
    const own = { id, zone: settings.zone, limit: settings.maxGroups, seenIndex: machine.index };
    if (machine.profiles.size === 0) await catalogue.propose({ op: 'register', ...own }, { signal });
    const timeoutMs = optionalWaitMs(settings);
    const isAwaited = (host: NodeId): boolean => {
      const silentSinceMs = facts.silentSinceMs(host);
      return silentSinceMs === undefined ? !machine.profiles.has(host) : clock.nowMs() - silentSinceMs < timeoutMs;
    };
    await reconciler.until(undefined, () => ![...catalogue.placementOf({}).keys()].some(isAwaited), {
      signal,
      timeoutMs,
    });
    this.#hasAwaitedHosts = true;
  }

  /** See `ReplicaHost.move`. */
  async move(name: string, options: MoveOptions): Promise<void> {
    const { catalogue, settings } = this.#host;
    const { signal, copies = settings.copies } = options;
    if (parsePlacement(options) === undefined && copies !== undefined) await this.#confirmHosts(signal);
    const placement = await this.checkHosts(name, options);
    if (placement.choice === undefined) this.#warnUnlessItFits(name, placement);
    await catalogue.propose({ op: 'move', name, ...placement }, { signal });
  }

  /**
   * A host that has just died still appears reachable, and a move to fewer copies could keep it in place of a live one. A
   * confirmation is reused briefly, or a loop over all groups would wait for a beat each time.
   */
  async #confirmHosts(signal: AbortSignal | undefined): Promise<void> {
    const { clock, settings } = this.#host;
    if (clock.nowMs() - this.#confirmedAtMs < settings.catalogue.settings.timings.heartbeatIntervalMs) return;
    await confirmReachability(this.#host, { signal });
    this.#confirmedAtMs = clock.nowMs();
  }

  /** The sizes are estimates, so they do not overrule an operator who has named the hosts. */
  #warnUnlessItFits(name: string, placement: CheckedPlacement): void {
    const { catalogue, facts } = this.#host;
    const listing = catalogue.machine.listings.get(name);
    if (listing === undefined || footprintOf(facts, listing) === undefined) return;
    const room = new HostRoom(facts);
    const small = [...catalogue.placementOf(placement).keys()].filter((id) => !room.fits(listing, id));
    if (small.length === 0) return;
    const text = `group ${describe(name)} may not fit the heap or disk of ${small.join(', ')}, whose groups could then refuse writes`;
    warn({ code: 'UNSAFE_CHANGE', message: `${text}: move it elsewhere, or give copies instead of voters` });
  }

  /** See `ReplicaHost.open`. If a restore or a refill replaces the copy meanwhile, it returns the new one. */
  async open(name: string, options: OpenOptions): Promise<Group> {
    const { signal } = options;
    for (let copy = await this.find(name, options); ; copy = await this.#untilCreated(name, signal)) {
      const handle = await copy.tryOpen(signal);
      if (handle !== undefined) return handle;
      if (!this.#host.isOpen || !this.#host.catalogue.machine.listings.has(name)) return await copy.open(signal);
    }
  }

  /** Returns this host's copy of the group that has this name now. */
  async find(name: string, options: OpenOptions): Promise<GroupCopy<Group>> {
    const { catalogue } = this.#host;
    const { signal, create } = options;
    parsePlacement(options);
    if (!create || !catalogue.isCurrent || catalogue.machine.listings.has(name)) {
      const survivor = await this.#readCatalogue(name, signal);
      if (survivor !== undefined) return survivor;
    }
    if (create) await this.create(name, options);
    return await this.#untilCreated(name, signal);
  }

  /** Creates a group, on whichever hosts, unless this host's catalogue lists it. */
  async create(name: string, options: MoveOptions): Promise<void> {
    const { catalogue, disk, facts, limits, settings } = this.#host;
    const { signal } = options;
    const founding = new FoundingRules(facts);
    const isListed = (): boolean => catalogue.machine.listings.has(name);
    // The command creates nothing while a restore is pending, so it is repeated if that is abandoned.
    while (!isListed()) {
      if (this.#isBlocked(name)) {
        await this.#untilRestored(name, signal);
        continue;
      }
      const placement = await this.checkHosts(name, options);
      const { choice, voters } = placement;
      const check = (): GraftError | undefined => (isListed() ? undefined : founding.refusal(name, voters));
      const refusal = choice ? undefined : await lastingRefusal(this.#host, check, { signal });
      if (refusal !== undefined) throw refusal;
      const seats = founding.withCurrentDirectories(catalogue.seatsFor(choice?.hosts ?? voters));
      const [what, hosts] = [`the new group ${describe(name)}`, seats.map(({ voter }) => voter)];
      const noRoom = choice ? undefined : (limits.heaps.refusal(what, voters) ?? disk.refusal(what, hosts));
      if (noRoom !== undefined) throw noRoom;
      const command = { op: 'create', name, seats, ...placement, limit: settings.maxGroups } as const;
      if ((await catalogue.propose(command, { signal })) === undefined) continue;
      if (catalogue.machine.pendingOf(name) === undefined) break;
      await this.#until(name, () => catalogue.machine.pendingOf(name) === undefined, signal);
    }
  }

  #isBlocked(name: string): boolean {
    return (
      this.#host.catalogue.machine.isCreationBlocked(name) ||
      [...this.creationBlocks].some((isBlocked) => isBlocked(name))
    );
  }

  /** Rule G29. @throws GraftError `BUSY` after `timeoutMs`, or if the restore is given up: the caller expects the saved data. */
  async #untilRestored(name: string, signal: AbortSignal | undefined): Promise<void> {
    const { catalogue, reconciler, settings } = this.#host;
    const { awaited, listings } = await catalogue.read({ signal });
    let wasAwaited = false;
    const hasEnded = (): boolean => {
      wasAwaited ||= awaited.has(name);
      return listings.has(name) || !this.#isBlocked(name);
    };
    const isInTime = await reconciler.until(name, hasEnded, { signal, timeoutMs: settings.catalogue.timeoutMs });
    assertOpen(this.#host, 'open');
    if (!isInTime) throw awaited.has(name) ? awaitsRestore(name) : blockedByRestore(name);
    if (wasAwaited && !listings.has(name)) {
      const text = `the restore of group ${describe(name)} was given up while this request waited for it`;
      throw new GraftError('BUSY', `${text}. Restore it, or repeat the request to create it empty`);
    }
  }

  /** Rule G27: returns the reason why a group may be removed or replaced only with `force`. */
  async findDiscardRefusal(
    name: string,
    action: 'removed' | 'replaced',
    { force, signal }: RemoveOptions,
  ): Promise<GraftError | undefined> {
    const { catalogue, facts } = this.#host;
    const listing = catalogue.machine.listings.get(name);
    if (force === true || listing === undefined) return undefined;
    // For a group on all hosts, the catalogue's own quorum is as recent a sign of life as a beat.
    if (listing.voters !== undefined) await confirmReachability(this.#host, { signal });
    return await lastingRefusal(this.#host, () => discardRefusal(facts, name, action), { signal });
  }

  /** See `ReplicaHost.remove`. */
  async remove(name: string, options: RemoveOptions): Promise<boolean> {
    const call = this.#remove(name, options);
    this.removing.add(call);
    return await call.finally(() => this.removing.delete(call));
  }

  async #remove(name: string, options: RemoveOptions): Promise<boolean> {
    const { catalogue, groups, reconciler } = this.#host;
    const { signal } = options;
    await catalogue.read({ signal });
    const refusal = await this.findDiscardRefusal(name, 'removed', options);
    if (refusal !== undefined) throw refusal;
    const wasAwaited = catalogue.machine.awaited.has(name);
    const removed = await catalogue.propose({ op: 'remove', name }, { signal });
    const copy = removed && groups.copies.get(removed.number);
    await reconciler.until(name, () => copy?.phase === undefined || copy.storeFailure !== undefined, { signal });
    if (copy?.storeFailure !== undefined) throw copy.storeFailure;
    if (removed !== undefined && 'seats' in removed) await this.#host.removals.untilEnded(removed, options);
    return removed !== undefined || wasAwaited;
  }

  /** See `ReplicaHost.refill`. A move or the removal of a host cancels a refill, which is then checked and begun again. */
  async refill(name: string, signal: AbortSignal | undefined): Promise<void> {
    const { catalogue, clock, settings } = this.#host;
    const old = await this.find(name, { signal });
    await Promise.all([catalogue.read({ signal }), confirmReachability(this.#host, { signal })]);
    const endsAtMs = clock.nowMs() + settings.catalogue.timeoutMs;
    while (clock.nowMs() < endsAtMs) {
      await this.#markForRefill(old, signal);
      if (await this.#untilRefilled(old, { signal, timeoutMs: endsAtMs - clock.nowMs() })) return;
    }
    throw refillCancelled(name);
  }

  /** Does nothing if another change of the target comes between the check and the command. */
  async #markForRefill(old: GroupCopy<Group>, signal: AbortSignal | undefined): Promise<void> {
    const { catalogue, facts, id } = this.#host;
    const { name, number } = old;
    let revision = 0;
    const check = (): GraftError | undefined => {
      const listing = this.#listingOf(old);
      if (listing === undefined) return unknownGroup(name, catalogue.machine);
      revision = catalogue.machine.revisionOf(listing);
      return upgradeRefusal(facts, 'refill()') ?? refillRefusal(facts, listing);
    };
    const refusal = await lastingRefusal(this.#host, check, { signal });
    if (old.isDeleted) return;
    const listing = this.#listingOf(old);
    const stalled = listing && old.failure !== undefined ? stalledRefill(facts, listing) : undefined;
    if (refusal !== undefined && stalled === undefined) throw refusal;
    // Together, or a call that is still waiting on the other host would take the mark back.
    await Promise.all([
      stalled && catalogue.propose({ op: 'emptied', name, number, id: stalled, revision }, { signal }),
      catalogue.propose({ op: 'refill', name, number, id, revision }, { signal }),
    ]).catch((error: unknown) => {
      if (!(error instanceof GraftError && error.code === 'UNSAFE_CHANGE')) throw error;
    });
  }

  /** @returns false if the old copy stays, because the catalogue does not have it marked. */
  async #untilRefilled(old: GroupCopy<Group>, limits: WaitLimits): Promise<boolean> {
    const { catalogue, facts, groups, id, reconciler, settings } = this.#host;
    const { name, number } = old;
    let isCancelled = false;
    let failure: unknown;
    const hasEnded = (): boolean => {
      const [listing, copy] = [this.#listingOf(old), groups.copies.get(number)];
      // There is no new copy if the group has been removed or moved away meanwhile.
      if (listing === undefined || !catalogue.placementOf(listing).has(id)) return true;
      if (listing.refilling === id) return false;
      isCancelled = !old.isDeleted;
      if (copy === old) return isCancelled;
      failure = copy?.phase === 'failed' ? copy.failure : undefined;
      const role = copy?.replica?.view().role;
      return failure !== undefined || role === 'voter' || role === 'learner';
    };
    const isInTime = await reconciler.until(name, hasEnded, limits);
    if (failure !== undefined) throw failure;
    if (isInTime) return !isCancelled;
    if (!this.#host.isOpen) throw closedDuring(id, `the refill of group ${describe(name)}`);
    const text = `the refill of group ${describe(name)} has not ended within ${settings.catalogue.timeoutMs} ms`;
    const advice = 'The refill goes on, and deletes the old copy only once the group can spare it';
    throw new GraftError('OUTCOME_UNKNOWN', `${text}: the group ${obstacleOf(facts, name)}. ${advice}`);
  }

  #listingOf({ name, number }: GroupCopy<Group>): Listing | undefined {
    const listing = this.#host.catalogue.machine.listings.get(name);
    return listing?.number === number ? listing : undefined;
  }

  async #untilCreated(name: string, signal: AbortSignal | undefined): Promise<GroupCopy<Group>> {
    for (;;) {
      const found = this.#lookUp(name);
      if (found === undefined) await this.#until(name, () => this.#lookUp(name) !== undefined, signal);
      else if ('error' in found) throw found.error;
      else return found;
    }
  }

  /** Returns undefined while the copy is being restored, created or replaced. */
  #lookUp(name: string): GroupCopy<Group> | { readonly error: unknown } | undefined {
    const { catalogue, groups, id } = this.#host;
    if (catalogue.machine.pendingOf(name) !== undefined) return undefined;
    const listing = catalogue.machine.listings.get(name);
    if (listing === undefined) return { error: unknownGroup(name, catalogue.machine) };
    const copy = groups.copies.get(listing.number);
    if (copy?.handle !== undefined) return copy;
    const phase = copy?.phase ?? 'deleting';
    const placement = catalogue.placementOf(listing);
    const isLeaving = phase === 'stopping' || phase === 'stopped' || phase === 'deleting';
    if (!placement.has(id) && isLeaving) return { error: notHere(name, placement.keys()) };
    if (copy?.storeFailure !== undefined) return { error: copy.storeFailure };
    return phase === 'creating' || phase === 'deleting' ? undefined : copy;
  }

  /** @throws GraftError `BUSY` after `timeoutMs`; `NODE_CLOSED`. */
  async #until(name: string, condition: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    const { timeoutMs } = this.#host.settings.catalogue;
    if (await this.#host.reconciler.until(name, condition, { signal, timeoutMs })) return;
    assertOpen(this.#host, 'open');
    throw notReady(name, timeoutMs);
  }

  /**
   * Waits until the catalogue is current. If it has no leader for long, a group that has one is returned instead, so
   * that groups stay usable without it (rule G2, catalogue).
   */
  async #readCatalogue(name: string, signal: AbortSignal | undefined): Promise<GroupCopy<Group> | undefined> {
    const { catalogue, groups, clock, reconciler, settings } = this.#host;
    const reading = catalogue.read({ signal });
    const ended = reading.catch(() => undefined);
    if (!(await within(clock, settlingMs(settings), ended))) {
      const readEnded = new AbortController();
      void ended.then(() => readEnded.abort());
      const hasLeader = (): boolean => groups.get(name)?.replica?.hasLeader === true;
      if (await reconciler.until(name, hasLeader, readEnded).catch(() => false)) return groups.get(name);
    }
    await reading;
    return undefined;
  }
}

function blockedByRestore(name: string): GraftError {
  const text = `group ${describe(name)} was not created: restoreAll() is running, and its backup may have that group`;
  return new GraftError('BUSY', `${text}. Try again after restoreAll() has resolved`);
}

function refillCancelled(name: string): GraftError {
  const text = `the refill of group ${describe(name)} was cancelled by a move, another refill or the removal of a host`;
  return new GraftError('BUSY', `${text}. Nothing was deleted: refill it again if that is still needed`);
}
