import type { VoterDurableState } from '../../../core/pool/voter/journal.js';
import { instant } from '../../simulation/invariants/ground-rules.js';
import type { PoolInvariant, PoolWorldEvent, PoolWorldView } from '../pool-events.js';

/**
 * A voter gives one vote in each term of an election, for ever. Its disk never names another session for the same term,
 * and never goes back to an older term. An election may be forgotten once the floor covers its term.
 *
 * Source: rules P1 and P2.
 */
export class VotesAreKept implements PoolInvariant {
  readonly name = 'votes are kept';
  readonly source = 'rules P1, P2';
  readonly kind = 'safety';
  readonly hears = ['durable', 'diskLost'] as const;
  /** The last state of each disk. */
  readonly #held = new Map<string, VoterDurableState>();

  observe(event: PoolWorldEvent, { nowMs }: PoolWorldView): string | undefined {
    if (event.kind === 'diskLost') this.#held.delete(event.by);
    if (event.kind !== 'durable') return undefined;
    const { by, state } = event;
    const before = this.#held.get(by);
    this.#held.set(by, state);
    const breach = before === undefined ? undefined : breachIn(before, state);
    return breach === undefined ? undefined : `${by} ${breach}, at ${instant(nowMs)}`;
  }
}

function breachIn(before: VoterDurableState, state: VoterDurableState): string | undefined {
  for (const pool of before.pools()) {
    if (state.floor(pool) < before.floor(pool)) return `lowers the floor to ${state.floor(pool)}`;
    for (const election of before.electionsOf(pool)) {
      const old = before.vote(pool, election);
      const vote = state.vote(pool, election);
      if (old === undefined) continue;
      if (vote === undefined) {
        if (state.floor(pool) < old.term) return `forgets its vote of term ${old.term} in ${election}`;
      } else if (vote.term < old.term) {
        return `goes back from term ${old.term} to ${vote.term} in ${election}`;
      } else if (vote.term === old.term && vote.session !== old.session) {
        return `votes twice in term ${vote.term} of ${election}`;
      }
    }
  }
  return undefined;
}
