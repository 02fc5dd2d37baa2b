import type { VoteRequest } from '../../../base/messages.js';
import type { Invariant, WorldEvent, WorldView } from '../invariant.js';
import { instant } from './ground-rules.js';

/**
 * Only a process that has received TimeoutNow may send a vote request that overrides promises. The request names the
 * term of TimeoutNow, and is for a later one. This right ends with that one campaign, and with the process.
 *
 * Source: rule 9; diss. 3.10.
 */
export class TransfersAreAskedFor implements Invariant {
  readonly name = 'transfers are asked for';
  readonly source = 'rule 9; diss. 3.10';
  readonly kind = 'safety';
  readonly hears = ['crashed', 'closed', 'sent', 'delivered'] as const;
  readonly messages = ['timeoutNow', 'voteRequest'] as const;
  /** By node, the terms whose leaders have asked it to take over, each with the term of the campaign that followed. */
  readonly #asked = new Map<string, Map<number, number | undefined>>();

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    switch (event.kind) {
      case 'crashed':
      case 'closed':
        this.#asked.delete(event.by);
        return undefined;
      case 'delivered':
        if (event.message.kind === 'timeoutNow') this.#ask(event.to, event.message.term);
        return undefined;
      case 'sent': {
        const { message, from } = event;
        if (message.kind !== 'voteRequest' || message.transferTerm === 0) return undefined;
        if (this.#isAskedFor(from, message)) return undefined;
        return `${from} campaigns in term ${message.term} at ${instant(nowMs)} as an heir, and no leader asked it to`;
      }
      default:
        return undefined;
    }
  }

  #ask(id: string, term: number): void {
    const asked = this.#asked.get(id) ?? new Map<number, number | undefined>();
    this.#asked.set(id, asked.set(term, asked.get(term)));
  }

  #isAskedFor(id: string, { term, transferTerm }: VoteRequest): boolean {
    const asked = this.#asked.get(id);
    if (!asked?.has(transferTerm) || transferTerm >= term || (asked.get(transferTerm) ?? term) !== term) return false;
    asked.set(transferTerm, term);
    return true;
  }
}
