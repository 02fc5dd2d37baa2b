/** One connection for all nodes of a process. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { parseNodeId } from '../../../src/base/names.ts';
import { encodeMessage } from '../../../src/election/wire/codec.ts';
import { type NatsConnectionLike, NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { CLIENTS } from './clients.ts';
import { grant, heartbeat, recorder } from './recorder.ts';

const LIMIT = { timeout: 30_000 };
const GROUPS = 20;

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server.stop());

describe.each(CLIENTS)('a link over a connection of $name', ({ connect }) => {
  /** Twenty groups with one node each, and the calls that they made to the connection. */
  async function groups(sourceOf: (connection: NatsConnectionLike) => NatsConnectionLike | NatsLink) {
    const connection = await connect({ servers: server.url });
    onTestFinished(() => connection.close());
    const subscribe = vi.spyOn(connection, 'subscribe');
    const status = vi.spyOn(connection, 'status');
    const source = sourceOf(connection);
    const nodes = await Promise.all(
      Array.from({ length: GROUPS }, async (_, group) => {
        const node = recorder({ cluster: `group-${group}` });
        const driver = new NatsRpcDriver(source);
        await driver.init(node);
        return { node, driver };
      }),
    );
    return {
      nodes,
      connection,
      calls: { subscriptions: subscribe.mock.calls.length, followers: status.mock.calls.length },
    };
  }

  test('is followed once for all nodes, and carries to each what is for its group', async () => {
    const { nodes, connection, calls } = await groups((connection) => new NatsLink(connection));
    expect(calls).toEqual({ subscriptions: 2 * GROUPS, followers: 1 });
    for (const group of nodes.keys())
      connection.publish(`graft.group-${group}.heartbeat`, encodeMessage(heartbeat(group + 1)));
    await vi.waitFor(() => expect(nodes.every(({ node }) => node.received.length > 0)).toBe(true), LIMIT);
    expect(nodes.map(({ node }) => node.received)).toEqual(nodes.map((_, group) => [heartbeat(group + 1)]));
    await Promise.all(nodes.map(({ driver }) => driver.close()));
    expect(connection.isClosed()).toBe(false);
  });

  test('spares a node the echo of its heartbeat, but not that of another process with its id (rule 4)', async () => {
    const { nodes, connection } = await groups((connection) => new NatsLink(connection));
    const duplicate = { ...heartbeat(1), incarnation: 12 };
    connection.publish('graft.group-0.heartbeat', encodeMessage(duplicate));
    nodes[0]?.driver.broadcast(heartbeat(1));
    await connection.flush();
    expect(nodes[0]?.node.received).toEqual([duplicate]);
    await Promise.all(nodes.map(({ driver }) => driver.close()));
  });

  test.each([
    ['directly', (forwarder) => forwarder],
    ['through a link', (forwarder) => new NatsLink(forwarder)],
  ])('an object that forwards to a replaced connection serves new nodes %s', async (_how, sourceOf) => {
    let current = await connect({ servers: server.url });
    onTestFinished(() => current.close());
    const methods = ['publish', 'subscribe', 'flush', 'status', 'closed', 'isClosed', 'getServer', 'close'];
    const source = sourceOf(Object.fromEntries(methods.map((name) => [name, (...args) => current[name](...args)])));
    const [former, node] = [recorder({ cluster: 'former' }), recorder()];
    const [formerDriver, driver] = [new NatsRpcDriver(source), new NatsRpcDriver(source)];
    await formerDriver.init(former);

    const replaced = current;
    current = await connect({ servers: server.url });
    await driver.init(node);
    await replaced.close();
    await vi.waitUntil(() => former.errors.length > 0, LIMIT);
    expect(node.errors).toEqual([]);
    await current.close();
    await vi.waitFor(() => expect(node.errors).toMatchObject([{ code: 'DRIVER_CLOSED' }]), LIMIT);
    await Promise.all([formerDriver.close(), driver.close()]);
  });

  test('control: on a connection that is handed over, each node has six subscriptions', async () => {
    const { nodes, calls } = await groups((connection) => connection);
    expect(calls).toEqual({ subscriptions: 6 * GROUPS, followers: 1 });
    await Promise.all(nodes.map(({ driver }) => driver.close()));
  });
});

describe('a link that opens its connection itself', () => {
  test('dials once for nodes and pools, and again only after the last of them has closed', async () => {
    let dials = 0;
    const link = new NatsLink(() => {
      dials += 1;
      return { servers: server.url };
    });
    const [first, second, third] = [new NatsRpcDriver(link), new NatsRpcDriver(link), new NatsRpcDriver(link)];
    const node = recorder({ cluster: 'first' });
    const ignore = (): void => undefined;
    const [, , channel] = await Promise.all([
      first.init(node),
      second.init(recorder({ cluster: 'second' })),
      third.openChannel({
        id: parseNodeId('a'),
        subjects: ['x'],
        permissions: 'see there',
        receive: ignore,
        report: ignore,
        ended: ignore,
      }),
    ]);
    await Promise.all([second.close(), channel.close()]);
    first.send(node.id, grant);
    await vi.waitFor(() => expect(node.received).toHaveLength(1), LIMIT);
    expect(dials).toBe(1);
    await first.close();
    const later = new NatsRpcDriver(link);
    await later.init(recorder());
    expect(dials).toBe(2);
    await later.close();
  });

  test('keeps dialing for the others when one aborts', async () => {
    const away = await NatsServer.start();
    onTestFinished(() => away.stop());
    await away.kill();
    let dials = 0;
    const link = new NatsLink(() => {
      dials += 1;
      return { servers: away.url };
    });
    const [hasty, patient] = [new NatsRpcDriver(link), new NatsRpcDriver(link, { initTimeoutMs: 60_000 })];
    const stop = new AbortController();
    const reason = new Error('enough');
    const given = hasty.init(recorder(), stop.signal);
    const opened = patient.init(recorder());
    await vi.waitFor(() => expect(dials).toBeGreaterThan(1), LIMIT);
    stop.abort(reason);
    await expect(given).rejects.toBe(reason);
    await away.restart();
    await opened;
    await patient.close();
  });

  test('refuses what is neither a connection nor options', () => {
    // @ts-expect-error the compiler refuses it too
    expect(() => new NatsLink(7)).toThrow('the NATS connection is 7');
  });
});
