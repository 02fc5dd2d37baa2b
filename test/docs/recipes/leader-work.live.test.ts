// The recipes that wrap leader work, on a real JetStream. `npm run check:package` runs them through a change of leader.
import { connect, type NatsConnection } from 'nats';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { inOrder } from '../../../examples/recipes/in-order.ts';
import { polling } from '../../../examples/recipes/polling.ts';
import { MemoryLog, Node } from '../../../src/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';

/** Less than the recipe's `ack_wait`, after which a dropped message would be delivered again. */
const WAIT = { timeout: 8_000 };

let server: JetstreamCluster;
let connection: NatsConnection;

beforeAll(async () => {
  server = await JetstreamCluster.start(1);
  connection = await connect({ servers: server.urls });
});

afterAll(async () => {
  await connection?.close();
  await server?.[Symbol.asyncDispose]();
});

beforeEach(async () => {
  const { streams } = await connection.jetstreamManager();
  await streams.add({ name: 'orders', subjects: ['orders'] });
  return () => streams.delete('orders');
});

async function startNode(): Promise<Node> {
  const [cluster, rpc] = [{ name: 'billing', voters: ['a'] }, new MockRpcDriver(new MemoryNetwork())];
  const node = await Node.start({ id: 'a', cluster, rpc, log: new MemoryLog() });
  onTestFinished(() => node.close());
  return node;
}

/** A leadership that lasts until `end()`, so that a test decides the instant. */
function leadership(term: number) {
  const ending = new AbortController();
  const { signal } = ending;
  return { term, signal, lost: signal, isLeader: () => !signal.aborted, end: () => ending.abort() };
}

test.each([
  ['polling', (callback) => polling(1_000, callback)],
  ['in-order', (callback) => inOrder(connection, (_order, how) => callback(how))],
])('%s gives its callback the token and the lost signal of the leadership', async (_name, recipe) => {
  await connection.jetstream().publish('orders');
  const node = await startNode();
  const called = new Promise<{ given; expected }>((resolve) => {
    void node.lead((led) =>
      recipe(async (given) => resolve({ given, expected: { token: led.term, lost: led.lost } }))(led),
    );
  });
  const { given, expected } = await called;
  expect(given.token).toBe(expected.token);
  expect(given.lost).toBe(expected.lost);
});

test('in-order returns if its leadership ends during the set-up, and leaves the next order to its successor', async () => {
  const handled: number[] = [];
  const work = inOrder(connection, async ({ seq }) => void handled.push(seq));
  const [first, second] = [leadership(1), leadership(2)];
  const returned = vi.fn();
  void work(first).then(returned);
  first.end();
  await vi.waitFor(() => expect(returned).toHaveBeenCalled(), WAIT);

  const working = work(second);
  await connection.jetstream().publish('orders');
  await vi.waitFor(() => expect(handled).toEqual([1]), WAIT);
  second.end();
  await working;
});

test('in-order gives back an order that has failed, so that its successor need not wait for it', async () => {
  await connection.jetstream().publish('orders');
  await expect(inOrder(connection, () => Promise.reject(new Error('no bill')))(leadership(1))).rejects.toThrow(
    'no bill',
  );

  const second = leadership(2);
  const working = inOrder(connection, async () => second.end())(second);
  await vi.waitFor(() => expect(second.signal.aborted).toBe(true), WAIT);
  await working;
});
