/** The contract of drivers that open channels (docs/reference/drivers.md), in memory and over a real server. */
import { connect } from 'nats';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import type { GraftError } from '../../../src/base/errors.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { MemoryNetwork } from '../../../src/testing/network/memory-network.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import type { Channel, ChannelDriver } from '../../../src/transport/channel-driver.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { CLIENTS } from './clients.ts';

const LIMIT = { timeout: 30_000 };
const BASICS = { id: parseNodeId('a'), subjects: ['x'], permissions: 'see there' };

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start({
    config: `authorization { users = [
      { user: any, password: x }
      { user: mute, password: x, permissions: { publish: { deny: ["graft-pool.>"] } } }
    ] }`,
  });
});
afterAll(() => server.stop());

interface OpenChannel extends Channel {
  /** The received messages, as `subject: text`. */
  readonly heard: string[];
  readonly errors: GraftError[];
}

async function open(driver: ChannelDriver, ...subjects: readonly string[]): Promise<OpenChannel> {
  const heard: string[] = [];
  const errors: GraftError[] = [];
  const channel = await driver.openChannel({
    ...BASICS,
    subjects,
    receive: (subject, payload) => heard.push(`${subject}: ${Buffer.from(payload)}`),
    report: (error) => errors.push(error),
    ended: (error) => errors.push(error),
  });
  onTestFinished(() => channel.close());
  const { publish, close } = channel;
  return { heard, errors, publish: publish.bind(channel), close: close.bind(channel) };
}

const text = (content: string): Uint8Array => Buffer.from(content);

describe.each<[name: string, drivers: () => () => ChannelDriver]>([
  [
    'MockRpcDriver',
    () => {
      const network = new MemoryNetwork();
      return () => new MockRpcDriver(network);
    },
  ],
  ['NatsRpcDriver', () => () => new NatsRpcDriver({ servers: server.url, user: 'any', pass: 'x' })],
])('%s', (_name, drivers) => {
  test('carries bytes to all subscribers of the subject, and to no others', async () => {
    const create = drivers();
    const exact = await open(create(), 'x.orders.voters', 'x.all');
    const wild = await open(create(), 'x.*.voters');
    const other = await open(create(), 'x.orders', 'x.orders.voters.more', 'x.*');
    const speaker = await open(create(), 'x.orders.voters');
    speaker.publish('x.orders.voters', text('one'));
    speaker.publish('x.billing.voters', text(''));
    speaker.publish('x.orders.voters', text('two'));
    speaker.publish('x.all', text('end'));
    await vi.waitFor(() => expect(exact.heard).toHaveLength(3), LIMIT);
    await vi.waitFor(() => expect(wild.heard).toHaveLength(3), LIMIT);
    await vi.waitFor(() => expect(other.heard).toHaveLength(1), LIMIT);
    expect(exact.heard).toEqual(['x.orders.voters: one', 'x.orders.voters: two', 'x.all: end']);
    expect(wild.heard).toEqual(['x.orders.voters: one', 'x.billing.voters: ', 'x.orders.voters: two']);
    expect(other.heard).toEqual(['x.all: end']);
    expect(speaker.heard).toEqual(['x.orders.voters: one', 'x.orders.voters: two']);
  });

  test('opens several channels, and closing one does not affect the others', async () => {
    const create = drivers();
    const driver = create();
    const [first, second] = [await open(driver, 'x.first'), await open(driver, 'x.second')];
    const listener = await open(create(), 'x.last');
    first.publish('x.last', text('words'));
    await first.close();
    await first.close();
    first.publish('x.last', text('too late'));
    listener.publish('x.first', text('too late'));
    listener.publish('x.second', text('in time'));
    await vi.waitFor(() => expect(second.heard).toEqual(['x.second: in time']), LIMIT);
    await vi.waitFor(() => expect(listener.heard).toEqual(['x.last: words']), LIMIT);
    expect(first.heard).toEqual([]);
    // All are closed, and the driver can still open others.
    await second.close();
    const third = await open(driver, 'x.third');
    listener.publish('x.third', text('again'));
    await vi.waitFor(() => expect(third.heard).toEqual(['x.third: again']), LIMIT);
  });

  test('opens no channel if the signal has aborted', async () => {
    const reason = new Error('enough');
    const context = { ...BASICS, receive: () => {}, report: () => {}, ended: () => {} };
    await expect(drivers()().openChannel(context, AbortSignal.abort(reason))).rejects.toBe(reason);
  });
});

