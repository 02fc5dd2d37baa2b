import type { GraftError } from '../base/errors.ts';
import type { Message } from '../base/messages.ts';
import type { ClusterName, NodeId } from '../base/names.ts';
import type { SharedParts } from '../runtime/runtime.ts';
import type { ScheduleStatus } from '../schedule/core/schedule.ts';

/** What operators may query and command over the driver's transport. */
export interface NodeControls {
  /** A message that takes longer than this to send would delay the next heartbeat. */
  readonly heartbeatIntervalMs: number;
  /** Returns the node's current status as plain data. Never throws. */
  readonly status: () => { readonly isLeader: boolean };
  /** Returns the status of the node's schedules, if it has any. Never throws. */
  readonly schedules?: (() => readonly ScheduleStatus[] | undefined) | undefined;
  /**
   * Transfers leadership to `to`, or to the designated successor (rule 9, leadership transfer). Rejects with
   * `NOT_LEADER`, `NO_HEIR` or `NO_SUCCESSOR` if `to` is given and does not take over.
   */
  readonly stepDown: (to?: NodeId) => Promise<void>;
  /**
   * Requests a manual run of a schedule if the node leads `term`, as `Node.trigger` does. A repeated `id` starts no
   * second run. Serve it only where a step-down is allowed. `command` is `pause`, `resume`, or the milliseconds of `scheduledAt`.
   */
  readonly trigger?:
    | ((
        name: string,
        options: { readonly id: string; readonly term: number; readonly command?: string | undefined },
      ) => Promise<Date>)
    | undefined;
  /**
   * Performs an administrative request, such as a change of members. Only a replica has it. Serve it only if the user
   * has allowed that. `args` may be any JSON object, and `signal` aborts when the reply is not wanted any more.
   */
  readonly admin?:
    | ((op: string, args: Readonly<Record<string, unknown>>, signal: AbortSignal) => Promise<AdminReply>)
    | undefined;
}

/** The reply to an administrative request. */
export interface AdminReply {
  /** Plain data, of less than 64 KiB as JSON. */
  readonly result?: unknown;
  /** Bytes of any length, which are read as fast as the client takes them. */
  readonly stream?: AsyncIterable<Uint8Array>;
}

/** The arguments of {@link RpcDriver.init}. No function in it throws. */
export interface DriverContext {
  readonly cluster: ClusterName;
  /** The node's own id. */
  readonly id: NodeId;
  /** Whether to use Go graft's wire format (rule 15, interop mode). A driver that cannot do so rejects `init`. */
  readonly interop: boolean;
  /**
   * Call it once for each incoming message, in the order of arrival, from the event loop. Never call it from inside
   * `broadcast` or `send`.
   */
  readonly receive: (message: Message) => void;
  /** Reports a problem to the user, such as a malformed message or a lost connection. */
  readonly report: (error: GraftError) => void;
  /**
   * Signals that the driver has failed permanently. The node reports `error` and closes (rule L1, recovery).
   * Call it only for what the user must repair; the driver waits out transient failures. Absent without a node.
   */
  readonly ended?: (error: GraftError) => void;
  /**
   * Signals that the process of `id` is not running: its address refuses connections, for example. Do not call it for a
   * silent or slow peer, since a paused leader comes back. This hint may be wrong. It saves the followers of a dead
   * leader some waiting (rule 10, heir), and shortens no lease. Absent without a node.
   */
  readonly peerGone?: (id: NodeId) => void;
  /** Most drivers do not need this. Absent when a driver is used without a node, as in its tests. */
  readonly node?: NodeControls;
}

/** Another member of a cluster of replicas, and where it may be (rule 41, addresses are hints). */
export interface DriverPeer {
  readonly id: NodeId;
  /** Its address in the list of members. */
  readonly address: string | undefined;
  /** The address that it has announced most recently, which another member may have relayed. */
  readonly announced: string | undefined;
}

/**
 * Carries messages between the nodes of one cluster. One driver serves one node.
 *
 * Messages may be lost, duplicated, reordered and delayed. A driver must never deliver a message to another cluster,
 * and `broadcast` and `send` must never throw, even before `init` or after `close`. Names and ids are case-sensitive.
 */
export interface RpcDriver {
  /**
   * Declares that it carries the properties `clusterId` and `format` of messages, and reaches nodes that join later.
   * Without that, the members of a cluster of replicas cannot change (docs/internals/replication.md, rule 45, formats).
   */
  readonly format?: 2 | undefined;
  /**
   * Starts listening, and resolves when messages sent from now on will arrive. If that fails, or if `signal` aborts, it
   * rejects and leaves nothing open. A second call rejects with `DRIVER_IN_USE`.
   */
  init(context: DriverContext, signal?: AbortSignal): Promise<void>;
  /** Sends `message` to every other node of the cluster. It may reach this node too, which ignores its own messages. */
  broadcast(message: Message): void;
  /** Sends `message` to the node `to`: to every live process that has this id, where the transport can. */
  send(to: NodeId, message: Message): void;
  /** The address that this node announces, on a transport that has addresses. A replica reads it before `init`. */
  readonly address?: string | undefined;
  /**
   * Sets the receivers of `broadcast`. A replica calls it before `init`, and whenever the members change. From then on
   * the driver also delivers the messages of authenticated nodes that are not listed, and `send` reaches them.
   */
  setPeers?(peers: readonly DriverPeer[]): void;
  /**
   * The address that options give for a node, on a transport whose nodes need not announce theirs. A replica passes it on to
   * nodes that join, and uses it to tell a replaced machine to close.
   */
  configuredAddressOf?(id: NodeId): string | undefined;
  /** @throws GraftError `INVALID_OPTION` if the driver cannot use `address`. */
  checkAddress?(address: string): void;
  /** @internal Give the drivers of many nodes the same object, and the nodes share a timer. */
  readonly shared?: SharedParts;
  /**
   * Stops listening, flushes what was sent within a timeout, and closes only what `init` opened. Nothing is received
   * afterwards. It can be called at any time, and repeatedly.
   */
  close(): Promise<void>;
}
