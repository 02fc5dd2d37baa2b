import type { GraftError } from '../base/errors.js';
import type { NodeId } from '../base/names.js';
import type { ReplicaStatus } from '../base/states.js';
import type { Settings } from '../core/election/options.js';
import type { Seats } from '../core/membership/seats.js';
import { type ElectionNode, NodeApi, type NodeBackend } from './election-node.js';
import { ElectorShell } from './elector-shell.js';
import type { PrepareHeir } from './leadership-transfer.js';
import type { NodeOptions } from './options.js';

/**
 * One node of a cluster that elects a leader. It runs on this thread's event loop. See {@link ElectionNode} for its
 * methods.
 */
export class Node extends NodeApi implements ElectionNode {
  /**
   * Opens the log, connects, and joins the cluster. Resolves once this node can receive messages from the others.
   *
   * Rejects if an option is invalid (`INVALID_*`, `CONTRADICTING_TIMINGS`, `MISSING_*`), if the log cannot be opened
   * (`LOG_*`), if the driver cannot listen (`DRIVER_*`), or with the reason of `options.signal` when that aborts.
   * Nothing is left running then.
   */
  static async start(options: NodeOptions): Promise<Node> {
    return new Node(await ElectorShell.start(options));
  }

  /**
   * Returns the public face of a shell that has already joined.
   * @internal
   */
  static over(backend: NodeBackend): Node {
    return new Node(backend);
  }

  /**
   * Starts a node as {@link Node.start} does, for a replica.
   * @internal
   */
  static async startInside(options: NodeOptions): Promise<HostedNode> {
    const shell = await ElectorShell.start(options);
    return {
      node: new Node(shell),
      settings: shell.settings,
      setHostAlive: (isAlive) => shell.eligibility.setAvailable(isAlive),
      setNeeded: (isNeeded) => shell.eligibility.setNeeded(isNeeded),
      setSeats: (seats) => shell.loop.post({ kind: 'seats', seats }),
      heirs: () => shell.elector.heirs(),
      prepareHeirsBy: (prepare) => shell.leadershipTransfer.prepareHeirsBy(prepare),
      showReplica: (status) => shell.showReplica(status),
      report: shell.reporter.report,
      fail: (error) => shell.loop.fail(error),
      onFailure: (listener) => shell.onFailure(listener),
    };
  }

  private constructor(backend: NodeBackend) {
    super(backend);
  }
}

/** A node, and the parts of its shell that a replica controls. */
export interface HostedNode {
  readonly node: Node;
  readonly settings: Settings;
  readonly setHostAlive: (isAlive: boolean) => void;
  readonly setNeeded: (isNeeded: boolean) => void;
  readonly setSeats: (seats: Seats) => void;
  readonly heirs: () => readonly NodeId[];
  readonly prepareHeirsBy: (prepare: PrepareHeir) => void;
  readonly showReplica: (status: () => ReplicaStatus) => void;
  readonly report: (error: GraftError) => void;
  readonly fail: (error: GraftError) => void;
  readonly onFailure: (listener: (error: GraftError) => void) => void;
}
