import { quorumSize } from '../../../base/quorum.js';
import type { Session } from '../../../core/pool/ids.js';
import type { VoterStatus } from '../../../core/pool/status.js';
import { instant } from '../../simulation/invariants/ground-rules.js';
import type { PoolInvariant, PoolVoterView, PoolWorldEvent, PoolWorldView } from '../pool-events.js';

/**
 * While a member leads, no quorum could elect another one at this very instant. Too many voters stand by the leader, or
 * cannot vote. This finds a mistake before a second leader comes of it, even if nobody else wants to lead.
 *
 * Source: rules P4 and P5.
 */
export class AQuorumIsBound implements PoolInvariant {
  readonly name = 'a quorum is bound to the leader';
  readonly source = 'rules P4, P5';
  readonly kind = 'safety';
  readonly hears = ['elected', 'step', 'changeBegun'] as const;
  #haveVotersChanged = false;

  observe(event: PoolWorldEvent, { elections, members, voters, nowMs }: PoolWorldView): string | undefined {
    if (event.kind === 'changeBegun') this.#haveVotersChanged = true;
    // A status is the dearest part of a step, so each voter is asked once.
    let seen: readonly SeenVoter[] | undefined;
    for (const election of elections) {
      for (const member of members.values()) {
        if (!member.isLeader(election)) continue;
        seen ??= [...voters.values()].map((voter) => ({ voter, status: voter.status() }));
        const session = member.session ?? 0;
        const free = seen.filter(({ status }) => isFree(status, election, session));
        const isBound = this.#haveVotersChanged
          ? !isQuorumOfSomeList(free, seen)
          : seen.length - free.length >= quorumSize(seen.length);
        if (isBound) continue;
        const names = free.map(({ voter }) => voter.id).join(', ');
        return `${member.id} leads ${election} at ${instant(nowMs)}, and ${names} could elect another one`;
      }
    }
    return undefined;
  }
}

interface SeenVoter {
  readonly voter: PoolVoterView;
  readonly status: VoterStatus | undefined;
}

/**
 * Tells whether these voters are a quorum of any list that a voter goes by (rule P9, list of voters). A voter with a newer
 * list does not count for an older one, since its answer would tell the member the newer one.
 */
function isQuorumOfSomeList(free: readonly SeenVoter[], all: readonly SeenVoter[]): boolean {
  return all.some((each) => {
    const list = each.status?.list;
    if (list === undefined) return false;
    const counted = free.filter(({ voter, status }) => {
      return (status?.list?.number ?? 0) <= list.number && list.seats.some(({ journal }) => journal === voter.journal);
    });
    return counted.length >= quorumSize(list.seats.length);
  });
}

/** Tells whether the voter could vote for another session now. */
function isFree(status: VoterStatus | undefined, election: string, session: Session): boolean {
  if (status === undefined || !status.votes) return false;
  const standsBy = status.pools[0]?.elections.find((each) => each.election === election)?.standsBy;
  return standsBy?.session !== session || standsBy.promiseLeftMs <= 0;
}
