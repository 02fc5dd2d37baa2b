// Groups of schedules whose list or owner changes at an awkward moment, in simulated time.
import { expect, test } from 'vitest';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { RunInterrupted } from '../../src/schedule/options.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { MemoryStores, range, secondOf } from './stage.ts';

test('a new pattern takes effect while the record of an interrupted run is being read again', async () => {
  const [sim, records] = [new PoolSim(), new MemoryStores()];
  await sim.startVoters();
  const { pool } = await sim.join('a');
  const seconds: number[] = [];
  const job = (run): void => {
    if (seconds.push(secondOf(run)) === 1) throw new RunInterrupted('it was cut off');
  };
  const store = {
    replace: records.replace.bind(records),
    async read(name: string) {
      if (seconds.length === 1) pool.setSchedules('digest', [{ id: 'acme', pattern: '50 0 * * * *' }]);
      await timePassed(sim.clock, 100);
      return await records.read(name);
    },
  };
  const schedules = [{ id: 'acme', pattern: '20 0 * * * *' }];
  void pool.schedule({ name: 'digest', schedules }, job, { store, interrupted: 'skip' });
  await sim.clock.advance(60_000 - sim.clock.nowMs());
  expect(seconds).toEqual([20, 50]);
});

test("a dead member's run is repeated before the runs that wait for a slot", async () => {
  const [sim, store] = [new PoolSim(), new MemoryStores()];
  await sim.startVoters();
  const schedules = range(1, 40).map((number) => ({ id: `t${number}`, pattern: '20 0 * * * *' }));
  const attempts: number[] = [];
  const job = ({ attempt, sleep }) => attempts.push(attempt) && sleep(10_000);
  for (const member of ['a', 'b']) {
    void (await sim.join(member)).pool.schedule({ name: 'digest', schedules }, job, { store, concurrency: 1 });
  }
  await sim.clock.advance(21_000 - sim.clock.nowMs());
  sim.members[0].clock.pause();
  await sim.clock.advance(20_000);
  expect(attempts).toEqual([1, 1, 2, 1]);
});
