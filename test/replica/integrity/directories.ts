import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { GraftError } from '../../../src/base/errors.ts';
import { Replica } from '../../../src/replica/index.ts';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { MemoryNetwork, MockRpcDriver, NodeClock, SimulatedClock, seededRng } from '../../../src/testing/index.ts';
import { Tally } from '../../verification/replica-worlds/simulated-replicas.ts';

export interface Member {
  readonly replica: Replica<string, number, Tally>;
  readonly errors: GraftError[];
}

export function filesIn(directory: string, suffix = ''): string[] {
  return readdirSync(directory)
    .filter((name) => name.endsWith(suffix))
    .sort();
}

/** Replicas on real directories with short segments. Their clock is simulated, and stands still during file operations. */
export class Directories {
  readonly clock = new SimulatedClock();
  readonly #network = new MemoryNetwork({ clock: this.clock, rng: seededRng(1) });
  readonly #members: Member[] = [];
  readonly #root: string;
  readonly #voters: readonly string[];

  constructor(root: string, voters: readonly string[]) {
    this.#root = root;
    this.#voters = voters;
    onTestFinished(() => this.close());
  }

  async start(id: string): Promise<Member> {
    const clock = new NodeClock(this.clock);
    const owner = { cluster: 'tally', id };
    const storage = new DirectoryLogStorage({
      directory: join(this.#root, id),
      owner,
      segmentBytes: 16_384,
      keepSnapshots: 2,
    });
    const errors: GraftError[] = [];
    const replica = await Replica.start({
      initialClusterState: 'new',
      ...{ id, storage, clock, machine: new Tally(), cluster: { name: 'tally', voters: this.#voters } },
      rpc: new MockRpcDriver(this.#network, { clock }),
      handler: { asyncError: (error) => void errors.push(error) },
    });
    this.#members.push({ replica, errors });
    return { replica, errors };
  }

  startAll(): Promise<Member[]> {
    return Promise.all(this.#voters.map((id) => this.start(id)));
  }

  async add({ replica }: Member, count: number): Promise<void> {
    for (let at = 0; at < count; at++) await this.settled(replica.propose('add'));
  }

  count({ replica }: Member): Promise<number> {
    return this.settled(replica.read(({ commands }) => commands));
  }

  async close(): Promise<void> {
    await this.settled(Promise.all(this.#members.splice(0).map(({ replica }) => replica.close())));
  }

  async until(condition: () => boolean): Promise<void> {
    const endsAtMs = this.clock.nowMs() + 60_000;
    while (!condition()) {
      if (this.clock.nowMs() > endsAtMs) throw new Error(`never happened: ${condition}`);
      const isBusy = process.getActiveResourcesInfo().some((name) => /^(FSReq|CloseReq|Connect)/.test(name));
      if (!isBusy) await this.clock.advance(20);
      await new Promise((resolve) => (isBusy ? setTimeout(resolve, 1) : setImmediate(resolve)));
    }
  }

  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.until(() => isSettled);
    return await promise;
  }
}
