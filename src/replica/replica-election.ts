import type { GraftError } from '../base/errors.js';
import { isNodeId } from '../base/names.js';
import type { ReplicaStatus } from '../base/states.js';
import type { SeatList } from '../core/membership/seats.js';
import { decodeCandidate, encodeCandidate } from '../core/replication/log.js';
import type { ElectionFacts } from '../core/replication/replication-state.js';
import type { Replicator } from '../core/replication/replicator.js';
import type { HostedNode } from '../node/node.js';
import { Node } from '../node/node.js';
import { type NodeOptions, parseNodeOptions } from '../node/options.js';
import type { Clock } from '../runtime/clock.js';
import type { TermLog } from '../storage/vote-file/term-log.js';
import { HeirWait } from './heir-wait.js';
import type { ReplicaSettings } from './options.js';

/** The functions that connect a {@link ReplicaElection}. None of them may throw. */
export interface ReplicaElectionPorts {
  /** Keeps term and vote. */
  readonly log: TermLog;
  /** Returns the rules for the log; undefined while that is closed after a failure. */
  readonly replicator: () => Replicator | undefined;
  /** Returns the last entry that this replica has applied. */
  readonly applied: () => number;
  /** The node has begun or ceased to lead, or follows another one. */
  readonly changed: () => void;
  readonly leaderChanged: () => void;
  /** The node closes by itself, and has reported this error. */
  readonly failed: (error: GraftError) => void;
}

/** The log of a replica whose disk has failed. Nobody votes for it. */
const NO_CANDIDATE = { position: { term: 0, index: 0 }, storageIds: [] } as const;

/** The most errors that are kept until this node has joined. */
const MOST_EARLY = 16;
/**
 * The heartbeats after which a new leader knows who could do the work. A replica whose work has failed may have stood for its
 * entries too, and still offers to lead in its first answer.
 */
const HEARTBEATS_TO_KNOW_HEIRS = 3;

/** Elects the leader of the replicas. Only one that has all committed entries can win. */
export class ReplicaElection {
  readonly #options: NodeOptions;
  readonly #ports: ReplicaElectionPorts;
  readonly #clock: Clock;
  #hosted: HostedNode | undefined;
  #heirWait: HeirWait | undefined;
  /** The errors from before this node has joined, by their messages. They are reported then. */
  readonly #early = new Map<string, GraftError>();
  /** True after a candidate was refused since its log lacks entries that this one has. */
  #isNeeded = false;
  /** The seats that the node was last told of. */
  #told: { readonly list: SeatList | undefined; readonly isSeated: boolean } | undefined;
  /** The time at which this node last began to lead. */
  #leadsSinceMs = 0;

  /** @throws GraftError if an option of the election is wrong. */
  constructor(settings: ReplicaSettings<unknown, unknown>, ports: ReplicaElectionPorts) {
    const { cluster, id, rpc, timings, priority, drainTimeoutMs, handler, logger, signal, clock, rng } = settings;
    const asyncError = handler?.asyncError?.bind(handler);
    this.#ports = ports;
    this.#clock = clock;
    this.#options = {
      ...{ cluster, id, rpc, timings, priority, drainTimeoutMs, logger, signal, clock, rng },
      log: ports.log,
      // Terms may begin at 1: a lost log is recognised in another way (docs/internals/replication.md, rule 22, lost disk).
      firstTerm: 1,
      handler: {
        ...(asyncError && { asyncError }),
        stateChange: (change) => {
          if (change.to === 'LEADER') this.#leadsSinceMs = clock.nowMs();
          ports.changed();
          // The node reports the rejection of an async hook only if it gets the promise.
          return handler?.stateChange?.(change);
        },
        currentState: () => encodeCandidate(ports.replicator()?.candidate ?? NO_CANDIDATE),
        grantVote: (position) => this.#grantsVote(position),
      },
    };
    parseNodeOptions(this.#options);
  }

