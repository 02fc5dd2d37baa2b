// Replicated SQLite: `beforeCommand` sees and skips commands, and a statement says whether it writes.
import assert from 'node:assert/strict';
import { Replica } from 'graft-election/replica';
import { type SqliteCommand, SqliteStateMachine } from 'graft-election/sqlite';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

const [table, insert, select] = ['CREATE TABLE notes (text)', 'INSERT INTO notes VALUES (?)', 'SELECT text FROM notes'];
const seen = new Map<number, unknown>();
const notes: Replica<SqliteCommand, unknown, SqliteStateMachine<SqliteCommand>> = await Replica.start({
  id: 'a',
  cluster: { name: 'notes', voters: ['a'] },
  rpc: new MockRpcDriver(new MemoryNetwork()),
  directory: './notes-log',
  timeoutMs: 90_000,
  machine: new SqliteStateMachine<SqliteCommand>({
    folderOf: () => './notes-db',
    migrations: [table],
    beforeCommand(command, { index }) {
      seen.set(index, command);
      if (JSON.stringify(command).includes('endless')) throw new Error('skipped');
    },
  }),
});

await notes.propose([[insert, 'kept']]);
await assert.rejects(notes.propose([insert, 'endless']), /skipped/);
assert.deepEqual(
  [...seen.values()],
  [{ position: 0, sql: table }, [{ sql: insert, params: ['kept'] }], [insert, 'endless']],
);
assert.deepEqual(await notes.read((db) => db.sql(select).pluck().all()), ['kept']);
assert.deepEqual(await notes.read((db) => [select, insert].map((text) => db.sql(text).readonly)), [true, false]);
await notes.close();
