/** `VOTERS_SILENT` is reported when too few voters answer, and only then, however rarely a member sends frames. */
import { expect, test } from 'vitest';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { PoolSim, VOTERS } from '../pool-sim.ts';

/** Like a real clock, this one never gives the same reading twice. */
class TickingClock extends NodeClock {
  #readings = 0;

  override nowMs() {
    this.#readings += 1;
    return super.nowMs() + this.#readings / 10_000;
  }
}

test.each([2_000, 3_000, 10_000])('with promiseMs %i, an idle member reports only real silence', async (promiseMs) => {
  const sim = new PoolSim();
  for (const id of VOTERS) await sim.startVoter(id, { promiseMs });
  const clock = new TickingClock(sim.clock);
  const { errors } = await sim.join('m1', { clock, rpc: new MockRpcDriver(sim.network, { clock }) });
  await sim.clock.advance(10 * promiseMs);
  expect(errors).toEqual([]);

  sim.network.isolate('v1');
  sim.network.isolate('v2');
  await sim.clock.advance(10 * promiseMs);
  expect(errors).toEqual([
    expect.objectContaining({ code: 'VOTERS_SILENT', message: expect.stringContaining(': v3 of v1, v2, v3;') }),
  ]);
});
