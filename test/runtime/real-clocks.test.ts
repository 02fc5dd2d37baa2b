// A clock is real unless it says that it is simulated, whether or not it watches the event loop.
import { describe, expect, test } from 'vitest';
import { MemoryLog, Node } from '../../src/index.ts';
import { ReplicaHost } from '../../src/replica/index.ts';
import { type Clock, steplessClock, systemClock } from '../../src/runtime/clock.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { ServiceClock } from '../../src/testing/engine/machine.ts';
import {
  MemoryNetwork,
  MockRpcDriver,
  SimulatedClock,
  SimulatedHostStorage,
  seededRng,
} from '../../src/testing/index.ts';

const cluster = { name: 'shop', voters: ['a'] };
const timings = { electionTimeoutMinMs: 100, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 20 };

/** A user's clock with only the required methods. */
class OwnClock implements Clock {
  nowMs() {
    return systemClock.nowMs();
  }
  wallMs() {
    return systemClock.wallMs();
  }
  setTimer(delayMs, callback) {
    return systemClock.setTimer(delayMs, callback);
  }
  afterPendingInput(callback) {
    return systemClock.afterPendingInput(callback);
  }
}

class WatchingClock extends OwnClock {
  watchers = 0;

  watchDelay(everyMs, onLate) {
    this.watchers += 1;
    return systemClock.watchDelay(everyMs, onLate);
  }
}

function startNode(clock: Clock): Promise<Node> {
  const rpc = new MockRpcDriver(new MemoryNetwork({ clock }));
  return Node.start({ id: 'a', cluster, timings, clock, rpc, log: new MemoryLog() });
}

function startHost(clock: Clock | undefined) {
  const rpc = new MockRpcDriver(new MemoryNetwork({ clock: clock ?? systemClock }));
  const passage = async (_step, land) => land();
  const storage = new SimulatedHostStorage({ owner: { cluster: 'shop', id: 'a' }, rng: seededRng(1), passage });
  return ReplicaHost.start({ id: 'a', cluster, timings, clock, rpc, storage });
}

test("with a user's real clock, fencing tokens start at the current time", async () => {
  const beforeMs = Date.now();
  await using node = await startNode(new OwnClock());
  await node.untilLeader();
  expect(node.fencingToken).toBeGreaterThanOrEqual(beforeMs);
  expect(node.status().pid).toBe(process.pid);
});

describe("a host's groups", () => {
  test.each([
    ['the default clock', undefined],
    ["a user's clock", new OwnClock()],
  ])('run in real time with %s', async (_what, clock) => {
    await using host = await startHost(clock);
    const map = await host.open('orders');
    expect(map.replica.election.status().pid).toBe(process.pid);
  });

  test('leave the watch of the event loop to the catalogue, and keep the other methods of a class', async () => {
    const clock = new WatchingClock();
    await using host = await startHost(clock);
    await (await host.open('orders')).set('key', 'value');
    expect(clock.watchers).toBe(1);
  });
});

test('with a simulated clock, tokens start at 1 and no status depends on the process', async () => {
  const clock = new SimulatedClock();
  const node = await startNode(clock);
  await clock.advanceUntil(() => node.isLeader(), 5_000);
  expect([node.fencingToken, node.status().pid]).toEqual([1, undefined]);
  await clock.settled(node.close());
});

test.each([
  ['NodeClock', (base) => new NodeClock(base)],
  ['ServiceClock', (base) => new ServiceClock(base)],
  ['stepless clock', (base) => steplessClock({ ...systemClock, isSimulated: base.isSimulated })],
])('a %s is simulated if its base is', (_what, derive) => {
  expect(derive(new SimulatedClock()).isSimulated).toBe(true);
  expect(derive(systemClock).isSimulated).toBeFalsy();
});
