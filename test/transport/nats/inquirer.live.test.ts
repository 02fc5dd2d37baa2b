import { connect } from 'nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { parseClusterName } from '../../../src/base/names.ts';
import { NatsInquirer } from '../../../src/transport/nats/index.ts';

/** Longer than the test may take, so a call that waits for it fails the test. */
const NO_TIMEOUT = { openTimeoutMs: 600_000 };
const STATUS = {
  cluster: parseClusterName('jobs'),
  inquiry: 'status',
  of: undefined,
  body: { to: undefined },
} as const;

test('open rejects after one round of dials, and works once the server is back', async () => {
  await using server = await NatsServer.start();
  await server.kill();
  const inquirer = new NatsInquirer({ servers: server.url }, NO_TIMEOUT);
  onTestFinished(() => inquirer.close());
  await expect(inquirer.open()).rejects.toThrow('connection refused');
  await server.restart();
  await inquirer.open();
});

test("neither open nor close waits for a frozen server on the caller's connection", async () => {
  await using server = await NatsServer.start();
  const connection = await connect({ servers: server.url });
  onTestFinished(() => connection.close());
  await server.freeze();
  const inquirer = new NatsInquirer(connection, NO_TIMEOUT);
  await inquirer.open();
  await inquirer.close();
  expect(connection.isClosed()).toBe(false);
});

test('a closed connection is reported by ask, as DRIVER_DISCONNECTED', async () => {
  await using server = await NatsServer.start();
  const connection = await connect({ servers: server.url });
  await connection.close();
  const inquirer = new NatsInquirer(connection);
  onTestFinished(() => inquirer.close());
  await inquirer.open();
  expect(() => inquirer.ask(STATUS, vi.fn(), new AbortController().signal)).toThrow(
    expect.objectContaining({ code: 'DRIVER_DISCONNECTED' }),
  );
});
