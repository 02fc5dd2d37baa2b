import { notConstructible } from '../../base/options.ts';
import { type ElectionNode, NodeApi } from '../../election/node/election-node.ts';
import { MainThreadSide } from './main-thread-side.ts';
import { parseThreadedOptions, type ThreadedNodeOptions } from './options.ts';

/**
 * A node in its own worker thread. Its timers, connection and log are there too, so it keeps leading while this thread
 * is busy. The handler, listeners and work under `lead()` run in this thread. See
 * docs/guide/elections.md#worker-threads.
 *
 * It makes the guarantees of {@link ElectionNode}. Queries such as `isLeader()` read shared memory and the clock, so
 * they are correct even if this thread was blocked and events are still pending. It differs from `Node` in these ways:
 *
 * - In `status()`, delays are those of the worker's event loop, and `measured` is up to a second old.
 * - `vote` is truncated to 256 bytes. Only a vote in a log of Go graft can be longer.
 * - `close()` also ends the worker thread.
 *
 * The hooks of the handler run in this thread, and the worker cannot wait long for them. `currentState` is polled at
 * least ten times a second. If the last result is older than `positionMaxAgeMs`, the node does not campaign and reports
 * `HANDLER_FAILED`. `grantVote` has one heartbeat interval to answer, or the vote is rejected. At most 64 calls can be
 * pending.
 *
 * The logger, metrics and tracing subscribers run in this thread too. Subscribe before the node starts, since the
 * worker learns of new subscribers with a short delay. After a long block you receive the latest leader change and a
 * bounded number of errors; `status().errors` counts all of them.
 *
 * If your driver throws or the worker runs out of memory, the node reports `THREAD_FAILED` and closes. Leadership ends
 * and pending calls reject. The vote file is released, so you can start a new node.
 */
export class ThreadedNode extends NodeApi implements ElectionNode {
  /**
   * Starts a node as `Node.start` does, in a new worker thread.
   *
   * Rejects for the same reasons. Also rejects with `CANNOT_CROSS_THREADS` if an option cannot be copied to the worker,
   * and with `THREAD_FAILED` if the worker cannot be started or exits by itself.
   */
  static async start(options: ThreadedNodeOptions): Promise<ThreadedNode> {
    const settings = parseThreadedOptions(options);
    const { signal } = settings;
    signal?.throwIfAborted();
    const side = new MainThreadSide(settings);
    const onAbort = (): void => side.cancelStart();
    signal?.addEventListener('abort', onAbort, { once: true });
    try {
      await side.started;
      if (signal?.aborted) await side.close();
      signal?.throwIfAborted();
      return new ThreadedNode(side);
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
  }

  private constructor(side: MainThreadSide) {
    if (!(side instanceof MainThreadSide)) throw notConstructible('ThreadedNode');
    super(side);
  }
}
