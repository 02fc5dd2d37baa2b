import { once } from 'node:events';
import type { Rng } from '../../../../src/base/random.ts';
import { MemoryJournal, Pool, type ShardLeadership, Voter } from '../../../../src/pool/index.ts';
import { NodeClock } from '../../../../src/testing/clock/node-clock.ts';
import { SimulatedClock } from '../../../../src/testing/clock/simulated-clock.ts';
import { MemoryNetwork } from '../../../../src/testing/network/memory-network.ts';
import { MockRpcDriver } from '../../../../src/testing/network/mock-rpc-driver.ts';
import { derivedRng } from '../../../../src/testing/random.ts';
import { MemoryBucket, Pipe } from './memory-bucket.ts';

/** The exports of `graft-election/pool` that a service uses, from this code or from a release. */
export interface PoolLibrary {
  readonly Pool: Pick<typeof Pool, 'join'>;
  readonly Voter: Pick<typeof Voter, 'start'>;
  readonly MemoryJournal: typeof MemoryJournal;
}

export const CURRENT: PoolLibrary = { Pool, Voter, MemoryJournal };

export interface ServicePlan {
  readonly seed: number;
  readonly backend: 'voters' | 'jetstream';
  readonly shards: number;
  /** The sizes of several groups that make up the shards, which are numbered through. Default: one group. */
  readonly groups?: readonly number[];
  /** How long the work on a shard takes to stop. */
  readonly drainMs: number;
  /** The work on this many shards, from shard 0 on, fails on every instance. */
  readonly badShards: number;
  /** The error codes that are no violation. Default: `WORK_FAILED`. */
  readonly mayReport?: readonly string[];
}

export interface InstanceOptions {
  readonly shards?: number;
  readonly maxMoves?: number;
  /** The indexes of the plan's groups in which it takes part. Default: all. */
  readonly groups?: readonly number[];
  /** All its work fails. */
  readonly isSick?: boolean;
  readonly library?: PoolLibrary;
}

export interface Instance {
  readonly name: string;
  readonly shards: number;
  readonly groups: readonly number[];
  readonly clock: NodeClock;
  readonly pool: Pool;
  /** To the bucket, and back. */
  readonly pipes: readonly Pipe[];
  readonly errors: Error[];
  isSick: boolean;
  /** The shards on which its work runs and has not been told to stop. */
  readonly working: Set<number>;
}

const FAILS_AFTER_MS = 20;

/** The instances of a service that share shards, as real pools with default timings in simulated time. */
export class Service {
  readonly clock = new SimulatedClock();
  readonly plan: ServicePlan;
  readonly promiseMs: number;
  readonly settleMs: number;
  /** Those that have been neither stopped, drained nor killed, oldest first. */
  readonly instances: Instance[] = [];
  /** How often work has started on a shard that is not bad. */
  starts = 0;
  /** The longest time from the end of a shard's work to its next start. */
  longestGapMs = 0;
  /** The most shards that were stopping at once. */
  mostStopping = 0;
  /** The first time that two instances worked on one shard, or that a token did not rise. */
  violation: string | undefined;
  readonly #rng: Rng;
  readonly #network: MemoryNetwork;
  readonly bucket: MemoryBucket;
  readonly #workers = new Map<number, Instance>();
  readonly #tokens = new Map<number, number>();
  readonly #idleSinceMs = new Map<number, number>();
  #voters: readonly string[] = [];
  #stopping = 0;
  #started = 0;

