import { clusterIdOf, findMember, rosterOf } from '../../../../src/replica/core/membership/roster.ts';
import type { SeatList } from '../../../../src/replica/index.ts';
import type { AppendedList, ListListener } from './log-watch.ts';
import type { Broken } from './replica-invariants.ts';

interface ListWatchDeps {
  readonly broken: Broken;
  readonly note: (text: string) => void;
  readonly onPromotion: (id: string, leader: string) => void;
  readonly nowMs: () => number;
  /** Whether a machine runs the previous release. */
  readonly isOld: (id: string) => boolean;
  /** False if clocks can stand still, so that a leader takes old answers for recent ones. */
  readonly trustsClocks: boolean;
}

/** A leader cannot tell that a member is gone for about this long. */
const UNNOTICED_MS = 1_000;

/** Checks each configuration as it is appended, and knows which directories the cluster cannot do without. */
export class ListWatch implements ListListener {
  /** The ids whose removal an operator has asked for. */
  readonly mayBeRemoved = new Set<string>();
  /** The ids that an operator has added, or started with `rejoin`. */
  readonly mayReturn = new Set<string>();
  readonly #deps: ListWatchDeps;
  /** When each directory was lost, by storage id. */
  readonly #lostAtMs = new Map<number, number>();
  readonly #clusterIds: number[] = [];
  /** The newest configuration that is known to be committed, and all that were appended after it. */
  #current: SeatList[] = [];

  constructor(deps: ListWatchDeps) {
    this.#deps = deps;
  }

  get current(): readonly SeatList[] {
    return this.#current;
  }

  /** Whether each configuration that may be in force keeps a majority of its directories without this one. */
  hasMajorityWithout(storageId?: number): boolean {
    const isLeft = (each: number): boolean => each !== storageId && !this.#lostAtMs.has(each);
    return this.#current.every((list) => isMajority(list, isLeft));
  }

  lose(storageId: number | undefined): void {
    if (storageId !== undefined && !this.#lostAtMs.has(storageId)) this.#lostAtMs.set(storageId, this.#deps.nowMs());
  }

  /** Accepts the cluster that a recovery has made. */
  recovered(clusterId: number): void {
    this.#clusterIds.push(clusterId);
    this.#current = [];
  }

  onSaved(list: SeatList): void {
    const clusterId = clusterIdOf(list);
    if (this.#clusterIds.length === 0) this.#clusterIds.push(clusterId);
    if (!this.#clusterIds.includes(clusterId))
      this.#deps.broken('one cluster', `a second cluster is founded: ${show(list)}`);
    if (clusterId !== this.#clusterIds.at(-1) || list.version < (this.#current[0]?.version ?? 0)) return;
    this.#current = [list, ...this.#current.filter(({ version }) => version > list.version)];
  }

  onAppended(change: AppendedList): void {
    const { by, before, after } = change;
    const { broken, note, nowMs, isOld, trustsClocks } = this.#deps;
    if (this.#current.length === 0) this.#current.push(before);
    this.#current.push(after);
    note(`${by.id} appends ${show(after)}`);
    if (after.roster === undefined) return;
    const what = `${by.id} changes ${show(before)} to ${show(after)}`;
    const [was, is] = [before, after].map(({ seats }) => seats.map(({ storageId }) => storageId));
    const changed = [...was.filter((each) => !is.includes(each)), ...is.filter((each) => !was.includes(each))];
    if (changed.length > 1) broken('one vote per change', what);
    if (!is.includes(by.log.storageId)) broken('a change keeps the cluster working', `${what}, and takes its own vote`);
    const seemsAlive = (each: number): boolean => nowMs() < (this.#lostAtMs.get(each) ?? Infinity) + UNNOTICED_MS;
    if (trustsClocks && !isMajority(after, seemsAlive)) {
      broken('a change keeps the cluster working', `${what}, whose majority is long gone`);
    }
    if (before.roster === undefined) note('a cluster moves to format 2');
    // An id that is added to a cluster of format 2 has no directory yet that could be locked out (replica seed 11528).
    const isOnlyInvited = (storageId: number): boolean => before.roster !== undefined && storageId === 0;
    const old = after.roster.members.find(({ id, storageId }) => isOld(id) && !isOnlyInvited(storageId));
    if (old !== undefined) broken('format 2 waits for all', `${what}, and ${old.id} runs the previous release`);
    this.#checkMembers(change, what);
  }

  #checkMembers({ by, before, after, acknowledged }: AppendedList, what: string): void {
    const { broken, note, onPromotion } = this.#deps;
    const [was, is] = [rosterOf(before), rosterOf(after)];
    for (const { id } of was.members.filter((member) => findMember(is, member.id) === undefined)) {
      if (!this.mayBeRemoved.has(id))
        broken('removals are asked for, and last', `${what}, and nobody has asked for that`);
      note('a member is removed');
    }
    for (const { id, storageId, role } of is.members) {
      const former = findMember(was, id);
      if (was.removed.includes(id)) {
        if (!this.mayReturn.has(id)) broken('removals are asked for, and last', `${what}, though ${id} was removed`);
        note('a removed member returns');
      }
      if (former === undefined) note(`a member is added as ${role}`);
      else if (former.storageId !== storageId)
        note(former.storageId === 0 ? 'a reserved id is taken' : 'a directory is replaced');
      else if (former.role !== role) note(`a role changes from ${former.role} to ${role}`);
      if (former?.role !== 'staging' || role !== 'voter') continue;
      onPromotion(id, by.id);
      if (!acknowledged.has(storageId)) {
        broken('a change keeps the cluster working', `${what}, and ${id} has acknowledged nothing`);
      }
    }
  }
}

function isMajority({ seats }: SeatList, counts: (storageId: number) => boolean): boolean {
  return 2 * seats.filter(({ storageId }) => counts(storageId)).length > seats.length;
}

function show(list: SeatList): string {
  const members = rosterOf(list).members.map(({ id, role, storageId }) => `${id}/${storageId % 1_000} ${role}`);
  return `list ${list.version} (${members.join(', ')})`;
}
