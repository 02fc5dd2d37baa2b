import { notConstructible } from '../../base/options.ts';
import { type ElectionNode, NodeApi, type NodeBackend } from './election-node.ts';
import { ElectorShell } from './elector-shell.ts';
import type { NodeOptions } from './options.ts';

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

  private constructor(backend: NodeBackend) {
    if (backend?.reporter === undefined) throw notConstructible('Node');
    super(backend);
  }
}
