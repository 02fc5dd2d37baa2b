// One of three hosts of a map whose keys are spread over 16 groups: `node map.mjs a`, and b and c in two more terminals.
// Optional arguments are the ports of the three peers, and this host's API port: `a 7400,7401,7402 7500`.
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { HttpRpcDriver } from 'graft-election/http';
import { ReplicaHost } from 'graft-election/replica';

// Once there is data, neither the number nor the hash may change: keys would be looked for in the wrong group.
const SHARDS = Array.from({ length: 16 }, (_, number) => `shard-${number}`);
const shardOf = (key) => SHARDS[createHash('sha256').update(key).digest().readUInt32BE() % SHARDS.length];

const voters = ['a', 'b', 'c'];
const [id = 'a', ports = '7400,7401,7402', apiPort = 7500 + voters.indexOf(id)] = process.argv.slice(2);
const peers = Object.fromEntries(ports.split(',').map((port, index) => [voters[index], `http://127.0.0.1:${port}`]));

const host = await ReplicaHost.start({
  cluster: { name: 'sharded', voters },
  id,
  rpc: new HttpRpcDriver({ peers }),
  directory: `./sharded-${id}`,
  logger: console,
});

/** `open` creates a shard on its first use. No shard is ever removed, so `peek` can save the request to the catalogue. */
const mapOf = async (shard) => host.peek(shard) ?? (await host.open(shard));

async function keysOf(shard) {
  const map = await mapOf(shard);
  const keys = [];
  let after;
  do {
    const page = await map.list({ after });
    keys.push(...page.entries.map(({ key }) => key));
    after = page.next;
  } while (after !== undefined);
  return keys;
}

async function handle(request) {
  const key = new URL(request.url, 'http://localhost').pathname.slice(1);
  // Each shard is read at its own instant, so the listing is no snapshot of the whole map.
  if (key === '') return [200, (await Promise.all(SHARDS.map(keysOf))).flat().sort().join('\n')];
  const shard = shardOf(key);
  const map = await mapOf(shard);
  if (request.method === 'DELETE') return (await map.delete(key)) ? [200, 'deleted'] : [404, 'not found'];
  if (request.method === 'PUT') {
    await map.set(key, await text(request));
    return [200, `stored in ${shard}`];
  }
  const value = await map.get(key);
  return value === undefined ? [404, 'not found'] : [200, value];
}

const server = createServer(async (request, response) => {
  // After OUTCOME_UNKNOWN the write may still be applied.
  const [status, body] = await handle(request).catch(({ code, message }) => [
    code === 'OUTCOME_UNKNOWN' ? 504 : 503,
    message,
  ]);
  response.writeHead(status).end(`${body}\n`);
}).listen(Number(apiPort), '127.0.0.1', () => console.log(`${id} serves on port ${apiPort}`));

async function stop() {
  server.close();
  await host.close();
  server.closeAllConnections();
}
process.once('SIGINT', stop);
process.once('SIGTERM', stop);
