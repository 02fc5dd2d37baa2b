import { Pool } from '../../pool/member/pool.js';
import { Voter } from '../../pool/voter/voter.js';
import { pause } from '../../runtime/timeouts.js';
import { MemoryJournal } from '../../storage/journal/memory-journal.js';
import { MemoryNetwork } from '../../testing/network/memory-network.js';
import { MockRpcDriver } from '../../testing/network/mock-rpc-driver.js';

const ELECTION = 'nightly';
const LOOK_EVERY_MS = 2;

/** Three voters, and members that come and go, on a simulated network with the real clock. */
export class DemoPool implements AsyncDisposable {
  readonly #network = new MemoryNetwork({ delayMs: [0.2, 1] });
  readonly #members = new Map<string, Pool>();
  #voters: readonly Voter[] = [];

  static async start(voters: readonly string[]): Promise<DemoPool> {
    const demo = new DemoPool();
    const starting = voters.map((id) =>
      Voter.start({ id, voters, directory: new MemoryJournal(), rpc: new MockRpcDriver(demo.#network) }),
    );
    demo.#voters = await Promise.all(starting);
    return demo;
  }

  async join(member: string): Promise<void> {
    const pool = await Pool.join({ name: 'demo', member, rpc: new MockRpcDriver(this.#network) });
    // Errors are ignored. The demo cuts a member off on purpose.
    pool.on('asyncError', () => undefined);
    this.#members.set(member, pool);
    void pool.lead(ELECTION, ({ signal }) => pause(Number.POSITIVE_INFINITY, signal));
  }

  /** Closes a member, as a copy does that is asked to end. */
  async leave(member: string): Promise<void> {
    const pool = this.#members.get(member);
    this.#members.delete(member);
    await pool?.close();
  }

  cutOff(id: string): void {
    this.#network.isolate(id);
  }

  isLeader(member: string): boolean {
    return this.#members.get(member)?.isLeader(ELECTION) ?? false;
  }

  /**
   * Waits for a leader other than `former`.
   * @throws the reason of `signal`.
   */
  async leaderOtherThan(former: string | undefined, signal: AbortSignal): Promise<{ id: string; token: number }> {
    for (;;) {
      for (const [id, pool] of this.#members) {
        const token = pool.fencingToken(ELECTION);
        if (id !== former && token !== undefined) return { id, token };
      }
      signal.throwIfAborted();
      await pause(LOOK_EVERY_MS, signal);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#members.values()].map((pool) => pool.close()));
    await Promise.all(this.#voters.map((voter) => voter.close()));
  }
}
