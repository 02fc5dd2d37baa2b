/**
 * `graft-election/thread`: a node in its own worker thread. It keeps leading while the main thread is busy.
 *
 * @packageDocumentation
 */

// - `user/` is the user's thread. Begin with `ThreadedNode`, and `MainThreadSide` beneath it.
// - `worker/` is the worker thread. Its `WorkerSide` runs an ordinary node.
// - `between/` has the messages that the two exchange, and the memory that they share.
export type {
  GrpcDescription,
  HttpDescription,
  ModuleDescription,
  NatsDescription,
  RpcDescription,
} from './between/messages.ts';
export type { ThreadedNodeOptions, ThreadOptions } from './user/options.ts';
export { ThreadedNode } from './user/threaded-node.ts';
