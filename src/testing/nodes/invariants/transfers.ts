import type { VoteRequest } from '../../../base/messages.ts';
import { instant } from '../../engine/report.ts';
import type { Invariant, WorldEvent, WorldView } from '../events.ts';

/**
 * A node sends TimeoutNow only after it has given up its lease, and never leads that term again. The successor's vote
 * request overrides the grants on which the lease rested.
 *
 * Source: rule 9; diss. 3.10; etcd 12704.
 */
export class NoLeaseDuringTransfer implements Invariant {
  readonly name = 'no lease while handing over';
  readonly source = 'rule 9; diss. 3.10';
  readonly kind = 'safety';
  readonly hears = ['sent', 'diskReplaced', 'step'] as const;
  readonly messages = ['timeoutNow', 'heartbeat'] as const;
  /** The newest term that each node has transferred. */
  readonly #transferred = new Map<string, number>();

  observe(event: WorldEvent, world: WorldView): string | undefined {
    switch (event.kind) {
      case 'sent': {
        const { message, from } = event;
        if (message.kind === 'timeoutNow') {
          this.#transferred.set(from, message.term);
          return this.#checkNotLeading(from, message.term, world);
        }
        return message.kind === 'heartbeat' && this.#transferred.get(from) === message.term
          ? `${from} sends a heartbeat of term ${message.term}, which it has handed over, at ${instant(world.nowMs)}`
          : undefined;
      }
      case 'step':
        for (const [id, term] of this.#transferred) {
          const violation = this.#checkNotLeading(id, term, world);
          if (violation !== undefined) return violation;
        }
        return undefined;
      case 'diskReplaced':
        this.#transferred.delete(event.by);
        return undefined;
      default:
        return undefined;
    }
  }

  #checkNotLeading(id: string, term: number, { members, nowMs }: WorldView): string | undefined {
    const member = members.get(id);
    if (member === undefined || member.term !== term || !member.isLeader()) return undefined;
    return `${id} leads term ${term} at ${instant(nowMs)}, though it has sent TimeoutNow in it`;
  }
}

/**
 * Only a process that has received TimeoutNow may send a vote request that overrides lease grants. The request names
 * the term of TimeoutNow, and is for a later one. This right ends with that one campaign, and with the process.
 *
 * Source: rule 9; diss. 3.10.
 */
export class TransfersAreRequested implements Invariant {
  readonly name = 'transfers are asked for';
  readonly source = 'rule 9; diss. 3.10';
  readonly kind = 'safety';
  readonly hears = ['crashed', 'closed', 'sent', 'delivered'] as const;
  readonly messages = ['timeoutNow', 'voteRequest'] as const;
  /** By node, the terms whose leaders have asked it to take over, each with the term of the campaign that followed. */
  readonly #requested = new Map<string, Map<number, number | undefined>>();

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    switch (event.kind) {
      case 'crashed':
      case 'closed':
        this.#requested.delete(event.by);
        return undefined;
      case 'delivered':
        if (event.message.kind === 'timeoutNow') this.#onTimeoutNow(event.to, event.message.term);
        return undefined;
      case 'sent': {
        const { message, from } = event;
        if (message.kind !== 'voteRequest' || message.transferTerm === 0) return undefined;
        if (this.#isRequested(from, message)) return undefined;
        return `${from} campaigns in term ${message.term} at ${instant(nowMs)} as an heir, and no leader asked it to`;
      }
      default:
        return undefined;
    }
  }

  #onTimeoutNow(id: string, term: number): void {
    this.#requested.getOrInsertComputed(id, () => new Map()).getOrInsert(term, undefined);
  }

  #isRequested(id: string, { term, transferTerm }: VoteRequest): boolean {
    const requested = this.#requested.get(id);
    if (!requested?.has(transferTerm) || transferTerm >= term || (requested.get(transferTerm) ?? term) !== term)
      return false;
    requested.set(transferTerm, term);
    return true;
  }
}
