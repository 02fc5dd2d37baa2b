import type { PeerVersions, VersionedGroup } from '../../replica/policy.ts';

/** The highest version of a map that each version of the catalogue guarantees on all hosts. */
const MAP_VERSION = { beforeUpgrade: 2, upgraded: 3 } as const;

/**
 * What a host knows about the code of the other hosts without asking them, so that a new group gets its machine version from
 * a majority (docs/internals/replication.md, rule 46, machine versions). All of it follows from replicated state, and so
 * outlasts a restart.
 */
export class HostVersions implements PeerVersions {
  /** The running groups that have a user's machine. Each adds itself, and deletes itself when it closes. */
  readonly groups = new Set<VersionedGroup>();
  readonly #areAllUpgraded: () => boolean;

  /** @param areAllUpgraded tells whether the catalogue has left its version 1. */
  constructor(areAllUpgraded: () => boolean) {
    this.#areAllUpgraded = areAllUpgraded;
  }

  protected get areAllUpgraded(): boolean {
    return this.#areAllUpgraded();
  }

  /** The highest version of a map that every host can apply, including those to which a group may be moved. */
  get mapVersion(): number {
    return this.areAllUpgraded ? MAP_VERSION.upgraded : MAP_VERSION.beforeUpgrade;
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
