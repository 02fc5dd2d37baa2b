// One replica of a map, in a process of its own, with clients that use the map: node map-member.mjs <JSON>
// Says on stdout, a line of JSON each, what MapLine of map-cluster.ts describes. SIGTERM closes the map.
// Each line on stdin sets the longest pause of a client between two calls, in milliseconds.
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';

const { dist, servers, clients, options } = JSON.parse(process.argv[2]);
const { ReplicatedMap } = await import(`${dist}/replica/index.js`);
const { NatsRpcDriver } = await import(`${dist}/transport/nats/index.js`);

function say(line) {
  // Synchronous: what was said before a SIGKILL has been said.
  writeSync(1, `${JSON.stringify({ atUs: Number(process.hrtime.bigint() / 1000n), ...line })}\n`);
}

let isEnding = false;
const map = await ReplicatedMap.start({
  ...options,
  rpc: new NatsRpcDriver({ servers }),
  handler: { asyncError: ({ code, message }) => say({ kind: 'error', code, message }) },
});
say({ kind: 'started' });

let maxPauseMs = 20;
createInterface({ input: process.stdin }).on('line', (line) => {
  maxPauseMs = Number(line);
});
process.stdin.unref();

let operations = 0;
const kinds = {
  write: ({ key, value }) => map.set(key, value),
  read: async ({ key }) => (await map.get(key)) ?? null,
  async compareAndSet({ key, value }) {
    let expected;
    await map.update(key, (now) => {
      expected = now ?? null;
      return value;
    });
    return expected;
  },
};

async function client() {
  while (!isEnding) {
    operations += 1;
    const number = operations;
    const kind = ['write', 'read', 'compareAndSet'][Math.floor(Math.random() * 3)];
    // Every value is written once, so each can be told from all others.
    const call = { key: `key-${Math.floor(Math.random() * 3)}`, value: `${process.pid}-${number}` };
    say({ kind: 'call', number, operation: kind, ...call });
    try {
      say({ kind: 'return', number, result: (await kinds[kind](call)) ?? null });
    } catch ({ code, message }) {
      say({ kind: 'failure', number, code, message });
    }
    await setTimeout(Math.random() * maxPauseMs);
  }
}

async function sayWhenVoter() {
  while (!isEnding && !map.replica.election.status().replica.counts) await setTimeout(50);
  if (!isEnding) say({ kind: 'voter' });
}

process.once('SIGTERM', async () => {
  isEnding = true;
  await map.close();
  say({ kind: 'closed' });
});
await Promise.all([sayWhenVoter(), ...Array.from({ length: clients }, client)]);
