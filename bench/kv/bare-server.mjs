// The least that `graft kv` can cost: node bare-server.mjs PORT. It keeps values in memory, and replicates nothing.
import { createServer } from 'node:http';

/** Each server gets only a third of the writes, so it answers every read with the latest value of any key. */
let value = Buffer.alloc(0);

const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  if (request.method !== 'PUT') return void response.end(value);
  const chunks = [];
  request.on('data', (chunk) => chunks.push(chunk));
  request.on('end', () => {
    value = Buffer.concat(chunks);
    response.end();
  });
});
server.listen(Number(process.argv[2]), '127.0.0.1');
