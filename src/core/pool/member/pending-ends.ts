import type { NodeId } from '../../../base/names.js';
import type { ElectionName } from '../ids.js';
import type { Participation } from './participation.js';

/**
 * Sorts the elections of a member by what ends them. Elections in which the same voters stand by the member have the
 * same lease. So one look is enough for thousands of them, and one answer prolongs them all (rule P5, lease). The same
 * is true for candidacies for shards that began together.
 */
export class PendingEnds {
  readonly #elections = new Map<string, Set<ElectionName>>();

  /** The elections in which the member stands, group by group. In each group, the same voters stand by it. */
  *standing(): Iterable<ReadonlySet<ElectionName>> {
    for (const [reason, elections] of this.#elections) if (reason.startsWith(STANDS)) yield elections;
  }

  get isStanding(): boolean {
    return this.#has(STANDS);
  }

  get isLeading(): boolean {
    return this.#has(LEADS);
  }

  #has(kind: string): boolean {
    for (const reason of this.#elections.keys()) if (reason.startsWith(kind)) return true;
    return false;
  }

  /** Returns the elections whose end has the same reason, group by group. */
  groups(): Iterable<ReadonlySet<ElectionName>> {
    return this.#elections.values();
  }

  /** Notes that the participation may end for another reason from now on. */
  sort(participation: Participation): void {
    const reason = reasonOf(participation);
    const { election, endsWith } = participation;
    if (reason === endsWith) return;
    this.remove(participation);
    participation.endsWith = reason;
    if (reason === '') return;
    const same = this.#elections.get(reason);
    if (same === undefined) this.#elections.set(reason, new Set([election]));
    else same.add(election);
  }

  remove(participation: Participation): void {
    const same = this.#elections.get(participation.endsWith);
    same?.delete(participation.election);
    if (same?.size === 0) this.#elections.delete(participation.endsWith);
    participation.endsWith = '';
  }
}

/** The beginning of the reason for the end of a leadership or a candidacy. */
const LEADS = 'leads ';
const STANDS = 'stands ';

function reasonOf({ kind, isShard, standingBy, returnMs, endMs }: Participation): string {
  if (kind === 'leads') return LEADS + namesOf(standingBy);
  if (kind === 'stands') return `${STANDS}${isShard ? endMs : ''} ${namesOf(standingBy)}`;
  return returnMs === Number.POSITIVE_INFINITY ? '' : 'returns';
}

function namesOf(voters: ReadonlySet<NodeId>): string {
  return voters.size < 2 ? [...voters].join() : [...voters].sort().join(' ');
}
