import { GraftError } from '../../base/errors.js';
import { describe, isClusterName, isNodeId } from '../../base/names.js';
import { checkOptions, type OptionNames } from '../../base/options.js';
import { warnIgnoredOnce } from '../../runtime/warnings.js';
import type { Direction, LinkConditions } from './links.js';

export const CONDITIONS: OptionNames<LinkConditions> = {
  delayMs: true,
  dropProbability: true,
  repeatProbability: true,
  reorder: true,
  bytesPerSecond: true,
};

/**
 * Warns about arguments of a `MemoryNetwork` that have no effect, since a test would pass without the fault that it
 * meant to inject. Only the form of an id is checked, because its node may start later.
 */
export class ArgumentChecks {
  readonly #onIgnored = warnIgnoredOnce();

  id(method: string, id: unknown): void {
    if (!isNodeId(id)) this.#warn(method, id, "an id: give one node's id, such as node.id");
  }

  address(method: string, cluster: unknown, id: unknown): void {
    if (!isClusterName(cluster)) this.#warn(method, cluster, 'a cluster name: give cluster.name');
    this.id(method, id);
  }

  /** Returns the ids, since a group that is an iterator can be read only once. */
  group(group: Iterable<string>): readonly string[] {
    const ids = [...group];
    const advice = "give an array of ids for each group, as in partition(['a'], ['b', 'c'])";
    // A string is read letter by letter, which happens to work for an id like 'a'.
    if (typeof group === 'string' && ids.length !== 1) this.#warn('partition', group, `a group: ${advice}`);
    else for (const id of ids) if (!isNodeId(id)) this.#warn('partition', id, `an id: ${advice}`);
    return ids;
  }

  direction(method: string, direction: Direction, surplus?: unknown): void {
    const { from, to } = direction;
    if (from === undefined && to === undefined) {
      this.#warn(method, direction, "a direction: give two ids, as in { from: 'a', to: 'b' }");
      return;
    }
    this.id(method, from);
    this.id(method, to);
    this.surplus(method, surplus);
  }

  conditions(method: string, conditions: Partial<LinkConditions>): void {
    if (typeof conditions !== 'object' || Array.isArray(conditions)) {
      this.#warn(method, conditions, 'conditions: give an object, such as { delayMs: 50 }');
    } else checkOptions(conditions, { prefix: '', names: CONDITIONS }, [], this.#onIgnored);
  }

  surplus(method: string, value: unknown): void {
    // A number is the index that forEach() passes.
    if (value === undefined || typeof value === 'number') return;
    this.#warn(method, value, 'a second argument: it takes only one, so call it for each');
  }

  #warn(method: string, value: unknown, text: string): void {
    this.#onIgnored(new GraftError('INVALID_OPTION', `${method}() was given ${describe(value)} as ${text}`));
  }
}