describe('NatsRpcDriver', () => {
  test('reports a lost connection, and goes on when the server is back', async () => {
    const own = await NatsServer.start();
    onTestFinished(() => own.stop());
    const channel = await open(new NatsRpcDriver({ servers: own.url }), 'x.a');
    await own.restart();
    await vi.waitFor(() => expect(channel.errors.map(({ code }) => code)).toEqual(['DRIVER_DISCONNECTED']), LIMIT);
    await vi.waitFor(() => {
      channel.publish('x.a', text('back'));
      expect(channel.heard).toContain('x.a: back');
    }, LIMIT);
  });

  test('without a server, tells each waiting caller the reason once, and rejects with it', async () => {
    const away = await NatsServer.start();
    await away.kill();
    onTestFinished(() => away.stop());
    const driver = new NatsRpcDriver({ servers: away.url }, { initTimeoutMs: 1_000 });
    const why = `no connection to NATS at 127.0.0.1:${away.port}: connection refused`;
    const told: string[][] = [[], []];
    const wait = async (errors: string[]): Promise<void> => {
      const report = ({ code, message }: GraftError) => errors.push(`${code}: ${message}`);
      const context = { ...BASICS, receive: () => {}, report, ended: report };
      await expect(driver.openChannel(context)).rejects.toMatchObject({ code: 'DRIVER_FAILED', message: why });
    };
    await Promise.all(told.map(wait));
    expect(told.flat()).toEqual(Array(2).fill(`DRIVER_DISCONNECTED: ${why}; it is tried again`));
  });

  test('reports a missing permission to publish once', async () => {
    const channel = await open(new NatsRpcDriver({ servers: server.url, user: 'mute', pass: 'x' }));
    for (const session of [1, 2, 3]) channel.publish(`graft-pool.orders.member.${session}`, text('hello'));
    await vi.waitFor(() => expect(channel.errors).not.toEqual([]), LIMIT);
    expect(channel.errors).toEqual([
      expect.objectContaining({
        code: 'DRIVER_FAILED',
        message: expect.stringMatching(
          /^the server does not let this user publish to graft-pool\.orders\.member\.1; see there$/,
        ),
      }),
    ]);
  });

  test('reports a missing permission only where it is missing, not other pools on the same connection', async () => {
    const driver = new NatsRpcDriver({ servers: server.url, user: 'mute', pass: 'x' });
    const orders = await open(driver, 'graft-pool.orders.member.1');
    const bills = await open(driver, 'graft-pool.bills.member.1');
    bills.publish('graft-pool.bills.voters', text('hello'));
    // The refusal comes while this one starts.
    const late = await open(driver, 'graft-pool.late.member.1');
    await vi.waitFor(() => expect(bills.errors).toMatchObject([{ code: 'DRIVER_FAILED' }]), LIMIT);
    expect([...orders.errors, ...late.errors]).toEqual([]);
  });

  test('does not close a connection that was handed over', async () => {
    const connection = await connect({ servers: server.url, user: 'any', pass: 'x' });
    onTestFinished(() => connection.close());
    const channel = await open(new NatsRpcDriver(connection), 'x.a');
    await channel.close();
    await connection.flush();
    expect(connection.isClosed()).toBe(false);
  });
});

test('a process with dozens of pools over one driver gets no warning of a leak', async () => {
  const warnings = recordWarnings();
  const driver = new NatsRpcDriver({ servers: server.url, user: 'any', pass: 'x' });
  await Promise.all(Array.from({ length: 24 }, (_, index) => open(driver, `x.${index}`)));
  expect(await warnings()).toEqual([]);
});

// Replicas keep entries in these payloads. A client that used its memory again would change their logs.
test.each(CLIENTS)('$name never changes a payload that has arrived, so it may be kept', async (client) => {
  const connection = await client.connect({ servers: server.url, user: 'any', pass: 'x' });
  onTestFinished(() => connection.close());
  const kept: Uint8Array[] = [];
  const channel = await new NatsRpcDriver(connection).openChannel({
    ...{ ...BASICS, subjects: ['x.kept'], report: vi.fn(), ended: vi.fn() },
    receive: (_subject, payload) => void kept.push(payload),
  });
  onTestFinished(() => channel.close());
  // Short messages share a read of the socket, and long ones are put together from several.
  const sent = Array.from({ length: 90 }, (_, at) => Buffer.alloc([300, 33_000, 150_000][at % 3] ?? 0, at + 1));
  for (const payload of sent) channel.publish('x.kept', payload);
  await vi.waitUntil(() => kept.length === sent.length, LIMIT);
  expect(channel.payloadsMayBeKept).toBe(true);
  expect(sent.findIndex((payload, at) => !payload.equals(kept[at] ?? Buffer.of()))).toBe(-1);
});
