import type { Backlog } from '../../replica/capacity/disk-guard.ts';

/** A group is stalled if it has had a backlog for this long without a commit. */
const STALL_MS = 900;

/**
 * Finds the groups that cannot commit, so that their backlog does not use up the burst that the disk allows all groups
 * together (docs/internals/groups.md, rule G12, bounds). It holds at most one entry for each group.
 */
export class DiskStalls<Group> {
  readonly #waiting = new Map<Group, { readonly backlog: Backlog; sinceMs?: number }>();
  readonly #stalled = new Map<Group, Backlog>();

  /** Call it when a group is offered a command. */
  watch(group: Group, backlog: Backlog): void {
    if (!this.#waiting.has(group) && !this.#stalled.has(group)) this.#waiting.set(group, { backlog });
  }

  committed(group: Group): void {
    const backlog = this.#stalled.get(group) ?? this.#waiting.get(group)?.backlog;
    this.#stalled.delete(group);
    if (backlog !== undefined) this.#waiting.set(group, { backlog });
  }

  forget(group: Group): void {
    this.#waiting.delete(group);
    this.#stalled.delete(group);
  }

  /** Call it after a measurement for which the host has not paused the groups itself. */
  update(nowMs: number): void {
    for (const [group, waiting] of this.#waiting) {
      const hasBacklog = waiting.backlog.pendingBytes + waiting.backlog.unappliedBytes > 0;
      waiting.sinceMs ??= nowMs;
      if (hasBacklog && nowMs - waiting.sinceMs < STALL_MS) continue;
      this.#waiting.delete(group);
      if (hasBacklog) this.#stalled.set(group, waiting.backlog);
    }
  }

  /** Returns what the stalled groups hold, or 0 if `group` is one of them. */
  bytesBeside(group: Group, kind: keyof Backlog): number {
    let bytes = 0;
    if (!this.#stalled.has(group)) for (const backlog of this.#stalled.values()) bytes += backlog[kind];
    return bytes;
  }
}
