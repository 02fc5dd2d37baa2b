import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { type AwaitedGroup, MAX_LISTED_GROUPS } from './catalogue-records.ts';

/** The ticket of a name that no call may withdraw. */
const NO_TICKET = 0;
/** No group's name has a control character. */
const BARRIER_PREFIX = '\0';

/**
 * While this name is reserved, the catalogue creates no group at all. `restoreAll` needs that until it knows and has marked the
 * names in its backup. Like any reservation, the barrier is cancelled when the call ends or its host restarts.
 */
export function barrierNameOf(id: NodeId): string {
  return BARRIER_PREFIX + id;
}

export function isBarrierName(name: string): boolean {
  return name.startsWith(BARRIER_PREFIX);
}

export function awaitsRestore(name: string, code: 'BUSY' | 'UNKNOWN_GROUP' = 'BUSY'): GraftError {
  const text = `group ${describe(name)} awaits its restore from a backup: try again later`;
  const advice = `If no restore is running, call restoreAll() or restore(). To do without its data, call remove(${describe(name)})`;
  return new GraftError(code, `${text}. ${advice}`);
}

/**
 * The names whose data is in a backup and not yet in the cluster (docs/internals/groups.md, rule G29, backups of a cluster). The
 * catalogue creates no group under such a name: it would be empty, and a restore would then skip it as an existing one.
 */
export class AwaitedGroups {
  readonly #tickets = new Map<string, number>();

  get stored(): readonly AwaitedGroup[] | undefined {
    return this.#tickets.size > 0 ? [...this.#tickets] : undefined;
  }

  get names(): readonly string[] {
    return [...this.#tickets.keys()];
  }

  load(stored: readonly AwaitedGroup[] = []): void {
    this.#tickets.clear();
    for (const [name, ticket] of stored) this.#tickets.set(name, ticket);
  }

  has(name: string): boolean {
    return this.#tickets.has(name);
  }

  /** @throws GraftError `TOO_MANY_GROUPS` unless the cluster could hold these names as well as its `listed` groups. */
  checkLimit(names: readonly string[], listed: number): void {
    const added = names.filter((name) => !this.has(name)).length;
    if (added === 0 || listed + this.#tickets.size + added <= MAX_LISTED_GROUPS) return;
    const text = `nothing was restored: with this backup, the cluster would have more than ${MAX_LISTED_GROUPS} groups`;
    throw new GraftError('TOO_MANY_GROUPS', `${text}. Remove groups, or restore it into another cluster`);
  }

  /** A name that is added twice loses its ticket, so a call with a corrupt backup cannot end the protection of another call. */
  add(name: string, ticket: number = NO_TICKET): void {
    this.#tickets.set(name, this.has(name) ? NO_TICKET : ticket);
  }

  delete(name: string): void {
    this.#tickets.delete(name);
  }

  withdraw(ticket: number): undefined {
    for (const [name, own] of this.#tickets) if (own === ticket) this.#tickets.delete(name);
  }
}
