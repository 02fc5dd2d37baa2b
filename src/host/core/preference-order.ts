import type { NodeId } from '../../base/names.ts';

/**
 * Orders the voters of a group, the preferred leader first (docs/internals/groups.md, rule G13, balance). The second place
 * rotates too, so that the groups of a dead host divide evenly among the others.
 */
export function preferenceOrder(voters: readonly NodeId[], turn: number, leader?: NodeId): readonly NodeId[] {
  const others = [...voters].sort();
  const chosen = leader === undefined ? -1 : others.indexOf(leader);
  const first = others.splice(chosen < 0 ? turn % voters.length : chosen, 1);
  const second = Math.floor(turn / voters.length) % Math.max(1, others.length);
  return [...first, ...others.slice(second), ...others.slice(0, second)];
}
