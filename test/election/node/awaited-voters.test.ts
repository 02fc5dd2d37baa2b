// A node without a leader soon logs which voters it is waiting for, long before it reports NO_LEADER.
import { expect, test } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { Sim } from './sim.ts';

function recordWaiting() {
  const lines: string[] = [];
  const ignore = () => undefined;
  const info = (text, { waitingFor }) => waitingFor && lines.push(text);
  return { lines, logger: { debug: ignore, info, warn: ignore, error: ignore } };
}

test('with two of five voters up, a node logs the three missing ones once, and reports no error before 30 s', async () => {
  const sim = new Sim(['a', 'b', 'c', 'd', 'e']);
  const { lines, logger } = recordWaiting();
  const { told } = await sim.start('a', { logger });
  await sim.start('b');
  await sim.clock.advance(3_100);
  expect(lines).toEqual(['graft test/a: no leader yet: waiting for voters c, d, e']);
  await sim.clock.advance(26_000);
  expect([lines.length, told.codes]).toEqual([1, []]);
  await sim.clock.advance(1_000);
  expect(told.codes).toEqual(['NO_LEADER']);
});

test.each(['default', 'relaxed'])(
  'with %s timings, a failover logs nothing, but a lost quorum does',
  async (timings) => {
    const sim = new Sim();
    const { lines, logger } = recordWaiting();
    sim.crash((await sim.elect(() => ({ logger, timings }))).leader.node.id);
    await sim.clock.advance(15_000);
    expect(lines).toEqual([]);
    sim.crash(sim.elected.leader.node.id);
    await sim.clock.advance(20_000);
    expect(lines).toHaveLength(1);
  },
);

test('two of three founding replicas each log that they are waiting for the third', async () => {
  const sim = new Sim();
  const { lines, logger } = recordWaiting();
  const maps = [];
  for (const id of ['a', 'b']) {
    const { log: _log, ...options } = sim.options(id, { logger });
    const storage = new SimulatedLogStorage({ owner: { cluster: 'test', id }, rng: options.rng });
    maps.push(await sim.run(ReplicatedMap.start({ ...options, storage })));
    await sim.clock.advance(1_000);
  }
  await sim.clock.advance(3_000);
  expect(lines).toEqual(['a', 'b'].map((id) => `graft test/${id}: no leader yet: waiting for voter c`));
  await sim.run(Promise.all(maps.map((map) => map.close())));
});
