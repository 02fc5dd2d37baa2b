import type { GraftError } from '../base/errors.js';
import type { Message } from '../base/messages.js';
import type { ClusterName, NodeId } from '../base/names.js';
import type { SharedParts } from '../runtime/host.js';

/** The node behind a driver, as far as people may ask and command it over the driver's transport. */
export interface NodeControls {
  /** Milliseconds between heartbeats. A message that takes longer to send would hold up the next heartbeat. */
  readonly heartbeatIntervalMs: number;
  /** Returns everything that the node knows at this instant, as plain data. Never throws. */
  readonly status: () => { readonly isLeader: boolean };
  /**
   * Steps down: hands leadership to `to`, or to the heir if `to` is absent (rule 9, leadership transfer). Rejects with
   * `NOT_LEADER`, `NO_HEIR` or `NO_SUCCESSOR` if `to` is given and does not take over.
   */
  readonly stepDown: (to?: NodeId) => Promise<void>;
}

/** The arguments of {@link RpcDriver.init}. No function in it throws. */
export interface DriverContext {
  readonly cluster: ClusterName;
  /** The node's own id. Messages to this id are for this node. */
  readonly id: NodeId;
  /**
   * True for plain graft messages on the wire (rule 15, interop mode). A driver that cannot send them rejects `init`.
   */
  readonly interop: boolean;
  /** Takes a message that came in. Call it once per arrival, in the order of arrival, from the event loop. */
  readonly receive: (message: Message) => void;
  /** Reports a problem that the user should hear of, such as a malformed message or a lost connection. */
  readonly report: (error: GraftError) => void;
  /**
   * Tells the node that this driver will never carry anything again. The node reports `error` and closes (rule L1,
   * recovery). Call it only for what the user alone can mend; the driver waits for trouble that may pass.
   * Absent where there is no node.
   */
  readonly ended?: (error: GraftError) => void;
  /**
   * Tells the node that the process of `id` does not run, as far as the transport can tell: its address refuses
   * connections, for example. Do not call it for a peer that is silent or slow, since a paused leader comes back. This
   * is a hint and may be wrong. It spares the followers of a dead leader some waiting (rule 10, heir), and shortens no
   * promise. Absent where there is no node.
   */
  readonly peerGone?: (id: NodeId) => void;
  /**
   * The node itself. Most drivers have no use for it. Absent where a driver is used without a node, as in its tests.
   */
  readonly node?: NodeControls;
}

/**
 * Carries messages between the nodes of one cluster. One driver serves one node.
 *
 * Messages may be lost, repeated, reordered and delayed; the rules hold all the same. A driver must never deliver a
 * message to another cluster, and `broadcast` and `send` must never throw.
 */
export interface RpcDriver {
  /**
   * Starts to listen. Resolves when messages that others send from now on will arrive. If that is impossible, or if
   * `signal` aborts, it rejects, and everything that it had begun is undone.
   */
  init(context: DriverContext, signal?: AbortSignal): Promise<void>;
  /** Sends `message` to every other node of the cluster. It may reach this node too, which ignores its own messages. */
  broadcast(message: Message): void;
  /** Sends `message` to the node `to`: to every live process that has this id, where the transport can. */
  send(to: NodeId, message: Message): void;
  /**
   * Encodes `message`, decodes the result and sends nothing. Called before `init` too. Optional: a node runs simulated
   * elections when it starts, so that the code for a real one is compiled when it is needed. This adds the driver's
   * code.
   */
  warmUp?(message: Message): void;
  /** @deprecated Use {@link warmUp}. A node calls this only on a driver that has no `warmUp`. */
  rehearse?(message: Message): void;
  /** Parts that this driver's node may share with others. Optional: give the drivers of many nodes the same object. */
  readonly shared?: SharedParts;
  /**
   * Stops listening and closes what `init` opened, nothing else. Messages that were sent before still leave. Safe to
   * call twice.
   */
  close(): Promise<void>;
}

/** Calls {@link RpcDriver.warmUp} under either of its names, if the driver has it. */
export function warmUpDriver(driver: RpcDriver, message: Message): void {
  (driver.warmUp ?? driver.rehearse)?.call(driver, message);
}
