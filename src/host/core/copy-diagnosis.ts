import { type HostVitals, MAX_STUCK_GROUPS } from '../../base/host-vitals.ts';
import type { GroupNumber } from '../../base/names.ts';
import { type GroupId, reportedVoters } from './catalogue-records.ts';
import { isBrokenGroup, type Symptoms } from './condition.ts';
import type { HostFacts } from './host-io.ts';

/** What a host observes about one of its copies. */
export interface CopySymptoms extends GroupId {
  /** Whether `start` has returned, and callers can use the replica. */
  readonly isServing: boolean;
  /** Set from a failure until another `start` has succeeded. */
  readonly hasFailed: boolean;
  readonly hasDiverged: boolean;
  /** The time since `start` was called. Undefined while the copy is stopped. */
  readonly ageMs: number | undefined;
  readonly replica: { readonly isOpen: boolean; readonly isFilling: boolean; readonly hasLeader: boolean } | undefined;
}

/** A copy that neither votes nor has found a leader for this long after its start is stuck. */
const STUCK_AFTER_MS = 10_000;
/** A `start` that has opened no replica for this long counts as failed. */
const START_TIMEOUT_MS = 60_000;

/**
 * Decides whether a host is to blame for its failed copies (docs/internals/groups.md, rule G33, condition). If it is, repair
 * replaces them, and they are deleted.
 */
export class CopyDiagnosis {
  readonly #facts: HostFacts;

  constructor(facts: HostFacts) {
    this.#facts = facts;
  }

  stateOf(copies: readonly CopySymptoms[]): Symptoms['copies'] {
    // A replica also votes while `start` is waiting for it.
    if (copies.some(({ isServing, hasFailed, replica }) => isServing || (!hasFailed && replica?.isOpen)))
      return 'running';
    const failed = copies.filter(
      ({ hasFailed, replica, ageMs = 0 }) => hasFailed || (replica === undefined && ageMs >= START_TIMEOUT_MS),
    );
    if (failed.length === 0) return 'none';
    return failed.every((copy) => this.isExcused(copy)) ? 'excused' : 'failed';
  }

  /** Without its diverged copies the host would look healthy, take others, and spoil those too. */
  protected isExcused({ name, number, hasDiverged }: CopySymptoms): boolean {
    const listing = this.#facts.catalogue.listings.get(name);
    return hasDiverged || (listing !== undefined && isBrokenGroup(this.#facts, number, reportedVoters(listing)));
  }
}

export function stuckAmong(copies: readonly CopySymptoms[]): HostVitals['stuck'] {
  const stuck: GroupNumber[] = copies.filter(makesNoProgress).map(({ number }) => number);
  stuck.sort((one, other) => one - other);
  return stuck.slice(0, MAX_STUCK_GROUPS).map((group) => ({ group }));
}

function makesNoProgress({ hasFailed, isServing, ageMs = 0, replica }: CopySymptoms): boolean {
  return hasFailed || (ageMs >= STUCK_AFTER_MS && (replica?.isFilling ? !replica.hasLeader : !isServing));
}
