// One of three nodes that elect a leader over Redis or PostgreSQL: see docs/reference/drivers.md.
import { Node } from 'graft-election';

const id = process.argv[2];
const url = process.env['SERVER_URL'] ?? '';
if (id === undefined || !/^(rediss?|postgres(ql)?):\/\//.test(url)) {
  console.error('Usage: SERVER_URL=<redis://... or postgres://...> node --import tsx service.mts <a, b or c>');
  process.exit(2);
}

// Imported on demand, so that only one of the two clients has to be installed.
const rpc = url.startsWith('redis')
  ? new (await import('./redis-driver.js')).RedisRpcDriver(url)
  : new (await import('./postgres-driver.js')).PostgresRpcDriver(url);

const cluster = { name: 'drivers', voters: ['a', 'b', 'c'] };
const node = await Node.start({ id, cluster, rpc, log: `./graft-drivers-${id}.vote`, logger: console });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => node.close());
node.on('elected', ({ term }) => console.log(`${id} leads term ${term}`));
