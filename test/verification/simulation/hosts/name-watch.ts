import type { GroupNumber } from '../../../../src/base/names.ts';
import type { HostReports } from './invariants.ts';

/** What the calls so far have shown of one name. */
interface Knowledge {
  /** The newest group that `open` has returned, and when the last such call was made. */
  newest: GroupNumber;
  seenAtMs: number;
  /** All groups below this number are known to be gone. */
  floor: GroupNumber;
  /** When each removal has returned; `Infinity` while it may still take effect. */
  readonly removals: { endedAtMs: number }[];
  /** The restored groups that were allowed to replace an earlier one. */
  readonly replacements: Set<GroupNumber>;
}

/** Checks, from the calls of clients alone, that a group exists from its creation until it is removed, and never again. */
export class NameWatch {
  readonly #world: HostReports;
  readonly #names = new Map<string, Knowledge>();

  constructor(world: HostReports) {
    this.#world = world;
  }

  get names(): readonly string[] {
    return [...this.#names.keys()];
  }

  /** Call it before looking a name up. Call the result with the group that was found, or with undefined if there is none. */
  lookUp(name: string): (found: GroupNumber | undefined) => void {
    const known = this.#knowledgeOf(name);
    const { newest, seenAtMs, floor } = known;
    const calledAtMs = this.#world.nowMs;
    return (found) => {
      if (found !== undefined && found < floor) this.#world.violate('no group is revived', `${name}#${found} is back`);
      const isExplained =
        known.replacements.has(found) || known.removals.some(({ endedAtMs }) => endedAtMs >= seenAtMs);
      if (newest > 0 && (found === undefined || found > newest) && !isExplained) {
        this.#world.violate('no group is lost', `${name}#${newest} is gone, and nobody has removed it`);
      }
      known.floor = Math.max(known.floor, found ?? newest + 1);
      if (found === undefined || found < known.newest) return;
      known.seenAtMs = found === known.newest ? Math.max(known.seenAtMs, calledAtMs) : calledAtMs;
      known.newest = found;
    };
  }

  /** Call it before a group is removed or replaced, and call the result if that has succeeded. */
  remove(name: string): () => void {
    const known = this.#knowledgeOf(name);
    const { newest } = known;
    const removal = { endedAtMs: Number.POSITIVE_INFINITY };
    known.removals.push(removal);
    return () => {
      removal.endedAtMs = this.#world.nowMs;
      known.floor = Math.max(known.floor, newest + 1);
    };
  }

  /**
   * Call it before a restore, and call the result when the new group first serves. From then on that group must exist, and
   * no earlier one. Unlike {@link remove}, a restore that never gets there explains no loss.
   */
  restore(name: string, { replace }: { readonly replace: boolean }): (restored: GroupNumber) => void {
    const found = this.lookUp(name);
    return (restored) => {
      if (replace) this.#knowledgeOf(name).replacements.add(restored);
      found(restored);
    };
  }

  #knowledgeOf(name: string): Knowledge {
    const known = this.#names.get(name) ?? { newest: 0, seenAtMs: 0, floor: 0, removals: [], replacements: new Set() };
    this.#names.set(name, known);
    return known;
  }
}
