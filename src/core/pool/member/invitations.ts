import type { Term } from '../../../base/messages.js';
import type { NodeId } from '../../../base/names.js';
import type { ElectionName } from '../ids.js';
import type { InvitedElection } from '../messages.js';

/** The invitations to one election since the member last stood there. */
export interface OpenInvitations {
  readonly voters: readonly NodeId[];
  /** The newest term that any of them has named. */
  readonly term: Term;
}

/**
 * The invitations that a member has not used yet (rule P7, invitations).
 *
 * They do not expire. Each voter invites one member after the other, from the instant at which it finds the election
 * free. Two voters that began a second apart never invite the same member at the same time.
 */
export class Invitations {
  readonly #open = new Map<ElectionName, OpenInvitations>();

  /** Notes an invitation, and returns all for that election. */
  add(voter: NodeId, { election, term }: InvitedElection): OpenInvitations {
    const known = this.#open.get(election);
    const others = known?.voters.filter((other) => other !== voter) ?? [];
    const open = { voters: [...others, voter], term: Math.max(term, known?.term ?? 0) };
    this.#open.set(election, open);
    return open;
  }

  delete(election: ElectionName): void {
    this.#open.delete(election);
  }

  /** Forgets the invitations to all elections that the member no longer wants. */
  keepOnly(isWanted: (election: ElectionName) => boolean): void {
    for (const election of this.#open.keys()) if (!isWanted(election)) this.#open.delete(election);
  }
}
