import type { NodeId } from '../../../base/names.ts';
import { type Configuration, hasMember } from '../membership/configuration.ts';
import { clusterIdOf, listOf } from '../membership/roster.ts';
import type { SeatList } from '../membership/seats.ts';
import type { SeatNotice } from './messages.ts';
import type { ReplicationState } from './replication-state.ts';

/** The limit for the other clusters of one name that a founder tells apart. With more, it founds none. */
const MAX_CLUSTERS = 32;

/**
 * Exchanges storage ids and stored configurations with the other replicas, until this one is a voter
 * (docs/internals/replication.md, rule 22, lost disk).
 *
 * **First start.** The voter with the lowest id proposes a configuration of all voters and their storage ids. Each of them
 * stores it and reports that. When all have, it is in force. If a majority were enough, two voters with empty directories
 * could found the cluster again while the third one has committed entries.
 * The configuration has format 2 if all of them know that (rule 45, formats).
 *
 * **Later.** An empty directory takes its first configuration from a notice. In format 1, a learner keeps announcing its
 * storage id until the leader has promoted it. In format 2, `Admission` says hello instead.
 */
export class ConfigurationExchange {
  readonly #state: ReplicationState;
  /** The other founders. */
  readonly #others: readonly NodeId[];
  readonly #proposer: NodeId | undefined;
  /** The latest notice from each of them. */
  readonly #notices = new Map<NodeId, SeatNotice>();
  #announced: SeatList | undefined;
  #announceAtMs = Number.NEGATIVE_INFINITY;
  /** How long to go on asking for an existing cluster. It is counted down by the announcements. */
  #foundAfterMs: number;
  /** Set once a cluster has shown a configuration that this replica may belong to. */
  #hasSeenCluster = false;
  /** For each other cluster that has sent a message, by id: whether it is known to list none of the founders. */
  readonly #isUnrelated = new Map<number, boolean>();

  constructor(state: ReplicationState, foundAfterMs: number) {
    const { founders, written } = state.configuration;
    const ids = [...(founders.voters ?? [])].sort();
    this.#state = state;
    this.#others = ids.filter((id) => id !== state.id);
    this.#proposer = ids[0];
    this.#foundAfterMs = foundAfterMs;
    this.#announced = written;
  }

  get nextDeadlineMs(): number {
    return this.#isSettled ? Number.POSITIVE_INFINITY : this.#announceAtMs;
  }

