import type { PeerVersions, VersionedGroup } from '../../replica/policy.js';

/** The highest version of a map that each release with hosts can apply. */
const MAP_VERSION_OF = { '0.3': 2, '0.4': 3 } as const;

/**
 * What a host knows about the code of the other hosts without asking them, so that a new group gets its machine version from
 * a majority (docs/internals/replication.md, rule 46, machine versions). All of it follows from replicated state, and so
 * outlasts a restart.
 */
export class HostVersions implements PeerVersions {
  /** The running groups that have a user's machine. Each adds itself, and deletes itself when it closes. */
  readonly groups = new Set<VersionedGroup>();
  readonly #areAllUpgraded: () => boolean;

  /** @param areAllUpgraded tells whether no host can run release 0.3 any more. */
  constructor(areAllUpgraded: () => boolean) {
    this.#areAllUpgraded = areAllUpgraded;
  }

  protected get areAllUpgraded(): boolean {
    return this.#areAllUpgraded();
  }

  /** The highest version of a map that every host can apply, including those to which a group may be moved. */
  get mapVersion(): number {
    return MAP_VERSION_OF[this.areAllUpgraded ? '0.4' : '0.3'];
  }

  /**
   * The highest version in effect among the groups that declare `declared`, or `declared` if none has been used. A lower one
   * means that an upgrade is in progress: a silent host may return with the older code, and the user may still roll back.
   */
  precedentFor(declared: number): { readonly version: number; readonly isFinal: boolean } {
    let version: number | undefined;
    let isFinal = true;
    for (const { state, isReplaying } of this.groups) {
      if (state.declaredVersion !== declared) continue;
      if (state.machineVersion === declared) return { version: declared, isFinal: true };
      if (isReplaying) isFinal = false;
      if (isReplaying || state.hasCommands || state.machineVersion > 1) {
        version = Math.max(version ?? 1, state.machineVersion);
      }
    }
    return { version: version ?? declared, isFinal };
  }
}
