// Named shards, leader lookups and draining, with a voter and on JetStream.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool, Voter } from 'graft-election/pool';
import { eventually, nats } from './support.mjs';

async function useShards(name, backend) {
  const join = (member) => Pool.join({ name, member, metadata: { address: `${member}:8080` }, ...backend() });
  const [m1, m2] = [await join('m1'), await join('m2')];
  const served = new Set();
  const serve = async ({ shard, signal, lost }) => {
    assert.ok(lost instanceof AbortSignal);
    served.add(shard);
    await once(signal, 'abort');
  };
  const lead = (pool) => pool.lead({ name: 'tenant', shards: ['acme', 'globex'], maxMoves: 1 }, serve, { retry: true });
  const leading = [lead(m1)];
  const token = await eventually(() => served.size === 2 && m1.fencingToken('tenant.acme'));
  const { member, isSelf, metadata } = await eventually(() => m2.leaderOf('tenant.acme'));
  assert.deepEqual([member, isSelf, metadata.address], ['m1', false, 'm1:8080']);

  leading.push(lead(m2));
  await m1.drain();
  assert.equal(m1.isDraining, true);
  for await (const { election, leader } of m1.watchLeaders(['tenant.acme'])) {
    assert.equal(election, 'tenant.acme');
    if (leader?.member === 'm2') break;
  }
  assert.ok((await eventually(() => m2.fencingToken('tenant.acme'))) > token);
  m1.resume();
  assert.equal(m1.isDraining, false);
  for (const pool of [m1, m2]) pool.setShards('tenant', ['acme', 'initech']);
  await eventually(() => served.has('initech') && ![m1, m2].some((pool) => pool.isLeader('tenant.globex')));
  await Promise.all([m1.close(), m2.close(), ...leading]);
}

const rpc = () => new NatsRpcDriver(nats, { initTimeoutMs: 60_000 });
const voter = await Voter.start({ id: 'v', voters: ['v'], directory: './v', rpc: rpc(), promiseMs: 1_500 });
await Promise.all([
  useShards('with-voters', () => ({ rpc: rpc() })),
  useShards('on-jetstream', () => ({ jetstream: nats, promiseMs: 1_500, initTimeoutMs: 60_000 })),
]);
await voter.close();
