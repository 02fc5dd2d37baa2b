import { GraftError } from '../../base/errors.ts';
import type { JsonObject } from '../../base/json.ts';
import { describe, type NodeId, parseVoters } from '../../base/names.ts';
import { checkOptions, invalidOption } from '../../base/options.ts';
import type { AdminReply } from '../../election/rpc-driver.ts';
import type { AdministeredGroups } from '../../replica/admin.ts';
import { timePassed, within } from '../../runtime/timeouts.ts';
import type { DescribedMember, GroupDescription } from '../../transport/control/group-description.ts';
import type { Listing } from '../core/catalogue-records.ts';
import { unknownGroup } from '../core/catalogue-state.ts';
import { preferenceOrder } from '../core/preference-order.ts';
import { targetVoters } from '../core/target.ts';
import { assertOpen, type HostParts, lastingRefusal, settlingMs } from '../host-parts.ts';
import { MOVE_OPTIONS, parseGroupName } from '../options.ts';
import type { GroupCalls } from './group-calls.ts';
import { GroupWaits } from './group-waits.ts';

/** A list yields to the event loop after so many groups, so that it does not delay the host's beats. */
const GROUPS_PER_PAGE = 200;

/** Serves the requests of `graft groups` (docs/internals/formats.md, "Administrative requests"). */
export class GroupAdmin<Group> implements AdministeredGroups {
  readonly #host: HostParts<Group>;
  readonly #calls: GroupCalls<Group>;

  constructor(host: HostParts<Group>, calls: GroupCalls<Group>) {
    this.#host = host;
    this.#calls = calls;
  }

  async list(signal: AbortSignal): Promise<AdminReply> {
    return { result: { isCurrent: await this.#tryRead(signal) }, stream: this.#pages() };
  }

  async show({ group }: JsonObject, signal: AbortSignal): Promise<AdminReply> {
    const name = parseGroupName(group, 'group');
    const isCurrent = await this.#tryRead(signal);
    const shown = this.#describeAwaited(name) ?? this.#describe(this.#find(name, isCurrent), this.#waits());
    return { result: { isCurrent, group: shown } };
  }

  async move({ group, voters, copies }: JsonObject, signal: AbortSignal): Promise<AdminReply> {
    const { facts, id } = this.#host;
    const name = parseGroupName(group, 'group');
    checkOptions({ copies }, MOVE_OPTIONS.group);
    // Without either, the result would depend on the options of the host that happens to be asked.
    if ((voters !== undefined || copies === undefined) && !Array.isArray(voters)) {
      throw invalidOption('voters', voters, 'give a list of ids, or copies');
    }
    if (!(await this.#tryRead(signal))) {
      const text = `group ${describe(name)} was not moved, since ${id} reaches no leader of the catalogue`;
      throw new GraftError('NO_LEADER', `${text}: see graft status`);
    }
    this.#find(name, true);
    const text = 'a move cannot be followed until the catalogue is upgraded: start all hosts, or call host.move()';
    const check = () => (facts.isUpgraded ? undefined : new GraftError('UPGRADE_NEEDED', text));
    const refusal = await lastingRefusal(this.#host, check, { signal });
    if (refusal !== undefined) throw refusal;
    await this.#calls.move(name, {
      voters: Array.isArray(voters) ? parseVoters(voters, 'voters') : undefined,
      copies: typeof copies === 'number' ? copies : undefined,
      signal,
    });
    return { result: { isCurrent: true, group: this.#describe(this.#find(name, true), this.#waits()) } };
  }

  /** Whether the catalogue is current. An operator needs the list most when there is no quorum, so this does not wait long. */
  async #tryRead(signal: AbortSignal): Promise<boolean> {
    const { catalogue, clock, settings } = this.#host;
    const ended = new AbortController();
    const reading = catalogue.read(ended).then(
      () => true,
      () => false,
    );
    await within(clock, settlingMs(settings), reading);
    ended.abort();
    signal.throwIfAborted();
    return await reading;
  }

  #find(name: string, isCurrent: boolean): Listing {
    const listing = this.#host.catalogue.machine.listings.get(name);
    if (listing !== undefined) return listing;
    if (isCurrent) throw unknownGroup(name, this.#host.catalogue.machine, 'see graft groups list');
    const text = `${this.#host.id} knows no group ${describe(name)}, but reaches no leader of the catalogue to confirm that`;
    throw new GraftError('NO_LEADER', `${text}: see graft status`);
  }

  /** A line of JSON for each group, by name. Groups that are created meanwhile are left out. */
  async *#pages(): AsyncGenerator<Uint8Array> {
    const { catalogue, clock } = this.#host;
    const { awaited, listings } = catalogue.machine;
    const names = [...new Set([...listings.keys(), ...awaited.names])].sort();
    for (let at = 0; at < names.length; at += GROUPS_PER_PAGE) {
      await timePassed(clock, 1);
      assertOpen(this.#host, 'groups.list');
      const waits = this.#waits();
      const page = names.slice(at, at + GROUPS_PER_PAGE).flatMap((name) => {
        const listing = listings.get(name);
        return listing === undefined ? (this.#describeAwaited(name) ?? []) : this.#describe(listing, waits);
      });
      yield Buffer.from(page.map((group) => `${JSON.stringify(group)}\n`).join(''));
    }
  }

  #waits(): GroupWaits {
    const { facts, clock, settings, reconciler } = this.#host;
    const { cluster } = reconciler.core;
    return new GroupWaits(facts, { nowMs: clock.nowMs(), repairAfterMs: settings.repairAfterMs, cluster });
  }

  /** The catalogue has only the name of such a group until its restore is committed. */
  #describeAwaited(name: string): GroupDescription | undefined {
    const { awaited, listings } = this.#host.catalogue.machine;
    if (!awaited.has(name) || listings.has(name)) return undefined;
    const text = 'it awaits its restore from a backup. If no restore is running, call restoreAll() or restore()';
    const unplaced = { policy: {}, target: [], members: [], preferredLeader: undefined, leader: undefined };
    return { name, ...unplaced, isAtTarget: false, waiting: { reason: 'restoring', text } };
  }

  #describe(listing: Listing, waits: GroupWaits): GroupDescription {
    const { catalogue, facts, groups } = this.#host;
    const { name, number, copies, voters, policy = voters, report, turn } = listing;
    const target = catalogue.placementOf(listing);
    const view = facts.viewOf(number);
    const members = ((view?.version ?? 0) > (report?.version ?? 0) ? view : report)?.members ?? [];
    const live = groups.copies.get(number)?.replica?.members.peek() ?? [];
    const describeMember = (id: NodeId): DescribedMember => {
      const { entriesBehind, snapshot } = live.find((member) => member.id === id) ?? {};
      const role = members.find((member) => member.id === id)?.role;
      const zone = catalogue.machine.profiles.get(id)?.zone;
      return { id, role, zone, isReachable: facts.isReachable(id), entriesBehind, snapshot };
    };
    return {
      name,
      policy: copies === undefined ? { voters: policy } : { copies },
      target: [...target.keys()].sort(),
      members: [...new Set([...target.keys(), ...members.map(({ id }) => id)])].sort().map(describeMember),
      preferredLeader: listing.leader ?? preferenceOrder(targetVoters(target), turn)[0],
      leader: live.find(({ isLeader }) => isLeader)?.id,
      isAtTarget: waits.isAtTarget(listing),
      waiting: waits.of(listing),
    };
  }
}
