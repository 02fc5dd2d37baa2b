import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ClusterClient } from '../../src/client/index.ts';
import { NatsInquirer } from '../../src/transport/nats/index.ts';
import { NatsOperator } from '../support/nats-jwt.ts';
import { LIMIT, Threads, Told } from './threads.ts';

test('a node in a thread of its own signs in with credentials that were renewed before the old ones ran out', async () => {
  const threads = await Threads.create();
  const operator = new NatsOperator();
  await using server = await NatsServer.start({ config: operator.config() });
  const credentialsFile = join(threads.directory, 'user.creds');
  const renew = async (lastMs: number) => {
    await writeFile(`${credentialsFile}.new`, operator.credentials(Date.now() + lastMs));
    await rename(`${credentialsFile}.new`, credentialsFile);
  };
  const told = new Told();
  await renew(4_000);
  const started = threads.start({ handler: told, rpc: { nats: { servers: server.url, credentialsFile } } });
  // On a busy machine they would run out before the node has joined.
  while (await Promise.race([started.then(() => false), sleep(500, true)])) await renew(4_000);
  await renew(3_600_000);
  await vi.waitUntil(() => told.errors.some(({ message }) => /is lost .*expired/i.test(message)), LIMIT);

  const inquirer = new NatsInquirer({ servers: server.url, credentialsFile });
  await using client = new ClusterClient({ cluster: 'alone', voters: ['a'], inquirer });
  await vi.waitFor(async () => expect((await client.status()).nodes).toHaveLength(1), LIMIT);
});
