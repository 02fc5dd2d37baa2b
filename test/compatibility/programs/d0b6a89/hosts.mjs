// Hosts place a group by `copies`, serve calls for it everywhere, move it with `graft groups`, and back up the whole cluster.
import assert from 'node:assert/strict';
import { ReplicaHost } from 'graft-election/replica';
import { eventually, graftJson, replication } from './support.mjs';

const cluster = { name: 'shop', voters: ['a', 'b', 'c'] };
async function serve(map, { plan }) {
  if (plan === 'unknown') throw new Error('no such plan');
  if (plan !== undefined) await map.set('plan', plan);
  return await map.get('plan');
}
const hosts = await Promise.all(
  cluster.voters.map((id) =>
    ReplicaHost.start({ ...replication(id, `./${id}`), cluster, copies: 1, zone: `zone-${id}`, serve }),
  ),
);
assert.equal(await eventually(() => hosts[0].call('acme', { plan: 'gold' })), 'gold');
const { target } = await hosts[0].locate('acme');
assert.equal(target.length, 1);
const other = hosts.find(({ id }) => id !== target[0]);
assert.equal(await eventually(() => other.call('acme', {})), 'gold');
await assert.rejects(other.open('acme'), { code: 'NOT_HERE', hosts: target });
await assert.rejects(
  other.call('acme', { plan: 'unknown' }),
  ({ code, cause }) => code === 'CALL_FAILED' && cause.message === 'no such plan',
);
await eventually(() => other.status().hosts.every(({ id, zone }) => zone === `zone-${id}`));

const { groups, missing } = await other.backup('./backup');
assert.deepEqual([groups.map(({ name }) => name), missing], [['acme'], []]);
await graftJson(['snapshot', 'verify', './backup']);

const moved = await eventually(() => graftJson(['groups', 'move', 'acme', '--copies', '3', '--cluster', 'shop']));
assert.deepEqual([moved.policy, moved.target.toSorted()], [{ copies: 3 }, cluster.voters]);
assert.equal(await eventually(async () => (await other.open('acme')).get('plan')), 'gold');
await Promise.all(hosts.map((host) => host.close()));
