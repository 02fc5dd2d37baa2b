/// <reference lib="esnext.disposable" preserve="true" />

import { causeText, GraftError } from '../base/errors.js';
import { isNodeId, type NodeId } from '../base/names.js';
import type { ReplicaMessage } from '../core/replication/messages.js';
import type { ElectionNode } from '../node/election-node.js';
import type { Waiting } from '../runtime/timeouts.js';
import { checkWaiting, untilAborted, within } from '../runtime/timeouts.js';
import type { LeadOptions } from '../runtime/work/lead-options.js';
import type { Work } from '../runtime/work/leader-task.js';
import { parseReplicaOptions, type ReplicaOptions, type ReplicaSettings } from './options.js';
import { ReplicaChannel } from './replica-channel.js';
import { ReplicaElection } from './replica-election.js';
import { Replication } from './replication.js';
import { RequestRouter } from './requests/request-router.js';
import type { StateMachine } from './state-machine.js';
import { describeRefused, toBytes } from './state-machine.js';

// A replica is made of these parts:
//
//   ReplicaElection   elects the leader, with the position of the log. It has a Node (../../node/)
//   Replication       copies the log, and applies what is committed:
//     ReplicationLoop   feeds the Replicator (../core/), which knows the rules
//     ReplicaLog        writes entries, term and vote to the disk
//     ApplyQueue        gives committed entries to the ReplicatedState, which has the user's state machine
//     Snapshots         the state as a file, in place of the older part of the log
//   RequestRouter     brings proposals and reads to the leader
//   ReplicaChannel    carries messages to other replicas

/** The milliseconds that a closing replica waits for its log, if the disk does not answer. */
const LIMIT_MS = 2_000;

/**
 * One of several copies of a state. A command that any of them proposes is applied by all, in the same order, once a
 * majority has it on disk.
 */