  constructor(plan: ServicePlan) {
    this.plan = plan;
    this.promiseMs = plan.backend === 'voters' ? 500 : 3_000;
    this.settleMs = plan.backend === 'voters' ? 3_000 : 6_000;
    this.#rng = derivedRng(plan.seed, 'service');
    this.#network = new MemoryNetwork({ clock: this.clock, rng: this.#rng, delayMs: [0.2, 3] });
    this.bucket = new MemoryBucket(this.clock, this.#rng);
  }

  /** Starts the voters, if the plan has any, and waits until they vote. */
  async startBackend(libraries: readonly PoolLibrary[] = [CURRENT, CURRENT, CURRENT]): Promise<void> {
    if (this.plan.backend !== 'voters') return;
    const voters = libraries.map((_, index) => `v${index + 1}`);
    this.#voters = voters;
    for (const [index, library] of libraries.entries()) {
      const clock = new NodeClock(this.clock);
      const [directory, rpc] = [new library.MemoryJournal(), new MockRpcDriver(this.#network, { clock })];
      await this.settled(library.Voter.start({ id: `v${index + 1}`, voters, directory, rpc, clock, rng: this.#rng }));
    }
    await this.clock.advance(2_000);
  }

  async start(options: InstanceOptions = {}) {
    const { shards = this.plan.shards, maxMoves, isSick = false, library = CURRENT } = options;
    const { groups = [...(this.plan.groups ?? []).keys()] } = options;
    const { mayReport = ['WORK_FAILED'] } = this.plan;
    this.#started += 1;
    const name = `i${this.#started}`;
    const clock = new NodeClock(this.clock, { offsetMs: this.#rng.next() * 1e6 });
    const pipes = [new Pipe(this.clock, this.#rng), new Pipe(this.clock, this.#rng)];
    const backend =
      this.plan.backend === 'voters'
        ? { rpc: new MockRpcDriver(this.#network, { clock }) }
        : { jetstream: this.bucket.driverFor(clock, pipes) };
    const pool = await this.settled(
      library.Pool.join({ name: 'orders', member: name, clock, rng: this.#rng, ...backend }),
    );
    const instance: Instance = { name, shards, groups, clock, pool, pipes, errors: [], isSick, working: new Set() };
    pool.on('asyncError', (error) => {
      instance.errors.push(error);
      if (!mayReport.includes(error.code)) this.violation ??= `${name} reports ${error.code}: ${error.message}`;
    });
    const group = maxMoves === undefined ? { shards } : { shards, maxMoves };
    if (groups.length === 0) void pool.lead(group, (leadership) => this.#work(instance, leadership), { retry: true });
    for (const index of groups) {
      const { from, to } = this.#rangeOf(index);
      const work = ({ shard, term, signal }: ShardLeadership) =>
        this.#work(instance, { shard: from + shard, term, signal });
      void pool.lead({ ...group, name: `topic${index}x`, shards: to - from }, work, { retry: true });
    }
    this.instances.push(instance);
    return instance;
  }

  /** Resolves once its work has drained and it has left. */
  async stop(instance: Instance): Promise<void> {
    this.instances.splice(this.instances.indexOf(instance), 1);
    await this.settled(instance.pool.close());
  }

  /** The instance stays in the pool without work. */
  async drain(instance: Instance): Promise<void> {
    this.instances.splice(this.instances.indexOf(instance), 1);
    await this.settled(instance.pool.drain());
  }

  kill(instance: Instance): void {
    this.instances.splice(this.instances.indexOf(instance), 1);
    instance.clock.kill();
    for (const [shard, worker] of this.#workers) if (worker === instance) this.#end(shard);
  }

  /** Delays the messages from and to an instance. `Infinity` cuts that direction, and 0 restores it. */
  setDelay({ name, pipes: [up, down] }: Instance, { outMs = 0, inMs = 0 }): void {
    [up.delayMs, down.delayMs] = [outMs, inMs];
    const conditions = (delayMs: number) => {
      if (delayMs === Number.POSITIVE_INFINITY) return { dropProbability: 1 };
      return delayMs === 0 ? {} : { delayMs };
    };
    for (const voter of this.#voters) {
      this.#network.setLinkConditions({ from: name, to: voter }, conditions(outMs));
      this.#network.setLinkConditions({ from: voter, to: name }, conditions(inMs));
    }
  }

  /** How many shards each instance works on. */
  get spread(): readonly number[] {
    return this.instances.map(({ working }) => working.size);
  }

  /** Whether every good shard is worked on, and the healthy instances that have the same shards share them evenly. */
  get isBalanced(): boolean {
    if (this.plan.groups !== undefined) return this.isEachGroupBalanced && this.#areTotalsBalanced;
    const healthy = this.instances.filter(({ isSick }) => !isSick);
    const counts = [...new Set(healthy.map(({ shards }) => shards))].sort((one, other) => one - other);
    return counts.every((to, index) => {
      const from = Math.max(this.plan.badShards, counts[index - 1] ?? 0);
      const loads = healthy
        .filter(({ shards }) => shards >= to)
        .map(({ working }) => [...working].filter((shard) => shard >= from && shard < to).length);
      return loads.reduce((sum, load) => sum + load, 0) === to - from && Math.max(...loads) <= Math.min(...loads) + 1;
    });
  }

  get isEachGroupBalanced(): boolean {
    return (this.plan.groups ?? []).every((_, index) => {
      const { from, to } = this.#rangeOf(index);
      const loads = this.#loadsIn(index).map(({ load }) => load);
      const good = loads.length === 0 ? 0 : Math.max(0, to - Math.max(from, this.plan.badShards));
      return loads.reduce((sum, load) => sum + load, 0) === good && Math.max(...loads) <= Math.min(...loads) + 1;
    });
  }

  /** No instance could give a shard to one that has two fewer in total, without unbalancing the shard's group. */
  get #areTotalsBalanced(): boolean {
    return (this.plan.groups ?? []).every((_, index) => {
      const loads = this.#loadsIn(index);
      return loads.every((one) => loads.every((other) => one.load <= other.load || one.total <= other.total + 1));
    });
  }

  #loadsIn(group: number): readonly { readonly load: number; readonly total: number }[] {
    const { from, to } = this.#rangeOf(group);
    return this.instances
      .filter(({ isSick, groups }) => !isSick && groups.includes(group))
      .map(({ working }) => ({
        load: [...working].filter((shard) => shard >= from && shard < to).length,
        total: working.size,
      }));
  }

  #rangeOf(group: number): { readonly from: number; readonly to: number } {
    const { groups = [] } = this.plan;
    const from = groups.slice(0, group).reduce((sum, size) => sum + size, 0);
    return { from, to: from + (groups[group] ?? 0) };
  }

  /** Returns the milliseconds that it took, or `Infinity` after `limitMs`. */
  async untilBalanced(limitMs = 60_000): Promise<number> {
    const stepMs = 20;
    for (let ms = 0; ms <= limitMs; ms += stepMs) {
      if (this.isBalanced) return ms;
      await this.clock.advance(stepMs);
    }
    return Number.POSITIVE_INFINITY;
  }

  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const mark = (): void => {
      isSettled = true;
    };
    promise.then(mark, mark);
    await this.clock.advanceUntil(() => isSettled, 60_000);
    return await promise;
  }

  async #work(
    instance: Instance,
    { shard, term, signal }: Pick<ShardLeadership, 'shard' | 'term' | 'signal'>,
  ): Promise<void> {
    const sleep = (ms: number) => new Promise<void>((resolve) => instance.clock.setTimer(ms, resolve));
    const isBad = shard < this.plan.badShards;
    const other = this.#workers.get(shard);
    if (other !== undefined) this.violation ??= `${other.name} and ${instance.name} work on shard ${shard}`;
    if (term <= (this.#tokens.get(shard) ?? 0)) this.violation ??= `the token of shard ${shard} does not rise`;
    this.#tokens.set(shard, term);
    this.#workers.set(shard, instance);
    if (!isBad) {
      const nowMs = this.clock.nowMs();
      this.starts += 1;
      this.longestGapMs = Math.max(this.longestGapMs, nowMs - (this.#idleSinceMs.get(shard) ?? nowMs));
    }
    try {
      if (isBad || instance.isSick) {
        await sleep(FAILS_AFTER_MS);
        throw new Error('the work has failed');
      }
      instance.working.add(shard);
      await once(signal, 'abort');
      instance.working.delete(shard);
      this.mostStopping = Math.max(this.mostStopping, ++this.#stopping);
      await sleep(this.plan.drainMs * (0.8 + 0.2 * this.#rng.next()));
      this.#stopping -= 1;
    } finally {
      this.#end(shard);
    }
  }

  #end(shard: number): void {
    this.#workers.delete(shard);
    this.#idleSinceMs.set(shard, this.clock.nowMs());
  }
}
