// Replicated SQLite: lists of statements as transactions, with blobs, big integers and raw rows.
import assert from 'node:assert/strict';
import { Replica } from 'graft-election/replica';
import { type SqliteCommand, SqliteStateMachine } from 'graft-election/sqlite';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

const migrations = [
  'CREATE TABLE stock (item, count); CREATE TABLE orders (id PRIMARY KEY, item); CREATE TABLE files (content, hash)',
];
const shop: Replica<SqliteCommand, unknown, SqliteStateMachine<SqliteCommand>> = await Replica.start({
  id: 'a',
  cluster: { name: 'shop', voters: ['a'] },
  rpc: new MockRpcDriver(new MemoryNetwork()),
  directory: './shop-log',
  timeoutMs: 90_000,
  machine: new SqliteStateMachine<SqliteCommand>({ folderOf: () => './shop-db', migrations }),
});

const order = (id: string): SqliteCommand => [
  ['UPDATE stock SET count = count - 1 WHERE item = ? AND count > 0', 'tea'],
  { sql: 'INSERT INTO orders SELECT ?, ? WHERE changes() = 1', params: [id, 'tea'] },
];
assert.equal(await shop.propose(['INSERT INTO stock VALUES (?, ?)', 'tea', 2]), 1);
assert.deepEqual(await shop.propose(order('first')), [1, 1]);
// The violated constraint undoes the update too, so one item is left.
await assert.rejects(shop.propose(order('first')), /UNIQUE/);
assert.deepEqual(await shop.propose(order('second')), [1, 1]);
assert.deepEqual(await shop.propose(order('third')), [0, 0]);

const hash = 2n ** 53n + 1n;
const results = await shop.propose([
  ['INSERT INTO files VALUES (?, ?) RETURNING hash', Uint8Array.of(0, 255), hash],
  { sql: 'SELECT hex(content), length(content) FROM files', raw: true },
]);
assert.deepEqual(results, [[{ hash }], [['00FF', 2]]]);
await shop.close();
