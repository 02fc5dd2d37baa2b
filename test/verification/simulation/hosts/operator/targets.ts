import type { HostReports } from '../invariants.ts';
import type { HostMachine } from '../machine.ts';

/** A placement that a call has asked for. */
interface Request {
  readonly name: string;
  readonly voters: readonly string[] | undefined;
  readonly copies: number | undefined;
  /** Only for a restore that keeps the `copies` of the group that it replaces: the values that it may find. */
  readonly keptCopies: Set<number> | undefined;
  /** Likewise, the `voters` that it may find. */
  readonly keptVoters: Set<readonly string[]> | undefined;
  /** The hosts whose removal the catalogue does not remember. */
  readonly forgotten: Set<string>;
  /** `Infinity` while the call may still take effect. */
  endedAtMs: number;
}

/** Derives from the operator's calls alone where each group may end up. */
export class Targets {
  readonly #world: HostReports;
  readonly #requests = new Set<Request>();
  /** The hosts whose removal has been requested. */
  readonly #leaving = new Set<string>();

  constructor(world: HostReports) {
    this.#world = world;
  }

  /** Call it before the request, and call the result when that can no longer take effect. */
  request(
    name: string,
    voters: Request['voters'],
    copies?: number,
    { replace = false } = {},
  ): (outcome: 'applied' | 'perhaps applied' | 'refused') => void {
    const calledAtMs = this.#world.nowMs;
    const keptCopies = replace && voters === undefined && copies === undefined ? new Set<number>() : undefined;
    const keptVoters = keptCopies && new Set(this.pinsOf(name));
    const request = { name, voters, copies, keptCopies, keptVoters, forgotten: new Set<string>(), endedAtMs: Infinity };
    for (const other of this.#requestsFor(name)) {
      for (const each of copiesOf(other)) keptCopies?.add(each);
      if (copies !== undefined && other.endedAtMs === Infinity) other.keptCopies?.add(copies);
      if (voters !== undefined && other.endedAtMs === Infinity) other.keptVoters?.add(voters);
    }
    this.#requests.add(request);
    for (const id of this.#leaving) this.noteLeaving(id);
    return (outcome) => {
      request.endedAtMs = this.#world.nowMs;
      if (outcome === 'refused') this.#requests.delete(request);
      if (outcome !== 'applied') return;
      for (const other of this.#requests) {
        if (other.name === name && other.endedAtMs < calledAtMs) this.#requests.delete(other);
      }
    };
  }

  /** The `voters` that the group may have. */
  pinsOf(name: string): readonly (readonly string[])[] {
    return this.#requestsFor(name).flatMap(({ voters, keptVoters = [], forgotten }) =>
      (voters ? [voters] : [...keptVoters]).flatMap((ids) =>
        ids.some((id) => forgotten.has(id)) ? [ids, ids.filter((id) => !forgotten.has(id))] : [ids],
      ),
    );
  }

  /** A restore keeps the present `voters`, which may lack a host whose removal began before the restore ended. */
  noteLeaving(id: string): void {
    this.#leaving.add(id);
    for (const { keptVoters, endedAtMs } of this.#requests) {
      if (keptVoters === undefined || endedAtMs !== Infinity) continue;
      for (const ids of [...keptVoters]) {
        const rest = ids.filter((each) => each !== id);
        if (!keptVoters.values().some((each) => each.join() === rest.join())) keptVoters.add(rest);
      }
    }
  }

  /** Rule G31: a removal that begins before the catalogue's upgrade shortens `voters` without a record, as in release 0.3. */
  retiredBeforeUpgrade(id: string): void {
    for (const { forgotten } of this.#requests) forgotten.add(id);
  }

  /** A group at rest must be on all remaining hosts of its target, and reported exactly if that has lost a host. */
  findMismatch(name: string, machines: readonly Pick<HostMachine, 'id' | 'host'>[]): string | undefined {
    const hosts = machines.map(({ id }) => id);
    const holders = machines.filter(({ host }) => host.peek(name) !== undefined).map(({ id }) => id);
    if (holders.length === 0) return undefined;
    const isReported = machines.some(({ host }) =>
      host.status().unhealthy.some((group) => group.name === name && group.problem === 'underReplicated'),
    );
    if (isReported) this.#world.note('a group is reported as under-replicated');
    const unpinned = this.#requestsFor(name).filter(({ voters }) => voters === undefined);
    const targets = [
      ...unpinned.flatMap(({ copies, keptCopies = [] }) => [copies ?? hosts, ...keptCopies]),
      ...this.pinsOf(name),
    ];
    const fits = (target: number | readonly string[]): boolean =>
      typeof target === 'number'
        ? holders.length === target && !isReported
        : target.filter((id) => hosts.includes(id)).join() === holders.join() &&
          isReported === holders.length < target.length;
    if (targets.some(fits)) return undefined;
    return `${name} is on ${holders}, belongs on ${targets.join(' or ')}, and is ${isReported ? '' : 'not '}reported as under-replicated`;
  }

  #requestsFor(name: string): readonly Request[] {
    return [...this.#requests].filter((each) => each.name === name);
  }
}

function copiesOf({ copies, keptCopies }: Request): Iterable<number> {
  return copies === undefined ? (keptCopies ?? []) : [copies];
}
