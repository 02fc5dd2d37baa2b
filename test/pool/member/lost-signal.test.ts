/** The signal `lost` of work in a pool, for an election and for a shard. */
import { describe, expect, test } from 'vitest';
import type { Leadership } from '../../../src/pool/index.ts';
import { PoolSim } from '../pool-sim.ts';

describe.each([['report'], [{ shards: 1 }]])('work for %j', (what) => {
  async function start() {
    const sim = new PoolSim();
    await sim.startVoters();
    const { pool } = await sim.join('one');
    let leadership: Leadership | undefined;
    void pool.lead(what, (given) => {
      leadership = given;
      return new Promise(() => undefined);
    });
    await sim.clock.advanceUntil(() => leadership !== undefined, 10_000);
    return { sim, pool, aborted: () => [leadership.signal.aborted, leadership.lost.aborted] };
  }

  test('gets drainTimeoutMs to finish when its member closes', async () => {
    const { sim, pool, aborted } = await start();
    void pool.close();
    await sim.clock.advance(4900);
    expect(aborted()).toEqual([true, false]);
    await sim.clock.advance(200);
    expect(aborted()).toEqual([true, true]);
  });

  test('gets no time when the lease runs out', async () => {
    const { sim, aborted } = await start();
    for (const id of ['v1', 'v2', 'v3']) sim.network.isolate(id);
    await sim.clock.advance(500);
    expect(aborted()).toEqual([true, true]);
  });
});
