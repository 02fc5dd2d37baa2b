// A ReplicatedMap over NATS and a state machine over HTTP, both of which keep their state over a restart.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { HttpRpcDriver } from 'graft-election/http';
import { NatsRpcDriver } from 'graft-election/nats';
import { Replica, ReplicatedMap } from 'graft-election/replica';
import { eventually, timings } from './support.mjs';

const voters = ['a', 'b', 'c'];
// A command is applied once even if leaders change, so a long timeout is all that a busy machine needs.
const common = { timings, timeoutMs: 90_000 };

async function useMap() {
  const cluster = { name: 'owners', voters };
  const start = (id) => {
    const rpc = new NatsRpcDriver({ servers: process.env.NATS_URL, timeout: 60_000 }, { initTimeoutMs: 60_000 });
    return ReplicatedMap.start({ ...common, cluster, id, rpc, directory: `./owners-${id}` });
  };
  const maps = await Promise.all(voters.map(start));
  const [a, b, c] = maps;
  assert.equal(await c.get('shard-7'), undefined);
  const changes = c.changes();
  await a.set('shard-7', { owner: 'a' });
  assert.deepEqual(await b.get('shard-7'), { owner: 'a' });
  const { key, value } = (await changes.next()).value;
  assert.deepEqual([key, value], ['shard-7', { owner: 'a' }]);
  await changes.return();

  await Promise.all(maps.map((map) => map.update('starts', (count) => (count ?? 0) + 1)));
  assert.equal(await c.get('starts'), 3);
  assert.equal(c.peek('starts'), 3);
  assert.deepEqual([await b.delete('shard-7'), await b.delete('shard-7')], [true, false]);
  await Promise.all(maps.map((map) => map.close()));
  await assert.rejects(async () => a.set('late', 1), { code: 'NODE_CLOSED' });

  const restarted = await Promise.all(voters.map(start));
  assert.equal(await restarted[0].get('starts'), 3);
  assert.deepEqual(restarted[0].peekAll(), [['starts', 3]]);
  await Promise.all(restarted.map((map) => map.close()));
}

class Account {
  balance = 100;

  apply({ amount }) {
    if (amount > this.balance) throw new Error('too little money');
    this.balance -= amount;
    return this.balance;
  }

  snapshot() {
    return [new TextEncoder().encode(String(this.balance))];
  }

  restore([chunk]) {
    this.balance = Number(new TextDecoder().decode(chunk));
  }
}

async function withAccounts(use) {
  const servers = voters.map(() => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const peers = Object.fromEntries(voters.map((id, at) => [id, `http://127.0.0.1:${servers[at].address().port}`]));
  const replicas = await Promise.all(
    voters.map((id, at) => {
      const rpc = new HttpRpcDriver({ peers, listen: 'mounted' });
      servers[at].on('request', rpc.handler);
      const cluster = { name: 'ledger', voters };
      return Replica.start({ ...common, cluster, id, rpc, directory: `./ledger-${id}`, machine: new Account() });
    }),
  );
  await use(replicas);
  await Promise.all(replicas.map((replica) => replica.close()));
  for (const server of servers) server.close().closeAllConnections();
}

async function useStateMachine() {
  await withAccounts(async (replicas) => {
    const [a, b, c] = replicas;
    assert.equal(await a.propose({ amount: 30 }), 70);
    await assert.rejects(b.propose({ amount: 71 }), /too little money/);
    for (const replica of replicas) {
      assert.equal(await replica.read(({ balance }) => balance), 70);
      await replica.takeSnapshot();
    }
    assert.equal(await c.propose({ amount: 5 }), 65);

    const workers = [];
    for (const replica of replicas) void replica.lead(() => void workers.push(replica.id));
    assert.ok(voters.includes(await eventually(() => workers[0])));
  });
  await withAccounts(async ([, b]) => assert.equal(await b.read(({ balance }) => balance), 65));
}

await Promise.all([useMap(), useStateMachine()]);
