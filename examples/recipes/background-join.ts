// A service that serves requests while NATS is down, and joins its pool in the background. The logger shows why the
// join is waiting. Invalid options, missing permissions and an unsafe bucket still reject immediately.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Pool } from 'graft-election/pool';

let pool: Pool | undefined;
const server = createServer((_, response) => response.end(pool?.isLeader('archive') ? 'leader\n' : 'follower\n'));
server.listen(8080);

const stopping = new AbortController();
process.on('SIGTERM', () => {
  stopping.abort(); // ends a join that is still waiting
  server.close();
  void pool?.close();
});

try {
  const jetstream = { servers: 'nats://127.0.0.1:4222' };
  pool = await Pool.join({
    name: 'orders',
    jetstream,
    initTimeoutMs: Infinity,
    signal: stopping.signal,
    logger: console,
  });
  await pool.lead(
    'archive',
    async ({ term, signal }) => {
      console.log(`archives with token ${term}`);
      if (!signal.aborted) await once(signal, 'abort'); // your work here
    },
    { retry: true }, // otherwise an error in the work would end the server too
  );
} catch (error) {
  if (!stopping.signal.aborted) throw error;
}
