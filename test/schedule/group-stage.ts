// A pool with a group of schedules in simulated time. Its lease is long, so that half an hour is cheap.
import { onTestFinished } from 'vitest';
import type { GraftError } from '../../src/base/errors.ts';
import { MemoryJournal, Pool, Voter } from '../../src/pool/index.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { GROUP_SHARDS, shardElection, shardOf } from '../../src/schedule/group-list.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';
import { MemoryNetwork } from '../../src/testing/network/memory-network.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { seededRng } from '../../src/testing/random.ts';
import { MemoryBucket, Pipe } from '../verification/simulation/balance/memory-bucket.ts';
import { MemoryStores, range, secondOf } from './stage.ts';

export const BACKENDS = ['voters', 'a bucket'] as const;
export const SHARDS = range(0, GROUP_SHARDS - 1);
/** Once, at second 60. */
export const ONCE = '0 1 0 * * *';
const PROMISE_MS = 6_000;

export const tenants = (count: number, pattern = ONCE) => range(1, count).map((at) => ({ id: `t${at}`, pattern }));

/** The id of a schedule on this shard. */
export function idOn(shard: number, prefix = 't'): string {
  return `${prefix}${range(1, 999).find((at) => shardOf(`${prefix}${at}`) === shard)}`;
}

export class GroupStage {
  readonly clock = new SimulatedClock();
  readonly network = new MemoryNetwork({ clock: this.clock, delayMs: 1 });
  readonly store = new MemoryStores();
  /** Each call of the job. */
  readonly calls: { id: string; second: number; attempt: number; member: string }[] = [];
  readonly errors: GraftError[] = [];
  readonly warnings: string[] = [];
  readonly #rng = seededRng(1);
  readonly #bucket: MemoryBucket | undefined;
  readonly #clocks: NodeClock[] = [];

  constructor(backend: (typeof BACKENDS)[number] = 'voters') {
    onTestFinished(() => {
      for (const clock of this.#clocks) clock.kill();
    });
    if (backend === 'a bucket') this.#bucket = new MemoryBucket(this.clock, this.#rng);
    else {
      const clock = this.#newClock();
      const parts = { directory: new MemoryJournal(), rpc: new MockRpcDriver(this.network, { clock }), clock };
      void Voter.start({ id: 'v1', voters: ['v1'], promiseMs: PROMISE_MS, rng: this.#rng, ...parts });
    }
  }

  /** The job also gets `wait`, which no signal ends. */
  async join(member: string, schedules, job, options = {}) {
    // The voter is silent at first.
    if (this.clock.nowMs() === 0) await this.until(10);
    const clock = this.#newClock();
    const pipes = [new Pipe(this.clock, this.#rng), new Pipe(this.clock, this.#rng)];
    const backend = this.#bucket
      ? { jetstream: this.#bucket.driverFor(clock, pipes), promiseMs: PROMISE_MS }
      : { rpc: new MockRpcDriver(this.network, { clock }) };
    const ignore = () => undefined;
    const warn = (...parts) => this.warnings.push(parts.find((part) => typeof part === 'string'));
    const logger = { debug: ignore, info: ignore, warn, error: ignore };
    const pool = await this.clock.settled(
      Pool.join({ name: 'orders', member, clock, rng: this.#rng, logger, ...backend }),
    );
    pool.on('asyncError', (error) => this.errors.push(error));
    const recorded = (run) => {
      this.calls.push({ id: run.id, second: secondOf(run), attempt: run.attempt, member });
      return job(run, { clock, wait: (ms: number) => timePassed(clock, ms) });
    };
    const schedule = (name: string, list) =>
      void pool.schedule({ name, schedules: list }, recorded, { store: this.store, ...options });
    schedule('digest', schedules);
    const shards = () => SHARDS.filter((shard) => pool.isLeader(shardElection('digest', shard)));
    return { pool, clock, shards, schedule };
  }

  /** Advances to this many seconds after the start. */
  until(second: number): Promise<void> {
    return this.clock.advance(second * 1_000 - this.clock.nowMs());
  }

  #newClock(): NodeClock {
    const clock = new NodeClock(this.clock);
    this.#clocks.push(clock);
    return clock;
  }
}