  /** Joins the election. The log has to be open. Rejects as `Node.start` does. */
  async start(): Promise<void> {
    this.#hosted = await Node.startInside(this.#options);
    this.#noteSeats();
    this.#hosted.showReplica(() => this.#status());
    this.#hosted.node.on('leaderChange', () => this.#ports.leaderChanged());
    const heirWait = new HeirWait({
      timers: this.#clock,
      timings: this.#hosted.settings.timings,
      leads: () => this.facts.leads,
      hasWholeLog: (voter) => this.#ports.replicator()?.isCopiedTo(voter) === true,
    });
    this.#heirWait = heirWait;
    this.#hosted.prepareHeirsBy((heirs, handOver) => heirWait.prepare(heirs, handOver));
    for (const error of this.#early.values()) this.#hosted.report(error);
    this.#early.clear();
    this.#hosted.onFailure(this.#ports.failed);
  }

  /** The node, as soon as it has joined. */
  get node(): Node | undefined {
    return this.#hosted?.node;
  }

  /** {@inheritDoc HeirWait.isHandingOver} */
  get isHandingOver(): boolean {
    return this.#heirWait?.isHandingOver === true;
  }

  /** The things that the election says at this instant. */
  get facts(): ElectionFacts {
    const node = this.#hosted?.node;
    if (node === undefined) return { term: 0, votedFor: undefined, leads: false };
    const { vote } = node;
    return { term: node.term, votedFor: isNodeId(vote) ? vote : undefined, leads: node.isLeader() };
  }

  /**
   * Finds out anew whether this node may lead. While it may not, it does not stand for election, and a leader hands over:
   *
   * - Its log is closed after a write that failed (rule 18).
   * - Its disk hangs, so it applies nothing.
   * - Its directory does not count (rule 22, lost disk).
   * - Its work has failed. Then it leads all the same if the others need its entries, until its heir has them all
   *   (rule 25, transfer).
   */
  update(): void {
    const replicator = this.#ports.replicator();
    this.#hosted?.setHostAlive(replicator?.mayLead === true);
    this.#noteSeats();
    this.#heirWait?.look();
    if (!this.#isNeeded) return;
    const { node } = this;
    const isOver = node?.isLeader() ? this.#isHeirReady() : node?.leader !== undefined;
    if (isOver) this.#setNeeded(false);
  }

  /**
   * Tells whether the voter that would be asked to take over has the whole log. Any follower is not enough: two replicas
   * whose work has failed would lead in turn, each too briefly to fill the one that could do the work.
   */
  #isHeirReady(): boolean {
    const hosted = this.#hosted;
    if (hosted === undefined) return false;
    const knownAtMs = this.#leadsSinceMs + HEARTBEATS_TO_KNOW_HEIRS * hosted.settings.timings.heartbeatIntervalMs;
    const [heir] = this.#clock.nowMs() < knownAtMs ? [] : hosted.heirs();
    return heir !== undefined && this.#ports.replicator()?.isCopiedTo(heir) === true;
  }

  /**
   * Tells the node which directories count (rule 22, lost disk). While the log is closed after a failed write, the node
   * keeps what it knew, so a follower with a full disk still extends the lease.
   */
  #noteSeats(): void {
    const replicator = this.#ports.replicator();
    if (this.#hosted === undefined || (replicator === undefined && this.#told !== undefined)) return;
    const list = replicator?.seats.newest;
    const isSeated = replicator?.isSeated === true;
    if (this.#told?.isSeated === isSeated && this.#told.list === list) return;
    this.#told = { list, isSeated };
    const { storageIds: listed } = replicator?.candidate ?? NO_CANDIDATE;
    this.#hosted.setSeats({ storageId: replicator?.seats.own.storageId ?? 0, isSeated, listed });
  }

  #setNeeded(isNeeded: boolean): void {
    if (this.#isNeeded === isNeeded) return;
    this.#isNeeded = isNeeded;
    this.#hosted?.setNeeded(isNeeded);
  }

  /** Reports an error as one of this replica, as soon as that has joined. If it cannot join, its start fails. */
  report(error: GraftError): void {
    if (this.#hosted !== undefined) this.#hosted.report(error);
    else if (this.#early.size < MOST_EARLY) this.#early.set(error.message, error);
  }

  /** {@inheritDoc HostedNode.fail} */
  fail(error: GraftError): void {
    this.#hosted?.fail(error);
  }

  /** Hands leadership over if this node leads, and leaves. */
  async close(): Promise<void> {
    await this.#hosted?.node.close();
  }

  #status(): ReplicaStatus {
    const replicator = this.#ports.replicator();
    const appliedIndex = this.#ports.applied();
    return {
      counts: replicator?.isSeated === true,
      lastIndex: replicator?.position.index ?? appliedIndex,
      commitIndex: replicator?.commitIndex ?? appliedIndex,
      appliedIndex,
    };
  }

  /** Decides about a vote by the candidate's log, and by the directories that count for it. */
  #grantsVote(bytes: Uint8Array): boolean {
    const candidate = decodeCandidate(bytes);
    const replicator = this.#ports.replicator();
    if (candidate === undefined || replicator === undefined) return false;
    if (replicator.isAhead(candidate)) this.#setNeeded(true);
    return replicator.mayVoteFor(candidate);
  }
}
