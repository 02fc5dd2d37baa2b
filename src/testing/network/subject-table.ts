import type { NodeId } from '../../base/names.ts';

/**
 * Tells whether a message to `subject` reaches a listener of `pattern`. A token `*` in the pattern matches any single
 * token.
 */
export function matches(pattern: string, subject: string): boolean {
  if (!pattern.includes('*')) return pattern === subject;
  const tokens = subject.split('.');
  const expected = pattern.split('.');
  return tokens.length === expected.length && expected.every((token, at) => token === '*' || token === tokens[at]);
}

/** The subjects and their listeners. */
export class SubjectTable {
  readonly #listeners = new Map<string, Map<NodeId, number>>();
  readonly #patterns = new Set<string>();

  add(pattern: string, id: NodeId): void {
    const ids = this.#listeners.getOrInsertComputed(pattern, () => new Map());
    ids.set(id, (ids.get(id) ?? 0) + 1);
    if (pattern.includes('*')) this.#patterns.add(pattern);
  }

  /** Undoes one {@link add}. */
  remove(pattern: string, id: NodeId): void {
    const ids = this.#listeners.get(pattern);
    const left = (ids?.get(id) ?? 0) - 1;
    if (left > 0) ids?.set(id, left);
    else ids?.delete(id);
    if (ids?.size !== 0) return;
    this.#listeners.delete(pattern);
    this.#patterns.delete(pattern);
  }

  /** All subjects and patterns that have a listener. */
  all(): Iterable<string> {
    return this.#listeners.keys();
  }

  /** The listeners of a subject, each of them once. */
  listenersOf(subject: string): ReadonlySet<NodeId> {
    const ids = new Set(this.#listeners.get(subject)?.keys());
    for (const pattern of this.#patterns) {
      if (!matches(pattern, subject)) continue;
      for (const id of this.#listeners.get(pattern)?.keys() ?? []) ids.add(id);
    }
    return ids;
  }
}
