import type { NamedShardWork, Pool } from '../../../src/pool/index.ts';

/** Records the work of several members on named shards. */
export class Tenants {
  readonly #running = new Map<string, string>();
  /** The shards in the order in which work on them began. */
  readonly starts: string[] = [];
  /** Every start of work on a shard that was still running. */
  readonly overlaps: string[] = [];
  /** The shards whose work throws, with the message. */
  readonly errors = new Map<string, string>();
  /** Aborted work returns once this has resolved. */
  mayStop: Promise<void> = Promise.resolve();

  /** Leads the group `tenant` until the pool closes. */
  lead(pool: Pool, shards: readonly string[]): void {
    const work: NamedShardWork = async ({ shard, signal }) => {
      if (this.errors.has(shard)) throw new Error(this.errors.get(shard));
      if (this.#running.has(shard)) this.overlaps.push(shard);
      this.#running.set(shard, pool.member);
      this.starts.push(shard);
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      await this.mayStop;
      this.#running.delete(shard);
    };
    void pool.lead({ name: 'tenant', shards }, work, { retry: true });
  }

  get running(): readonly string[] {
    return [...this.#running.keys()].sort();
  }

  on(member: string): readonly string[] {
    return this.running.filter((shard) => this.#running.get(shard) === member);
  }

  memberOf(shard: string): string | undefined {
    return this.#running.get(shard);
  }

  /** Holds aborted work until the returned function is called. */
  holdStops(): () => void {
    let release = (): void => undefined;
    this.mayStop = new Promise((resolve) => {
      release = resolve;
    });
    return release;
  }
}