export class Replica<Command, Result, Machine extends StateMachine<Command, Result> = StateMachine<Command, Result>>
  implements AsyncDisposable
{
  readonly id: NodeId;
  readonly #settings: ReplicaSettings<Command, Result>;
  readonly #machine: Machine;
  readonly #election: ReplicaElection;
  readonly #replication: Replication<Command, Result>;
  readonly #requests: RequestRouter<Result>;
  #channel: ReplicaChannel | undefined;
  #closing: Promise<void> | undefined;
  /** The error that has ended this replica. */
  #failure: GraftError | undefined;

  /**
   * Opens the log, connects, and joins the cluster. Resolves once this replica hears the others. The state is there a
   * moment later: {@link read} waits for it.
   *
   * Rejects, and leaves nothing running, when an option is wrong (`INVALID_*`, `CONTRADICTING_TIMINGS`, `MISSING_*`), when
   * the log cannot be opened (`LOG_*`), when its snapshot cannot be restored (`STATE_MACHINE_FAILED`), when the driver
   * cannot listen (`DRIVER_*`), or with the reason of `options.signal` when that aborts.
   */
  static async start<Command, Result, Machine extends StateMachine<Command, Result>>(
    options: ReplicaOptions<Command, Result, Machine>,
  ): Promise<Replica<Command, Result, Machine>> {
    const replica = new Replica(parseReplicaOptions(options), options.machine);
    await replica.#start();
    return replica;
  }

  private constructor(settings: ReplicaSettings<Command, Result>, machine: Machine) {
    const { id, clock, rng, timeoutMs } = settings;
    this.id = id;
    this.#settings = settings;
    this.#machine = machine;
    const election = () => this.#election.facts;
    const replicator = () => this.#replication.replicator;
    const send = (to: NodeId, message: ReplicaMessage): void => this.#channel?.send(to, message);
    this.#requests = new RequestRouter({
      ...{ id, clock, rng, timeoutMs, election, replicator, send },
      readsByQuorum: settings.reads === 'quorum',
      leader: () => this.#election.node?.leader,
      isHandingOver: () => this.#election.isHandingOver,
      applied: () => this.#replication.applied,
      restored: () => this.#replication.restored,
      append: (payloads) => this.#replication.append(payloads),
      longestCommand: () => this.#channel?.longestData ?? 0,
    });
    this.#replication = new Replication(settings, {
      election,
      send,
      longestPart: () => this.#channel?.longestData ?? 0,
      applied: (proposal) => this.#requests.applied(proposal),
      taken: () => {
        this.#channel?.flush();
        this.#election.update();
        this.#requests.serveReads();
      },
      report: (cause, what) => this.#report(cause, what),
      failed: (error) => this.#endBy(error),
      crashed: (cause) => this.#onCrash(cause),
    });
    this.#election = new ReplicaElection(settings, {
      log: this.#replication.termLog,
      applied: () => this.#replication.applied,
      replicator,
      changed: () => this.#replication.electionChanged(),
      leaderChanged: () => this.#requests.leaderChanged(),
      failed: (error) => {
        this.#failure ??= error;
        void this.close();
      },
    });
  }

  async #start(): Promise<void> {
    const { name, cluster, rpc, clock, signal } = this.#settings;
    signal?.throwIfAborted();
    await this.#replication.start();
    try {
      // A replica that joined before could be elected, and would apply nothing.
      await untilAborted(this.#replication.untilRestored(), signal);
      this.#channel = await ReplicaChannel.open({
        driver: rpc,
        cluster: name,
        clock,
        id: this.id,
        peers: cluster.voters.filter(isNodeId).filter((voter) => voter !== this.id),
        receive: (message) => this.#receive(message),
        report: (error) => this.#election.report(error),
        ended: (error) => this.#endBy(error),
        signal,
      });
      await this.#election.start();
      if (this.#failure !== undefined) throw this.#failure;
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#replication.electionChanged();
  }

  /**
   * The election of the leader: who leads, events, `status()`, `transfer()`. Everything that `Node` has, but `close()`,
   * which is the replica's. It still answers when the replica is closed: that one does not lead.
   */
  get election(): Omit<ElectionNode, 'close' | typeof Symbol.asyncDispose> {
    return this.#election.node ?? this.#node('election');
  }

  /**
   * Has the command applied by all replicas, exactly once. May be called on any of them.
   *
   * @returns the result of `apply` on this replica. Rejects with the error that `apply` throws.
   * @throws GraftError `NO_LEADER` or `BUSY` when the command will not be applied, so that it can be repeated;
   *   `OUTCOME_UNKNOWN` when it may be applied later, or may have been; `COMMAND_TOO_LARGE`; `INVALID_VALUE`;
   *   `NODE_CLOSED`; the reason of `options.signal` when that aborts, after which the command may be applied, too.
   */
  propose(command: Command, options?: Waiting): Promise<Result> {
    // An async function would make a second promise for each command.
    try {
      if (options !== undefined) checkWaiting('propose', options);
      this.#node('propose');
      return this.#requests.propose(this.#encode(command), options?.signal);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Calls `query` with this replica's state machine, as soon as that has everything that was acknowledged before this call,
   * on any replica. `query` must not change the state. To read at once what may be a moment old, use the machine itself.
   *
   * @returns the result of `query`.
   * @throws GraftError `NO_LEADER` or `NO_ANSWER` when there is no leader for `timeoutMs`, or this replica is still behind
   *   then; `NODE_CLOSED`; the reason of `options.signal` when that aborts.
   */
  async read<Found>(query: (machine: Machine) => Found, options?: Waiting): Promise<Found> {
    if (options !== undefined) checkWaiting('read', options);
    this.#node('read');
    const signal = options?.signal;
    signal?.throwIfAborted();
    if (this.#requests.canReadAtOnce() && this.#replication.restoring === undefined) return query(this.#machine);
    const { clock, timeoutMs } = this.#settings;
    const endsAtMs = clock.nowMs() + timeoutMs;
    let index: number | undefined = await this.#requests.readIndex(signal);
    // An async restore() may have begun meanwhile, and the state is incomplete until it ends.
    for (; index !== undefined; index = this.#replication.restoring) {
      await this.#replication.untilApplied(index, { timeoutMs: Math.max(0, endsAtMs - clock.nowMs()), signal });
    }
    return query(this.#machine);
  }

  /**
   * Writes the state to the disk now, in place of the older part of the log. This happens by itself, too, when the log has
   * grown by `snapshotAfterBytes`.
   * @throws GraftError `LOG_WRITE_FAILED`; `NODE_CLOSED`; whatever `snapshot()` of the state machine throws;
   *   `STATE_MACHINE_FAILED` when that returns something other than chunks of bytes.
   */
  async takeSnapshot(): Promise<void> {
    this.#node('takeSnapshot');
    try {
      await this.#replication.takeSnapshot();
    } catch (error) {
      // The caller gets the state machine's own error, as from propose().
      throw error instanceof GraftError && error.code === 'STATE_MACHINE_FAILED' ? (error.cause ?? error) : error;
    }
  }

  /** Runs `work` whenever this replica leads, as `Node.lead` does. */
  lead(work: Work, options: LeadOptions = {}): Promise<void> {
    return this.#node('lead').lead(work, options);
  }

  /**
   * Hands leadership over if this replica leads, and closes log and driver. Calls that wait reject. Never rejects, and may
   * be called twice. A disk that hangs is reported (`LOG_WRITE_FAILED`), and left behind after two seconds.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Closes the replica when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #node(what: string): ElectionNode {
    const { node } = this.#election;
    if (this.#closing === undefined && node !== undefined) return node;
    throw new GraftError('NODE_CLOSED', `${what} was called on replica ${this.id}, which is closed or closing`);
  }

  /** @throws GraftError `INVALID_VALUE`. Anything but bytes would be committed as an entry that no replica can read. */
  #encode(command: Command): Uint8Array {
    const encoded: unknown = this.#settings.codec.encode(command);
    const bytes = toBytes(encoded);
    if (bytes !== undefined) return bytes;
    const text = `encode() of the codec returned ${describeRefused(encoded)}: return a Uint8Array, without await`;
    throw new GraftError('INVALID_VALUE', text);
  }

  async #close(): Promise<void> {
    await this.#election.close();
    await this.#release();
  }

  async #release(): Promise<void> {
    this.#requests.close();
    this.#replication.stop(new GraftError('NODE_CLOSED', `replica ${this.id} closed before it had the newest entries`));
    const channel = this.#channel;
    this.#channel = undefined;
    await channel?.close();
    const logFailed = (text: string, cause?: unknown): void =>
      this.#election.report(new GraftError('LOG_WRITE_FAILED', `closing, the log ${text}`, { cause }));
    const logClosed = this.#replication.close().catch((cause) => logFailed(`failed: ${causeText(cause)}`, cause));
    // The log stays locked until the write that hangs has ended.
    if (!(await within(this.#settings.clock, LIMIT_MS, logClosed))) logFailed(`did not answer within ${LIMIT_MS} ms`);
  }

  /** Closes the replica, since it cannot go on. While it starts, the start fails. */
  #endBy(cause: unknown): void {
    if (this.#failure !== undefined) return;
    const text = `replica ${this.id} cannot go on: ${causeText(cause)}`;
    this.#failure = cause instanceof GraftError ? cause : new GraftError('INTERNAL', text, { cause });
    if (this.#election.node === undefined) {
      this.#replication.stop(this.#failure);
      return;
    }
    this.#election.report(this.#failure);
    void this.close();
  }

  /** Stops leading at once. Waiting for work to end would keep the lease on a node that commits nothing. */
  #onCrash(cause: unknown): void {
    const text = `the replication of replica ${this.id} has failed, and the replica closes: ${causeText(cause)}`;
    const error = new GraftError('INTERNAL', text, { cause });
    if (this.#election.node === undefined) this.#endBy(error);
    else this.#election.fail(error);
  }

  #report(cause: unknown, what: string): void {
    const error =
      cause instanceof GraftError ? cause : new GraftError('INTERNAL', `${what}: ${causeText(cause)}`, { cause });
    this.#election.report(error);
  }

  /** Takes messages until the channel closes: a leader that closes leads until its work has ended, and serves the others. */
  #receive(message: ReplicaMessage): void {
    if (this.#election.node === undefined || this.#channel === undefined) return;
    switch (message.kind) {
      case 'proposal':
      case 'refusal':
      case 'readRequest':
      case 'readAnswer':
      case 'readRound':
      case 'readRoundAnswer':
        this.#requests.receive(message);
        return;
      default:
        this.#replication.receive(message);
    }
  }
}
