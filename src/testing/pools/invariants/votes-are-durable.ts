import { type ElectionName, parsePoolName, type Session } from '../../../core/pool/ids.js';
import type { Answer, Frame } from '../../../core/pool/messages.js';
import type { VoterDurableState } from '../../../core/pool/voter/journal.js';
import { instant } from '../../simulation/invariants/ground-rules.js';
import type { PoolInvariant, PoolWorldEvent, PoolWorldView } from '../pool-events.js';

/** The number of frames that are remembered of each session. A candidacy has fewer. */
const MOST_FRAMES = 100;

/**
 * A vote is on the disk of its voter before the answer that gives it is sent.
 *
 * Source: rule P1, votes.
 */
export class VotesAreDurable implements PoolInvariant {
  readonly name = 'durable before shown';
  readonly source = 'rule P1';
  readonly kind = 'safety';
  readonly hears = ['durable', 'sent'] as const;
  readonly messages = ['frame', 'answer'] as const;
  readonly #disks = new Map<string, VoterDurableState>();
  /** The terms in which votes are asked for, by session and frame. */
  readonly #asked = new Map<Session, Map<number, ReadonlyMap<ElectionName, number>>>();

  observe(event: PoolWorldEvent, world: PoolWorldView): string | undefined {
    if (event.kind === 'durable') this.#disks.set(event.by, event.state);
    if (event.kind !== 'sent') return undefined;
    if (event.message.kind === 'frame') this.#note(event.message);
    return event.message.kind === 'answer' ? this.#check(event.from, event.message, world) : undefined;
  }

  #note({ session, number, claims }: Frame): void {
    const terms = claims.flatMap(({ election, kind, term }) => (kind === 'stands' ? [[election, term] as const] : []));
    if (terms.length === 0) return;
    const frames = this.#asked.get(session) ?? new Map<number, ReadonlyMap<ElectionName, number>>();
    this.#asked.set(session, frames.set(number, new Map(terms)));
    const [oldest] = frames.keys();
    if (frames.size > MOST_FRAMES && oldest !== undefined) frames.delete(oldest);
  }

  #check(voter: string, { session, frame, stances }: Answer, { nowMs, plan }: PoolWorldView): string | undefined {
    const asked = this.#asked.get(session)?.get(frame);
    if (asked === undefined) return undefined;
    for (const { election, kind } of stances) {
      const term = asked.get(election);
      if (kind !== 'standsBy' || term === undefined) continue;
      const [disk, pool] = [this.#disks.get(voter), parsePoolName(plan.pool)];
      const vote = disk?.vote(pool, election);
      // The election may have been forgotten while the answer waited. The floor then keeps the term used up (rule P2).
      if (disk !== undefined && vote === undefined && disk.floor(pool) >= term) continue;
      // A newer vote may have replaced this one.
      if (vote !== undefined && (vote.term > term || (vote.term === term && vote.session === session))) continue;
      return `${voter} gives its vote in term ${term} of ${election} at ${instant(nowMs)}, and its disk does not hold it`;
    }
    return undefined;
  }
}
