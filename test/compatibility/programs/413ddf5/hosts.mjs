// Three hosts create, move, back up, remove and restore groups. A fourth runs a state machine of its own.
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { Replica, ReplicaHost } from 'graft-election/replica';
import { eventually, replication, rolesOf } from './support.mjs';

async function useMaps() {
  const cluster = { name: 'shop', voters: ['a', 'b', 'c'] };
  const hosts = await Promise.all(
    cluster.voters.map((id) => ReplicaHost.start({ ...replication(id, `./${id}`), cluster })),
  );
  const [a, b, c] = hosts;
  const planOn = (host, name) => eventually(async () => (await host.open(name, { create: false })).get('plan'));
  await (await a.open('acme')).set('plan', 'gold');
  await (await a.open('pinned', { voters: ['a'] })).set('plan', 'free');
  assert.equal(await planOn(b, 'acme'), 'gold');
  assert.deepEqual([b.peek('acme').peek('plan'), b.peek('absent')], ['gold', undefined]);
  assert.deepEqual((await c.names()).sort(), ['acme', 'pinned']);
  assert.deepEqual([a.status().listed, a.status().local], [2, 2]);
  assert.deepEqual(rolesOf(await a.members.list()), { a: 'voter', b: 'voter', c: 'voter' });
  await assert.rejects(c.open('absent', { create: false }), { code: 'UNKNOWN_GROUP' });
  await assert.rejects(c.open('pinned'), { code: 'NOT_HERE' });

  const { groups, missing } = await a.backup('./backup');
  assert.deepEqual([groups.map(({ name }) => name).sort(), missing], [['acme', 'pinned'], []]);
  const snapshot = await buffer(await a.snapshot('acme'));
  await assert.rejects(a.restore('acme', snapshot), { code: 'GROUP_EXISTS' });
  await a.restore('clone', snapshot);
  assert.deepEqual([await b.remove('acme'), await b.remove('acme')], [true, false]);
  const { restored, existing, failed } = await a.restoreAll('./backup');
  assert.deepEqual([restored, existing, failed], [['acme'], ['pinned'], []]);
  await a.move('pinned', { voters: cluster.voters });
  assert.deepEqual(await Promise.all(['acme', 'clone', 'pinned'].map((name) => planOn(c, name))), [
    'gold',
    'gold',
    'free',
  ]);
  await Promise.all(hosts.map((host) => host.close()));
}

class Counter {
  machineVersion = 2;
  total = 0;

  apply(amount) {
    this.total += amount;
    return this.total;
  }

  snapshot() {
    return [Uint8Array.of(this.total)];
  }

  restore([chunk]) {
    this.total = chunk[0];
  }
}

async function useMachines() {
  const cluster = { name: 'counters', voters: ['d'] };
  const start = (options) => Replica.start({ ...options, machine: new Counter() });
  for (const total of [5, 10]) {
    const host = await ReplicaHost.start({ ...replication('d', './d'), cluster, start, maxGroups: 1, balance: false });
    assert.equal(await (await host.open('visits')).propose(5), total);
    await assert.rejects(host.open('second'), { code: 'TOO_MANY_GROUPS' });
    await host.close();
  }
}

await Promise.all([useMaps(), useMachines()]);