  get #isSettled(): boolean {
    const { isVoter, hasRoles } = this.#state.configuration;
    return hasRoles || isVoter;
  }

  /** Announces this replica periodically while it is a learner, and whenever a new configuration becomes durable. */
  tick(nowMs: number): void {
    const { configuration, resendAfterMs } = this.#state;
    if (this.#announced === configuration.written && (this.#isSettled || nowMs < this.#announceAtMs)) return;
    const wasInForce = this.#announced?.isInForce === true;
    this.#announced = configuration.written;
    if (wasInForce && configuration.hasRoles) return;
    if (Number.isFinite(this.#announceAtMs) && nowMs >= this.#announceAtMs) {
      this.#foundAfterMs = Math.max(0, this.#foundAfterMs - resendAfterMs);
    }
    this.#announceAtMs = nowMs + resendAfterMs;
    for (const other of [...configuration.peers].sort()) this.#announceTo(other);
    this.#agree();
  }

  /** Starts the search for an existing cluster again. With `Infinity`, it never ends. */
  foundAfter(delayMs: number): void {
    this.#foundAfterMs = delayMs;
  }

  onClusterSeen(clusterId: number, isUnrelated: boolean): void {
    const known = this.#isUnrelated.get(clusterId);
    if (known === undefined && this.#isUnrelated.size >= MAX_CLUSTERS) this.#hasSeenCluster = true;
    else this.#isUnrelated.set(clusterId, isUnrelated || known === true);
  }

  onNotice(notice: SeatNotice): void {
    const { configuration } = this.#state;
    const { written } = configuration;
    if (this.#others.includes(notice.voter)) this.#notices.set(notice.voter, notice);
    if (notice.voters?.isInForce && notice.voters.roster !== undefined) this.#hasSeenCluster = true;
    if (notice.voters?.isInForce && this.#trusts(notice, notice.voters)) {
      this.#state.saveConfiguration(notice.voters);
    } else if (written?.isInForce) {
      const isBehind = written.roster === undefined && (notice.voters?.version ?? 0) < written.version;
      if (!notice.voters?.isInForce || isBehind) this.#announceTo(notice.voter);
    } else if (notice.voter === this.#proposer && notice.voters !== undefined) {
      this.#accept(notice.voters);
    } else {
      this.#agree();
    }
  }

  /**
   * Whether a configuration that a peer reports as in force is newer than this replica's, and genuine. Until this replica
   * has one in force, a late message could describe a cluster that never started: the only voter that knew of it has lost
   * its disk, and another configuration has been proposed since. That proposal needs all its voters to store it, so if one
   * of them reports a different configuration in force, the proposal never will be.
   *
   * Format 2 is otherwise taken only from a leader, since the survivors of a replaced cluster answer hellos too. After that,
   * only the log brings configurations: a deposed leader must not count old acknowledgements by a newer one.
   */
  #trusts(from: SeatNotice, list: SeatList): boolean {
    const { configuration, log } = this.#state;
    const { saved, knownFormat } = configuration;
    if (saved?.isInForce) return list.roster === undefined && list.version > saved.version;
    const isFounder = saved !== undefined && hasMember(saved, from);
    if (list.roster === undefined) return saved === undefined || isFounder;
    // Entries that came before any configuration belong to a cluster whose id is 0.
    if (knownFormat !== 2 || (log.last.index > 0 && clusterIdOf(list) !== 0)) return false;
    return isFounder || (from.answer !== undefined && from.answer.verdict !== 'unknown');
  }

  /** A founder that has lost its disk must join its cluster, and not begin a second one (rule 40, founding). */
  protected mayFound(): boolean {
    return !this.#hasSeenCluster && this.#foundAfterMs === 0 && ![...this.#isUnrelated.values()].includes(false);
  }

  /** Stores a proposal, unless it is older than the previous one. */
  #accept(proposal: SeatList): void {
    const { configuration } = this.#state;
    if (
      this.mayFound() &&
      proposal.version > (configuration.saved?.version ?? 0) &&
      hasMember(proposal, configuration.own)
    )
      this.#state.saveConfiguration(proposal);
  }

  /** Proposes a configuration, or puts it in force once it is durable on all voters. */
  #agree(): void {
    const { id, configuration } = this.#state;
    const { saved, written, own } = configuration;
    const notices = this.#others.flatMap((other) => this.#notices.get(other) ?? []);
    if (id !== this.#proposer || saved?.isInForce || notices.length < this.#others.length || !this.mayFound()) return;
    const founders = [noticeOf(configuration), ...notices];
    const seats = founders.map(({ voter, storageId }) => ({ voter, storageId }));
    const hasRoles = founders.every(({ format = 1 }) => format >= 2);
    const known = notices.flatMap((notice) => notice.voters ?? []);
    const isCurrent =
      saved !== undefined && (hasRoles || saved.roster === undefined) && seats.every((seat) => hasMember(saved, seat));
    const isSuperseded = known.some((list) => list.version >= (saved?.version ?? 0) && !isSame(list, saved));
    if (!isCurrent || isSuperseded) {
      const version = 1 + Math.max(saved?.version ?? 0, ...known.map((list) => list.version));
      const members = founders.map(
        ({ voter, storageId, address }) => ({ id: voter, storageId, role: 'voter', address }) as const,
      );
      // The proposer's storage id is random, and at most one of its proposals comes into force.
      const roster = { clusterId: own.storageId, recoveredAtMs: 0, members, removed: [], isChanged: false };
      this.#state.saveConfiguration({ ...(hasRoles ? listOf(version, roster) : { version, seats }), isInForce: false });
    } else if (written === saved && known.filter((list) => isSame(list, saved)).length === this.#others.length) {
      this.#state.saveConfiguration({ ...saved, isInForce: true });
    }
  }

  #announceTo(other: NodeId): void {
    this.#state.send(other, noticeOf(this.#state.configuration));
  }
}

/** Describes a replica's directory and its durable configuration. */
export function noticeOf({ own, written, knownFormat: format, address }: Configuration): SeatNotice {
  return { kind: 'seatNotice', ...own, voters: written, ...(format && { format }), ...(address && { address }) };
}

function isSame(one: SeatList, other: SeatList | undefined): boolean {
  return one.version === other?.version && one.seats.every((seat) => hasMember(other, seat));
}
