/// <reference lib="esnext.disposable" preserve="true" />

import { GraftError } from '../../base/errors.js';
import type { Instant } from '../../base/instants.js';
import type { Term } from '../../base/messages.js';
import { isNodeId, type NodeId, parseNodeId } from '../../base/names.js';
import type { NodeEvents } from '../../base/node-events.js';
import type { State } from '../../base/states.js';
import type { ElectionNode, TransferOptions } from '../../node/election-node.js';
import { TRANSFER_GROUPS, untilLeaderHeard, warnIfObserver } from '../../node/election-node.js';
import type { NodeStatus } from '../../node/status.js';
import { StatusView } from '../../node/status.js';
import type { Listener } from '../../runtime/events.js';
import { ownLocation } from '../../runtime/host.js';
import type { Waiting } from '../../runtime/timeouts.js';
import { checkWaiting, untilAborted, WAITING_GROUPS } from '../../runtime/timeouts.js';
import { type LeadOptions, parseLead } from '../../runtime/work/lead-options.js';
import type { Work } from '../../runtime/work/leader-task.js';
import type { WorkerNodeFacts } from '../between/messages.js';
import type { StatusSnapshot } from '../between/shared-status.js';
import { processClock } from '../between/shared-status.js';
import { MainThreadSide } from './main-thread-side.js';
import { parseThreadedOptions, type ThreadedNodeOptions } from './options.js';

/** The node's state at one instant. */
interface StatusReading {
  readonly view: StatusView;
  readonly at: Instant;
  readonly snapshot: StatusSnapshot;
}

/**
 * A node in a worker thread of its own. Its timers, its connection and its log are there too, so it goes on leading
 * while this thread is busy.
 *
 * Each member promises the same as the one of `Node`. Questions such as {@link isLeader} are answered from shared
 * memory and by the clock. The answer is right even if this thread was blocked and events are still to come. The
 * handler, listeners and work under `lead()` run in this thread. See docs/guide/threads.md.
 */
export class ThreadedNode implements ElectionNode {
  readonly id: NodeId;
  readonly #mainThreadSide: MainThreadSide;
  readonly #facts: WorkerNodeFacts;
  #closing: Promise<void> | undefined;

  /**
   * Starts a node as `Node.start` does, in a new worker thread.
   *
   * Rejects for the same reasons. Also rejects with `CANNOT_CROSS_THREADS` when an option cannot leave this thread, and
   * with `THREAD_FAILED` when the worker cannot be started or ends by itself.
   */
  static async start(options: ThreadedNodeOptions): Promise<ThreadedNode> {
    const settings = parseThreadedOptions(options);
    const { signal } = settings;
    signal?.throwIfAborted();
    const mainThreadSide = new MainThreadSide(settings);
    const onAbort = (): void => mainThreadSide.abandon();
    signal?.addEventListener('abort', onAbort, { once: true });
    try {
      const node = new ThreadedNode(mainThreadSide, await mainThreadSide.started);
      if (signal?.aborted) await node.close();
      signal?.throwIfAborted();
      return node;
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
  }

  private constructor(mainThreadSide: MainThreadSide, facts: WorkerNodeFacts) {
    this.id = facts.settings.id;
    this.#mainThreadSide = mainThreadSide;
    this.#facts = facts;
    void mainThreadSide.failed.then((failure) => {
      this.#closing ??= this.#close(failure);
    });
  }

  // ---------------------------------------------------------------- questions

  get state(): State {
    const { view, at } = this.#readStatus();
    return view.state(at);
  }

  get leader(): NodeId | undefined {
    const { view, at } = this.#readStatus();
    return view.leader(at);
  }

  get term(): Term {
    return this.#mainThreadSide.read().snapshot.term;
  }

  /** The candidate that this node voted for, cut after 256 bytes. Only a vote in a log of Go graft can be longer. */
  get vote(): string | undefined {
    return this.#mainThreadSide.read().snapshot.votedFor;
  }

  isLeader(): boolean {
    return this.fencingToken !== undefined;
  }

  get fencingToken(): Term | undefined {
    const { snapshot } = this.#mainThreadSide.read();
    return snapshot.lease === undefined ? undefined : snapshot.term;
  }

  /**
   * Everything that this node knows at this instant. Delays are those of the worker's event loop. `measured` is a
   * second old at most.
   */
  status(): NodeStatus {
    const { view, at, snapshot } = this.#readStatus();
    const { leaderTasks, errorCounts: errors, measured } = this.#mainThreadSide;
    return view.status(at, {
      work: leaderTasks.state,
      errors,
      delay: snapshot.delay,
      measured,
      location: ownLocation(processClock),
    });
  }

  #readStatus(): StatusReading {
    const { snapshot, at } = this.#mainThreadSide.read();
    const { leader, heir } = snapshot;
    const ids = { leader: isNodeId(leader) ? leader : undefined, heir: isNodeId(heir) ? heir : undefined };
    const view = new StatusView({ ...this.#facts, ...snapshot, ...ids }, this.#facts.startedAtMs);
    if (this.#mainThreadSide.isClosed) view.close();
    return { view, at, snapshot };
  }

  // ---------------------------------------------------------------- actions

  on<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#mainThreadSide.notifier.events.on(name, listener);
    return this;
  }

  once<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#mainThreadSide.notifier.events.once(name, listener);
    return this;
  }

  off<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#mainThreadSide.notifier.events.off(name, listener);
    return this;
  }

