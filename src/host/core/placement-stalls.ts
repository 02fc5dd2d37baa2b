import type { GroupNumber, NodeId } from '../../base/names.ts';
import { type Listing, reportedVoters } from './catalogue-records.ts';
import { hasWorkingQuorum, isDown, slowsQuorum } from './condition.ts';
import type { HostFacts, HostStep, MoveWatch, Stalls } from './host-io.ts';
import { isReachable } from './target.ts';

// Finds destinations that answer beats but whose copies do not come to vote (docs/internals/groups.md, rule G25, repair).

export const DEFAULT_REPAIR_AFTER_MS = 300_000;
/** Twice the longest backoff of a copy whose start has failed. */
const MIN_JOIN_MS = 60_000;
/** A copy that has joined may be receiving a large snapshot, so it gets this many times as long. */
const CATCH_UP_FACTOR = 12;

export interface StallInput {
  readonly before: Stalls | undefined;
  readonly lost: readonly NodeId[];
  readonly repairAfterMs: number;
}

/** Removals have to get past a stalled destination even if repairs are turned off. */
export function joinTimeoutMs(repairAfterMs: number): number {
  return Number.isFinite(repairAfterMs) ? Math.max(repairAfterMs, MIN_JOIN_MS) : DEFAULT_REPAIR_AFTER_MS;
}

/** Returns undefined if there is nothing to remember. */
export function findStalls(facts: HostFacts, input: StallInput, step: HostStep): Stalls | undefined {
  const { before, lost, repairAfterMs } = input;
  const joinMs = joinTimeoutMs(repairAfterMs);
  const deadlines = { joinsAtMs: step.nowMs + joinMs, votesAtMs: step.nowMs + CATCH_UP_FACTOR * joinMs };
  const moves: Record<GroupNumber, MoveWatch> = {};
  const suspects = new Set(before?.suspects);
  let isAtRest = true;
  for (const group of facts.catalogue.listings.values()) {
    if (group.copies === undefined) continue;
    if (missingVoters(group).length === 0 && !hasLeavingVoter(facts, group, lost)) continue;
    isAtRest = false;
    const known = before?.moves[group.number];
    const revision = facts.catalogue.revisionOf(group);
    // A group without a working leader admits nobody, which is not the fault of the destination.
    const canAdmit = group.report?.revision === revision && hasWorkingQuorum(facts, reportedVoters(group));
    const waiting = (canAdmit ? missingVoters(group) : [])
      .filter((id) => isReachable(facts, id) && id !== group.refilling)
      .map((id) => known?.waiting.find((each) => each.id === id) ?? { id, ...deadlines });
    const isCatchingUp = (id: NodeId): boolean =>
      group.report?.members.some((member) => member.id === id) === true &&
      !slowsQuorum(facts, reportedVoters(group), id);
    const stalled = waiting
      .filter(
        ({ id, joinsAtMs, votesAtMs }) =>
          isDown(facts, id) || (step.isDue(joinsAtMs) && (!isCatchingUp(id) || step.isDue(votesAtMs))),
      )
      .map(({ id }) => id);
    for (const id of stalled) suspects.add(id);
    const tried = [...new Set([...(known?.tried ?? []), ...stalled])];
    if (waiting.length + tried.length > 0) moves[group.number] = { waiting, stalled, tried };
  }
  if (isAtRest || suspects.size + Object.keys(moves).length === 0) return undefined;
  return { moves, suspects: [...suspects].filter((id) => facts.catalogue.profiles.has(id)) };
}

export function hasLeavingVoter({ catalogue }: HostFacts, group: Listing, lost: readonly NodeId[]): boolean {
  return reportedVoters(group).some((id) => lost.includes(id) || catalogue.retirements.has(id));
}

export function missingVoters({ voters = [], report }: Listing): readonly NodeId[] {
  return voters.filter((id) => !report?.members.some((member) => member.id === id && member.role === 'voter'));
}
