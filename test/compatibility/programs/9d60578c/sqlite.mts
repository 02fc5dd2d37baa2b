// Replicated SQLite: single statements, a transaction in `execute`, and a restart with a further migration.
import assert from 'node:assert/strict';
import { Replica } from 'graft-election/replica';
import { type SqliteOptions, SqliteStateMachine, type SqliteStatement } from 'graft-election/sqlite';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

function replication(name: string, initialClusterState: 'new' | 'existing') {
  const [cluster, rpc] = [{ name, voters: ['a'] }, new MockRpcDriver(new MemoryNetwork())];
  return { id: 'a', cluster, rpc, directory: `./${name}-log`, timeoutMs: 90_000, initialClusterState };
}

const database = (name: string, migrations: string[]): SqliteOptions => ({
  folderOf: () => `./${name}-db`,
  migrations,
});

const TODOS = 'CREATE TABLE todos (id INTEGER PRIMARY KEY, title TEXT UNIQUE, created TEXT DEFAULT CURRENT_TIMESTAMP)';
const first = await Replica.start({
  ...replication('todos', 'new'),
  machine: new SqliteStateMachine(database('todos', [TODOS])),
});
assert.equal(await first.propose(['INSERT INTO todos (title) VALUES (?)', 'one']), 1);
assert.deepEqual(await first.propose(['INSERT INTO todos (title) VALUES (?) RETURNING id', 'two']), [{ id: 2 }]);
await assert.rejects(first.propose(['INSERT INTO todos (title) VALUES (?)', 'one']), /UNIQUE/);
await assert.rejects(first.propose(['VACUUM']), { code: 'INVALID_VALUE' });
await first.close();

const machine = new SqliteStateMachine(database('todos', [TODOS, 'ALTER TABLE todos ADD done INTEGER DEFAULT 0']));
const second = await Replica.start({ ...replication('todos', 'existing'), machine });
const titles: string[] = await second.read((db) => {
  const open: SqliteStatement<{ title: string }> = db.sql('SELECT title FROM todos WHERE done = ? ORDER BY id');
  return open.all(0).map(({ title }) => title);
});
assert.deepEqual(titles, ['one', 'two']);
await second.close();

class Shop extends SqliteStateMachine<{ item: string }, number> {
  override execute({ item }: { item: string }): number {
    const { lastInsertRowid } = this.sql('INSERT INTO orders (item) VALUES (?)').run(item);
    const { changes } = this.sql('UPDATE stock SET count = count - 1 WHERE item = ? AND count > 0').run(item);
    if (changes === 0) throw new Error(`${item} is sold out`);
    return Number(lastInsertRowid);
  }
}

const SHOP = "CREATE TABLE orders (item); CREATE TABLE stock (item, count); INSERT INTO stock VALUES ('tea', 1)";
const shop = await Replica.start({ ...replication('shop', 'new'), machine: new Shop(database('shop', [SHOP])) });
const order: number = await shop.propose({ item: 'tea' });
await assert.rejects(shop.propose({ item: 'tea' }), /sold out/);
assert.deepEqual(await shop.read((db) => db.sql('SELECT rowid FROM orders').pluck().all()), [order]);
await shop.close();
