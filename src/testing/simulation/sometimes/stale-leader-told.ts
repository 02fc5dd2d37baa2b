import type { WorldEvent, WorldView } from '../invariant.js';
import { expectsSurplusVoters } from '../plan/plan.js';
import { Sometimes } from './sometimes.js';

/** A node answers a heartbeat of an old term with the newer term, and promises nothing. */
export class StaleLeaderTold extends Sometimes {
  readonly name = 'a stale leader is told of a newer term';
  readonly source = 'rule 11';
  readonly hears = ['sent'] as const;
  override readonly messages = ['heartbeatResponse'] as const;

  protected happensIn(event: WorldEvent, { plan }: WorldView): boolean {
    return (
      event.kind === 'sent' &&
      event.message.kind === 'heartbeatResponse' &&
      event.message.round === 0 &&
      !expectsSurplusVoters(plan)
    );
  }
}
