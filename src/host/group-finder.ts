import { GraftError } from '../base/errors.js';
import type { NodeId } from '../base/names.js';
import type { Clock } from '../runtime/clock.js';
import { within } from '../runtime/timeouts.js';
import type { Catalogue } from './catalogue.js';
import { unknownGroup } from './catalogue-machine.js';
import type { GroupCopy } from './group-copy.js';
import { type LocalGroups, notHere } from './local-groups.js';
import { type HostSettings, type MoveOptions, type OpenOptions, parsePlacement } from './options.js';

/** The parts of a host that its calls work on. */
export interface HostParts<Group> {
  readonly id: NodeId;
  readonly settings: HostSettings;
  readonly clock: Clock;
  readonly catalogue: Catalogue;
  readonly groups: LocalGroups<Group>;
  readonly isOpen: boolean;
}

/** @throws GraftError `NODE_CLOSED`. */
export function assertOpen({ id, isOpen }: Pick<HostParts<unknown>, 'id' | 'isOpen'>, call: string): void {
  if (!isOpen) throw new GraftError('NODE_CLOSED', `${call} was called on host ${id}, which is closed or closing`);
}

/** Resolves the names of groups and hosts in a call, by the catalogue (docs/internals/groups.md, rule G2, catalogue). */
export class GroupFinder<Group> {
  readonly #host: HostParts<Group>;

  constructor(host: HostParts<Group>) {
    this.#host = host;
  }

  /** @throws GraftError `UNKNOWN_MEMBER` unless all of `voters` are hosts. */
  async checkHosts(options: MoveOptions): Promise<readonly NodeId[] | undefined> {
    const { catalogue } = this.#host;
    const voters = parsePlacement(options);
    if (voters !== undefined || !catalogue.isCurrent) await catalogue.read({ signal: options.signal });
    catalogue.seatsFor(voters);
    return voters;
  }

  /** Returns this host's copy of the group that has this name now. */
  async find(name: string, options: OpenOptions): Promise<GroupCopy<Group>> {
    const { catalogue, groups, settings } = this.#host;
    const { signal, create } = options;
    parsePlacement(options);
    if (!create || !catalogue.isCurrent || catalogue.machine.listings.has(name)) {
      const survivor = await this.#readCatalogue(name, signal);
      if (survivor !== undefined) return survivor;
    }
    if (create && !catalogue.machine.listings.has(name)) {
      const voters = await this.checkHosts(options);
      const seats = catalogue.seatsFor(voters);
      await catalogue.propose({ op: 'create', name, seats, voters, limit: settings.maxGroups }, { signal });
    }
    for (let isSynced = false; ; isSynced = true) {
      const listing = catalogue.machine.listings.get(name);
      if (listing === undefined) throw unknownGroup(name);
      const copy = groups.copies.get(listing.number);
      const placement = catalogue.placementOf(listing);
      if (!placement.has(this.#host.id) && (copy === undefined || copy.isRemoved))
        throw notHere(name, placement.keys());
      if (copy !== undefined) return copy;
      if (isSynced) assertOpen(this.#host, 'open');
      await groups.sync(signal);
    }
  }

  /**
   * Waits until the catalogue is current. If it has no leader for long, a group that has one is returned instead, so
   * that groups stay usable without it (rule G2, catalogue).
   */
  async #readCatalogue(name: string, signal: AbortSignal | undefined): Promise<GroupCopy<Group> | undefined> {
    const { catalogue, groups, clock, settings } = this.#host;
    const reading = catalogue.read({ signal });
    const patienceMs = 2 * settings.catalogue.settings.timings.electionTimeoutMaxMs;
    const ended = reading.catch(() => undefined);
    while (!(await within(clock, patienceMs, ended))) {
      const copy = groups.get(name);
      if (copy?.replica?.leader !== undefined) return copy;
    }
    await reading;
    return undefined;
  }
}
