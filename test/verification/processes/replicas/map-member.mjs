// One replica of a map, in a process of its own, with clients that use the map: node map-member.mjs <JSON>
// Says on stdout, a line of JSON each, what MapLine of map-cluster.ts describes. SIGTERM closes the map.
import { writeSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

const { sourceDir, servers, clients, options } = JSON.parse(process.argv[2]);
const { ReplicatedMap } = await import(`${sourceDir}/host/index.js`);
const { NatsRpcDriver } = await import(`${sourceDir}/transport/nats/index.js`);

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
    await setTimeout(Math.random() * 20);
  }
}

async function sayWhenVoter() {
  while (!isEnding && !map.replica.election.status().replica.counts) await setTimeout(10);
  if (!isEnding) say({ kind: 'voter' });
}

process.once('SIGTERM', async () => {
  isEnding = true;
  await map.close();
  say({ kind: 'closed' });
});
await Promise.all([sayWhenVoter(), ...Array.from({ length: clients }, client)]);
