import { buffer } from 'node:stream/consumers';
import { connect } from 'nats';
import { onTestFinished } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ClusterClient } from '../../../src/client/index.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { NatsInquirer, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { QUICK } from '../../cli/backup/stage.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

const VALUE = 'a-value-for-clients-only';
const subjects = (...tails: string[]) => tails.map((tail) => `graft.orders.${tail}`);
const PERMISSIONS = {
  node: { publish: subjects('>'), subscribe: subjects('>') },
  narrowNode: { publish: subjects('*', '*.*', '*.to.*'), subscribe: subjects('>') },
  monitor: { publish: subjects('status'), subscribe: subjects('*.answer') },
  listener: { publish: subjects('status'), subscribe: subjects('*.answer', '*.from.admin') },
  operator: { publish: subjects('status', '*.to.admin'), subscribe: subjects('*.answer', '*.from.admin') },
  narrowOperator: { publish: subjects('status', '*.to.admin'), subscribe: subjects('*.answer') },
};
export const CURRENT = { ClusterClient, NatsInquirer, NatsRpcDriver, ReplicatedMap };

/** Takes two backups while a user with the status permissions subscribes to all that it can. */
export async function watchedBackup({
  nodeUser = 'node',
  user = 'operator',
  node = CURRENT,
  client = CURRENT,
  dial = connect,
}) {
  const users = Object.entries(PERMISSIONS).map(([user, permissions]) => ({ user, password: 'p', permissions }));
  const server = await NatsServer.start({ config: `authorization: ${JSON.stringify({ users })}` });
  onTestFinished(() => server.stop());
  const login = (user: string) => ({ servers: server.url, user, pass: 'p' });
  const [monitor, connection] = [await connect(login('monitor')), await dial(login(user))];
  onTestFinished(async () => void (await Promise.all([monitor.close(), connection.close()])));
  let received = '';
  for (const subject of ['>', ...subjects('*.answer', '>', '*.*', '*.from.admin')]) {
    monitor.subscribe(subject, { callback: (error, message) => (received += error ? '' : Buffer.from(message.data)) });
  }
  await monitor.flush();
  const errors: string[] = [];
  await using map = await node.ReplicatedMap.start({
    ...{
      ...QUICK,
      id: 'a',
      cluster: { name: 'orders', voters: ['a'] },
      initialClusterState: 'new',
      directory: scratchDirectory(),
    },
    rpc: new node.NatsRpcDriver(login(nodeUser), { allowAdmin: true }),
    handler: { asyncError: ({ code }) => /MALFORMED|DRIVER/.test(code) && errors.push(code) },
  });
  await map.set('key', VALUE);
  await using operator = new client.ClusterClient({ cluster: 'orders', inquirer: new client.NatsInquirer(connection) });
  let refusal: Error | undefined;
  const backups = await Promise.all([1, 2].map(async () => buffer(await operator.snapshot()))).catch((error) => {
    refusal = error;
  });
  await monitor.flush();
  return {
    refusal,
    isSaved: backups?.every((backup) => backup.includes(VALUE)) ?? false,
    isLeaked: received.includes(VALUE) || received.includes('"result"'),
    errors,
  };
}
