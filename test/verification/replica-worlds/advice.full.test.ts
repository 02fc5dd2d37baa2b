// Replicas share their election with nodes, and have fewer options. No message may advise one that they refuse.
import { expect, test } from 'vitest';
import { Replica } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { heartbeat } from '../../election/core/electors.ts';
import { SimulatedReplicas, Tally } from './simulated-replicas.ts';

const ONLY_FOR_NODES = /observer|interop|thread|, size|cluster\.size|0 to 255|Add it there/;
const cluster = { name: 'tally', voters: ['a', 'b', 'c'] };

test.each([
  [{ id: 'd' }, 'INVALID_OPTION', 'Give one of these ids'],
  [{ priority: 256 }, 'INVALID_OPTION', 'from 1 to 255'],
  [{ cluster: undefined }, 'INVALID_CLUSTER', 'give { name, voters }'],
  [{ cluster: { name: 'tally' } }, 'INVALID_CLUSTER', 'give { name, voters }'],
  [{ cluster: { name: 'tally', size: 0 } }, 'INVALID_CLUSTER', 'give { name, voters }'],
  [{ cluster: { ...cluster, size: 3 } }, 'INVALID_CLUSTER', 'give { name, voters }'],
  [{ cluster: { ...cluster, learners: [] } }, 'INVALID_OPTION', 'the options are name, voters'],
  [{ size: 3 }, 'INVALID_OPTION', 'size is not an option'],
])('the start with %j fails with advice for a replica', async (wrong, code, advice) => {
  const options = { cluster, id: 'a', rpc: new MockRpcDriver(new MemoryNetwork()), directory: 'never-made' };
  const error = await Replica.start({ ...options, machine: new Tally(), ...wrong }).catch((thrown) => thrown);
  expect(error).toMatchObject({ code, message: expect.stringContaining(advice) });
  expect(error.message).not.toMatch(ONLY_FOR_NODES);
});

test('a blocked event loop and a Go peer are reported with advice for a replica', async () => {
  const world = await SimulatedReplicas.start();
  const { id, replica, clock } = world.leader;
  const errors = [];
  replica.election.on('asyncError', (error) => errors.push(error));
  world.network.inject({ cluster: 'tally', to: id }, heartbeat({ term: 1, leader: 'go', round: 0 }));
  await world.clock.advance(10);
  clock.pause();
  await world.clock.advance(300);
  clock.resume();
  await world.clock.advance(10);
  expect(errors.map(({ code }) => code)).toEqual(['PLAIN_GRAFT_PEER', 'EVENT_LOOP_BLOCKED']);
  for (const { message } of errors) expect(message).not.toMatch(ONLY_FOR_NODES);
});
