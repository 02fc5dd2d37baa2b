import { Node } from '../../node/node.js';
import { pause } from '../../runtime/timeouts.js';
import { MemoryLog } from '../../storage/vote-file/memory-log.js';
import { MemoryNetwork } from '../../testing/network/memory-network.js';
import { MockRpcDriver } from '../../testing/network/mock-rpc-driver.js';

const LOOK_EVERY_MS = 2;

/** Three nodes on a simulated network, with the real clock. */
export class DemoCluster implements AsyncDisposable {
  readonly ids = ['a', 'b', 'c'] as const;
  readonly #network: MemoryNetwork;
  readonly #nodes: readonly Node[];

  private constructor(network: MemoryNetwork, nodes: readonly Node[]) {
    this.#network = network;
    this.#nodes = nodes;
  }

  static async start(): Promise<DemoCluster> {
    const network = new MemoryNetwork({ delayMs: [0.2, 1] });
    const voters = ['a', 'b', 'c'];
    const starting = voters.map((id) =>
      Node.start({
        cluster: { name: 'demo', voters },
        id,
        rpc: new MockRpcDriver(network),
        // Errors are ignored. The demo cuts the leader off on purpose.
        handler: { asyncError: () => undefined },
        log: new MemoryLog(),
        firstTerm: 1,
      }),
    );
    return new DemoCluster(network, await Promise.all(starting));
  }

  /**
   * Waits for a leader other than `former`.
   * @throws the reason of `signal`.
   */
  async leaderOtherThan(former: string | undefined, signal: AbortSignal): Promise<Node> {
    for (;;) {
      const leader = this.#nodes.find((node) => node.id !== former && node.isLeader());
      if (leader !== undefined) return leader;
      signal.throwIfAborted();
      await pause(LOOK_EVERY_MS, signal);
    }
  }

  async handOver(id: string): Promise<void> {
    await this.#node(id).stepDown();
  }

  cutOff(id: string): void {
    this.#network.isolate(id);
  }

  heal(): void {
    this.#network.heal();
  }

  async stopsLeading(id: string, signal: AbortSignal): Promise<void> {
    while (this.#node(id).isLeader()) {
      signal.throwIfAborted();
      await pause(LOOK_EVERY_MS, signal);
    }
  }

  /** Resolves with the leader that `id` follows. */
  follows(id: string, signal: AbortSignal): Promise<string> {
    return this.#node(id).untilLeader({ signal });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.close()));
  }

  #node(id: string): Node {
    const node = this.#nodes.find((each) => each.id === id);
    if (node === undefined) throw new Error(`there is no ${id}`);
    return node;
  }
}
