import type { ClusterName, NodeId } from '../../base/names.js';
import type { RpcDriver } from '../../transport/rpc-driver.js';

/** The network for one test of the suite. */
export interface SuiteNetwork {
  /**
   * Makes a new driver without starting it. If several drivers can share a connection, let them share it. The suite
   * then shows that closing one leaves the others working.
   */
  createDriver(): RpcDriver | Promise<RpcDriver>;
  /** Sends bytes that are no message to the driver of the node `to`. Needed for the capability `injectable`. */
  injectGarbage?(garbage: { readonly cluster: ClusterName; readonly to: NodeId; readonly bytes: Uint8Array }): unknown;
  /** Frees everything. Called when the drivers have been closed. */
  close(): Promise<void>;
}
