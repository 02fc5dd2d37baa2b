// The map's listings, transactions, expiry and watchers; changes of members; backups and recovery.
import assert from 'node:assert/strict';
import { createWriteStream, readFileSync } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { ClusterClient } from 'graft-election/client';
import { NatsInquirer } from 'graft-election/nats';
import {
  forceNewCluster,
  mapScheduleStore,
  ReplicatedMap,
  restoreSnapshot,
  verifySnapshot,
} from 'graft-election/replica';
import { eventually, nats, replication, rolesOf } from './support.mjs';

const start = (name, id, options) =>
  ReplicatedMap.start({ ...replication(id, `./${name}-${id}`), cluster: { name, voters: [id] }, ...options });

async function useMap() {
  const map = await start('flags', 'a', { maxBytes: 2 ** 24, historyBytes: 2 ** 20 });
  for (const key of ['jobs/2', 'jobs/1', 'other']) await map.set(key, 1);
  const first = await map.list({ prefix: 'jobs/', limit: 1 });
  const second = await map.list({ prefix: 'jobs/', after: first.next });
  assert.deepEqual(
    [...first.entries, ...second.entries].map(({ key }) => key),
    ['jobs/1', 'jobs/2'],
  );
  assert.deepEqual([second.next, map.usage().keys, map.usage().maxBytes], [undefined, 3, 2 ** 24]);
  assert.equal(await map.update('other', async (count) => count + 1), 2);

  const lock = {
    conditions: [{ key: 'lock', version: 0 }],
    writes: [
      { key: 'lock', value: 'a', ttlMs: 3_600_000 },
      { key: 'other', delete: true },
    ],
  };
  const { succeeded, version } = await map.transaction(lock);
  assert.deepEqual([succeeded, await map.get('other')], [true, undefined]);
  const { conflicts } = await map.transaction(lock);
  assert.deepEqual([conflicts[0].key, conflicts[0].version], ['lock', version]);
  assert.ok((await map.getEntry('lock')).expiresAtMs > Date.now());
  assert.equal(await map.renew('lock', { ttlMs: 100, version }), true);
  const values = [];
  for await (const { changes } of map.watch({ prefix: 'lock', after: first.version })) {
    if (values.push(...changes.map(({ value }) => value)) === 2) break;
  }
  assert.deepEqual(values, ['a', undefined]);

  let runs = 0;
  const scheduling = map.replica.schedule('tick', '* * * * * *', () => runs++, { store: mapScheduleStore(map) });
  await eventually(() => runs > 0);
  assert.notEqual(await map.get('schedules/tick'), undefined);
  await Promise.all([map.close(), scheduling]);
}

async function changeMembers() {
  const joining = { cluster: { name: 'owners' }, join: true };
  const a = await start('owners', 'a');
  await a.set('shard', 'a');
  const [b, c] = await Promise.all([
    start('owners', 'b', joining),
    start('owners', 'c', { ...joining, role: 'learner' }),
  ]);
  const client = new ClusterClient({ cluster: 'owners', inquirer: new NatsInquirer(nats) });
  const untilRoles = (roles) =>
    eventually(async () => {
      for (const { members } of [b.replica, client]) assert.deepEqual(rolesOf(await members.list()), roles);
      return true;
    });
  // A change is refused while a voter is slow, and can be repeated.
  const change = (call) => eventually(() => call().then(() => true));
  await untilRoles({ a: 'voter', b: 'voter', c: 'learner' });
  assert.equal(await c.get('shard'), 'a');
  await change(() => b.replica.members.promote('c'));
  await untilRoles({ a: 'voter', b: 'voter', c: 'voter' });
  await change(() => client.members.demote('c'));
  await untilRoles({ a: 'voter', b: 'voter', c: 'learner' });
  await c.close();
  await change(() => b.replica.members.remove('c'));
  await change(() => a.replica.leave());
  await untilRoles({ b: 'voter' });
  await assert.rejects(b.replica.members.promote('nobody'), { code: 'UNKNOWN_MEMBER' });
  assert.equal(await b.get('shard'), 'a');
  await Promise.all([b.close(), client.close()]);
}

async function recover() {
  const map = await start('stock', 'a');
  await map.set('apples', 5);
  const { version } = await map.getEntry('apples');
  await pipeline(await map.snapshot(), createWriteStream('stock.snapshot'));
  await map.set('apples', 6);
  const { term } = map.replica.election;
  await map.close();

  const { name, members } = await verifySnapshot('stock.snapshot');
  assert.deepEqual([name, members], ['stock', ['a']]);
  await assert.rejects(verifySnapshot(readFileSync('stock.snapshot').subarray(0, 50)), { code: 'BACKUP_CORRUPT' });
  await restoreSnapshot({ file: 'stock.snapshot', directory: './drill-x', id: 'x', name: 'drill' });
  assert.equal((await forceNewCluster({ directory: './stock-a' })).id, 'a');
  const [restored, forced] = await Promise.all([start('drill', 'x'), start('stock', 'a')]);
  assert.deepEqual([await restored.get('apples'), await forced.get('apples')], [5, 6]);
  assert.ok((await restored.getEntry('apples')).version > version);
  assert.ok(forced.replica.election.term > term);
  await Promise.all([restored.close(), forced.close()]);
}

await Promise.all([useMap(), changeMembers(), recover()]);
