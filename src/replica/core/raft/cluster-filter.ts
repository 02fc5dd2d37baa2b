import type { Message } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Configuration } from '../membership/configuration.ts';
import { clusterIdOf, knowsAny, MAX_MEMBERS, rosterOf } from '../membership/roster.ts';
import type { SeatList } from '../membership/seats.ts';
import type { ReplicaMessage, SeatNotice } from '../replication/messages.ts';

/** Tells the messages of a replica's own cluster from those of another one with the same name (rule 40, founding). */
export class ClusterFilter {
  readonly #joins: boolean;
  /** The members of other clusters that have this one's name and, like it, the cluster id 0 (rule 45, formats). */
  #neighbours: readonly NodeId[] = [];

  constructor({ joins }: { readonly joins: boolean }) {
    this.#joins = joins;
  }

  /**
   * A notice is judged by its configuration. One without a configuration in force may lead to an admission.
   * @param hasCluster false while the directory is empty.
   */
  admits(message: Message | ReplicaMessage, own: Configuration, hasCluster: boolean): boolean {
    if (message.kind !== 'seatNotice') {
      return (message.clusterId ?? 0) === own.clusterId && !this.#isFromNeighbour(message, own);
    }
    if (!message.voters?.isInForce) return true;
    return (!hasCluster || clusterIdOf(message.voters) === own.clusterId) && this.#mayBelongTo(message.voters, own);
  }

  /** Remembers the members in a notice that was not admitted, if no cluster id tells them apart from this cluster's. */
  noteNeighbours({ voters }: SeatNotice, own: Configuration): void {
    if (voters === undefined || clusterIdOf(voters) !== own.clusterId) return;
    const ids = rosterOf(voters).members.map(({ id }) => id);
    this.#neighbours = [...new Set([...ids, ...this.#neighbours])].slice(0, 2 * MAX_MEMBERS);
  }

  /** Such a leader would otherwise pass for a member that this replica has not learned of yet (rule 36). */
  #isFromNeighbour(message: Message | ReplicaMessage, own: Configuration): boolean {
    const sender = this.#neighbours.length === 0 ? undefined : senderNamedIn(message);
    return sender !== undefined && this.#neighbours.includes(sender) && !own.peers.includes(sender);
  }

  /**
   * Hellos reach every cluster of one name. Where no cluster id tells them apart, the ids of the members have to: in an empty
   * directory, and among the clusters that began in format 1.
   */
  #mayBelongTo(list: SeatList, { saved, founders }: Configuration): boolean {
    const theirs = rosterOf(list);
    if (!saved?.isInForce) {
      // A recovery forgets the former members, which then join with empty directories (rule 43, recovery).
      return this.#joins || theirs.recoveredAtMs > 0 || knowsAny(theirs, founders.voters ?? []);
    }
    if (theirs.clusterId !== 0) return true;
    const ours = rosterOf(saved);
    return knowsAny(theirs, [...ours.members.map(({ id }) => id), ...ours.removed]);
  }
}

/** The replica that a message names as its sender, if it names one. */
export function senderNamedIn(message: Message | ReplicaMessage): NodeId | undefined {
  if ('leader' in message) return message.leader;
  if ('voter' in message) return message.voter;
  if ('candidate' in message) return message.candidate;
  return 'from' in message ? message.from : undefined;
}

export function isPlainGraft(message: Message): boolean {
  if (message.kind === 'timeoutNow') return false;
  return message.incarnation === 0 || (message.kind === 'heartbeat' && message.round === 0);
}
