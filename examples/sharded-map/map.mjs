// A host of a map whose keys are spread over 16 groups: `node map.mjs a`, and b and c in two more terminals. Hosts d to f may
// join later. Optional arguments are the peer ports of all hosts, and this host's API port: `a 7400,7401,7402 7500`.
// Before the first start, run `graft init sharded-a sharded-b sharded-c`.
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { HttpRpcDriver } from 'graft-election/http';
import { ReplicaHost } from 'graft-election/replica';

// Once there is data, neither the number nor the hash may change: keys would be looked for in the wrong group.
const SHARDS = Array.from({ length: 16 }, (_, number) => `shard-${number}`);
const shardOf = (key) => SHARDS[createHash('sha256').update(key).digest().readUInt32BE() % SHARDS.length];

const voters = ['a', 'b', 'c'];
const ids = [...voters, 'd', 'e', 'f'];
const [id = 'a', ports = '7400,7401,7402,7403,7404,7405', apiPort = 7500 + ids.indexOf(id)] = process.argv.slice(2);
const addressOf = (host) => `http://127.0.0.1:${ports.split(',')[ids.indexOf(host)]}`;
const peers = Object.fromEntries(voters.map((voter) => [voter, addressOf(voter)]));
const membership = voters.includes(id)
  ? { cluster: { name: 'sharded', voters }, rpc: new HttpRpcDriver({ peers }) }
  : { cluster: { name: 'sharded' }, rpc: new HttpRpcDriver({ address: addressOf(id) }), join: Object.values(peers) };

/** Runs on a host that has the shard, whichever host has received the HTTP request. */
async function serve(map, { op, key, value, after }) {
  if (op === 'get') return await map.get(key);
  if (op === 'set') return await map.set(key, value);
  if (op === 'delete') return await map.delete(key);
  // A response has to fit into one message, so keys are listed in pages.
  const { entries, next } = await map.list({ after, limit: 50 });
  return { keys: entries.map((entry) => entry.key), next };
}

const host = await ReplicaHost.start({
  ...membership,
  id,
  directory: `./sharded-${id}`,
  copies: 3,
  serve,
  logger: console,
});

async function keysOf(shard) {
  const keys = [];
  let after;
  do {
    const page = await host.call(shard, { op: 'list', after });
    keys.push(...page.keys);
    after = page.next;
  } while (after !== undefined);
  return keys;
}

async function handle(request) {
  const key = new URL(request.url, 'http://localhost').pathname.slice(1);
  // Each shard is read at its own instant, so the listing is no snapshot of the whole map.
  if (key === '') return [200, (await Promise.all(SHARDS.map(keysOf))).flat().sort().join('\n')];
  // The first call to a shard creates it.
  const shard = shardOf(key);
  if (request.method === 'DELETE')
    return (await host.call(shard, { op: 'delete', key })) ? [200, 'deleted'] : [404, 'not found'];
  if (request.method === 'PUT') {
    await host.call(shard, { op: 'set', key, value: await text(request) });
    return [200, `stored in ${shard}`];
  }
  const value = await host.call(shard, { op: 'get', key });
  return value === undefined ? [404, 'not found'] : [200, value];
}

function statusOf(error) {
  // `serve` makes at most one write, so its own error tells what became of that.
  const { code } = error.code === 'CALL_FAILED' ? error.cause : error;
  if (code === 'COMMAND_TOO_LARGE') return 413;
  // After OUTCOME_UNKNOWN the write may still be applied.
  return code === 'OUTCOME_UNKNOWN' ? 504 : 503;
}

const server = createServer(async (request, response) => {
  const [status, body] = await handle(request).catch((error) => [statusOf(error), error.message]);
  response.writeHead(status).end(`${body}\n`);
}).listen(Number(apiPort), '127.0.0.1', () => console.log(`${id} serves on port ${apiPort}`));

async function stop() {
  server.close();
  await host.close();
  server.closeAllConnections();
}
process.on('SIGINT', stop);
process.on('SIGTERM', stop);

// A host closes by itself after a fatal error. Exit then, instead of answering every request with 503.
host.on('stateChange', async ({ to }) => {
  if (to !== 'CLOSED' || !server.listening) return;
  process.exitCode = 1;
  await stop();
});
