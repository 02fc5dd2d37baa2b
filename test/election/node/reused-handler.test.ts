// As in nats-io/graft, a ChanHandler can be given to another node after its first one has closed.
import { expect, test } from 'vitest';
import { ChanHandler, GraftError, Node } from '../../../src/index.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { MockRpcDriver, seededRng } from '../../../src/testing/index.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { Threads, untilLeads } from '../../thread/threads.ts';
import { Sim } from './sim.ts';

async function readAll(reader, field = 'to') {
  const values = [];
  for await (const entry of reader) values.push(entry[field]);
  return values;
}

/** Each starts a single voter, and returns a function that lets it lead and then closes it. */
const STARTS = {
  Node: (handler) => simulated((sim) => Node.start(sim.options('a', { handler }))),
  ReplicatedMap: (handler) =>
    simulated(({ clock, network }) =>
      ReplicatedMap.start({
        ...{ id: 'a', cluster: { name: 'map', voters: ['a'] }, clock, handler },
        ...{
          rpc: new MockRpcDriver(network),
          storage: new SimulatedLogStorage({ owner: { cluster: 'map', id: 'a' }, rng: seededRng(1) }),
        },
      }),
    ),
  async ThreadedNode(handler) {
    const timings = { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 20 };
    const node = await (await Threads.create()).start({ handler, timings });
    return () => untilLeads(node).then(() => node.close());
  },
};

async function simulated(start) {
  const sim = new Sim(['a']);
  const node = await sim.run(start(sim));
  return () => sim.clock.advance(3_000).then(() => sim.run(node.close()));
}

test.each(Object.entries(STARTS))(
  'each %s that reuses a ChanHandler gets its own iterators, which end when it closes',
  async (_name, start) => {
    const handler = new ChanHandler();
    for (let run = 0; run < 2; run++) {
      const leadAndClose = await start(handler);
      const [changes, errors] = [readAll(handler.stateChanges()), readAll(handler.errors(), 'code')];
      handler.asyncError(new GraftError('DRIVER_FAILED', 'no connection'));
      await leadAndClose();
      expect((await changes).join()).toMatch(/^(?!CLOSED).*LEADER.*CLOSED$/);
      expect(await errors).toContain('DRIVER_FAILED');
    }
  },
);

test('an iterator of a reused ChanHandler still ends if the second start has failed', async () => {
  const handler = new ChanHandler();
  await (await STARTS.Node(handler))();
  const sim = new Sim(['a']);
  const options = sim.options('a', { handler });
  options.rpc.init = () => Promise.reject(new Error('no server'));
  await expect(sim.run(Node.start(options))).rejects.toThrow('no server');
  expect(await readAll(handler.stateChanges())).toEqual(['CLOSED']);
});

test('an iterator created between two nodes ends, and the next node warns if it leads with no reader', async () => {
  const warnings = recordWarnings();
  const handler = new ChanHandler();
  for (let run = 0; run < 2; run++) await (await STARTS.Node(handler))();
  expect(await readAll(handler.stateChanges())).toEqual(['CLOSED']);
  expect(await warnings()).toEqual([]);
  await (await STARTS.Node(handler))();
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining('after start() has resolved') }]);
});