  async lead(work: Work, options: LeadOptions = {}): Promise<void> {
    const settings = parseLead(work, options, this.#mainThreadSide.notifier.warnIgnored);
    settings.signal?.throwIfAborted();
    this.#assertOpen('lead');
    warnIfObserver(this.#facts.settings, this.#mainThreadSide.notifier.warnIgnored);
    try {
      await this.#mainThreadSide.leaderTasks.run(work, this.#mainThreadSide.workTerm, settings);
    } finally {
      await this.#closing;
    }
  }

  async transfer(options: TransferOptions = {}): Promise<NodeId> {
    const signal = checkWaiting('transfer', options, TRANSFER_GROUPS, this.#mainThreadSide.notifier.warnIgnored);
    const { to } = options;
    signal?.throwIfAborted();
    this.#assertOpen('transfer');
    const heir = to === undefined ? undefined : parseNodeId(to, 'to');
    this.#assertLeads();
    const successor = await untilAborted(this.#mainThreadSide.call({ what: 'transfer', to: heir }), signal);
    if (successor !== undefined) return successor;
    throw new GraftError('INTERNAL', `transfer() of node ${this.id} resolved without a successor`);
  }

  async stepDown(options: Waiting = {}): Promise<void> {
    const signal = checkWaiting('stepDown', options, WAITING_GROUPS, this.#mainThreadSide.notifier.warnIgnored);
    signal?.throwIfAborted();
    if (this.isLeader()) await untilAborted(this.#mainThreadSide.stepDown(), signal);
  }

  async untilLeader(options: Waiting = {}): Promise<NodeId> {
    const signal = checkWaiting('untilLeader', options, WAITING_GROUPS, this.#mainThreadSide.notifier.warnIgnored);
    signal?.throwIfAborted();
    this.#assertOpen('untilLeader');
    return this.leader ?? (await untilLeaderHeard(this.#mainThreadSide.notifier.events, { id: this.id, signal }));
  }

  /** Closes the node as `Node.close` does, then ends the worker thread. */
  close(): Promise<void> {
    this.#closing ??= this.#close(undefined);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @param failure the error for which the worker's node closes by itself. `lead()` rejects with it. */
  async #close(failure: GraftError | undefined): Promise<void> {
    await this.#mainThreadSide.leaderTasks.stop(`node ${this.id} is closing`, failure);
    // If the thread has ended by itself, that was reported, and nothing is left to close.
    await this.#mainThreadSide.call({ what: 'close' }).catch(() => undefined);
    await this.#mainThreadSide.end();
  }

  #assertOpen(what: string): void {
    if (this.#closing === undefined && !this.#mainThreadSide.isClosed) return;
    throw new GraftError('NODE_CLOSED', `${what}() was called on node ${this.id}, which is closed or closing`);
  }

  #assertLeads(): void {
    const { leader } = this;
    if (this.isLeader()) return;
    throw new GraftError('NOT_LEADER', `node ${this.id} does not lead; ${leader ?? 'nobody'} does, as far as is known`);
  }
}
