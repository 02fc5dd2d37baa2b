import type { NodeId } from '../../base/names.js';
import { hasMember } from '../membership/configuration.js';
import type { ReplicaSeat, SeatList } from '../membership/seats.js';
import type { SeatNotice } from './messages.js';
import type { ReplicationState } from './replication-state.js';

/**
 * Exchanges storage ids and stored configurations with the other replicas, until this one is a voter
 * (docs/internals/replication.md, rule 22, lost disk).
 *
 * **First start.** The voter with the lowest id proposes a configuration of all voters and their storage ids. Each of them
 * stores it and reports that. When all have, it is in force. If a majority were enough, two voters with empty directories
 * could found the cluster again while the third one has committed entries.
 *
 * **Later.** A learner keeps announcing its storage id until the leader has promoted it.
 */
export class ConfigurationExchange {
  readonly #state: ReplicationState;
  readonly #others: readonly NodeId[];
  readonly #proposer: NodeId | undefined;
  /** The latest notice from each peer. */
  readonly #notices = new Map<NodeId, SeatNotice>();
  #announced: SeatList | undefined;
  #announceAtMs = Number.NEGATIVE_INFINITY;

  constructor(state: ReplicationState) {
    const { peers, written } = state.configuration;
    this.#state = state;
    this.#others = [...peers].sort();
    this.#proposer = [state.id, ...peers].sort()[0];
    this.#announced = written;
  }

  get nextDeadlineMs(): number {
    return this.#state.configuration.isVoter ? Number.POSITIVE_INFINITY : this.#announceAtMs;
  }

  /** Announces this replica periodically while it is a learner, and whenever a new configuration becomes durable. */
  tick(nowMs: number): void {
    const { configuration, resendAfterMs } = this.#state;
    if (this.#announced === configuration.written && (configuration.isVoter || nowMs < this.#announceAtMs)) return;
    this.#announced = configuration.written;
    this.#announceAtMs = nowMs + resendAfterMs;
    for (const other of this.#others) this.#announceTo(other);
    this.#agree();
  }

  onNotice(notice: SeatNotice): void {
    const { configuration } = this.#state;
    const { written } = configuration;
    this.#notices.set(notice.voter, notice);
    if (notice.voters?.isInForce && this.#trusts(notice, notice.voters)) {
      this.#state.saveConfiguration(notice.voters);
    } else if (written?.isInForce) {
      if (!notice.voters?.isInForce || notice.voters.version < written.version) this.#announceTo(notice.voter);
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
   */
  #trusts(from: ReplicaSeat, { version }: SeatList): boolean {
    const { saved } = this.#state.configuration;
    if (saved === undefined) return true;
    return saved.isInForce ? version > saved.version : hasMember(saved, from);
  }

  /** Stores a proposal, unless it is older than the previous one. */
  #accept(proposal: SeatList): void {
    const { configuration } = this.#state;
    if (proposal.version > (configuration.saved?.version ?? 0) && hasMember(proposal, configuration.own))
      this.#state.saveConfiguration(proposal);
  }

  /** Proposes a configuration, or puts it in force once it is durable on all voters. */
  #agree(): void {
    const { id, configuration } = this.#state;
    const { saved, written, own } = configuration;
    const notices = this.#others.flatMap((other) => this.#notices.get(other) ?? []);
    if (id !== this.#proposer || saved?.isInForce || notices.length < this.#others.length) return;
    const seats = [own, ...notices.map(({ voter, storageId }) => ({ voter, storageId }))];
    const known = notices.flatMap((notice) => notice.voters ?? []);
    const isCurrent = saved !== undefined && seats.every((seat) => hasMember(saved, seat));
    const isSuperseded = known.some((list) => list.version >= (saved?.version ?? 0) && !isSame(list, saved));
    if (!isCurrent || isSuperseded) {
      const version = 1 + Math.max(saved?.version ?? 0, ...known.map((list) => list.version));
      this.#state.saveConfiguration({ version, seats, isInForce: false });
    } else if (written === saved && known.filter((list) => isSame(list, saved)).length === this.#others.length) {
      this.#state.saveConfiguration({ ...saved, isInForce: true });
    }
  }

  #announceTo(other: NodeId): void {
    const { id, configuration } = this.#state;
    const { storageId } = configuration.own;
    this.#state.send(other, { kind: 'seatNotice', voter: id, storageId, voters: configuration.written });
  }
}

function isSame(one: SeatList, other: SeatList | undefined): boolean {
  return one.version === other?.version && one.seats.every((seat) => hasMember(other, seat));
}
