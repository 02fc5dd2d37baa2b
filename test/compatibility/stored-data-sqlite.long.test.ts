// The SQLite database, log and backup of release 0.5 give the same rows, with their times and random values.
import { expect, test } from 'vitest';
import { ensureSqlite } from '../../scripts/ensure-sqlite.mjs';
import { Replica, restoreSnapshot } from '../../src/host/index.js';
import { SqliteStateMachine } from '../../src/sqlite/index.js';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.js';
import { SAMPLES_9D60578C, setWallClockBack, UnpackedSample } from './stored-data-fixtures.js';

const driver = await ensureSqlite();
const sample = SAMPLES_9D60578C.sqlite;
const [first, second] = sample.migrations;

setWallClockBack();

async function readTables(files: UnpackedSample, migrations: readonly string[]) {
  await using replica = await Replica.start({
    id: 'a',
    cluster: { name: 'notes', voters: ['a'] },
    rpc: new MockRpcDriver(new MemoryNetwork()),
    directory: files.path('a'),
    machine: new SqliteStateMachine({ driver, folderOf: () => files.path('a-db'), migrations }),
    timeoutMs: 40_000,
  });
  return await replica.read((db) => {
    const names = db
      .sql("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'graft%'")
      .pluck()
      .all();
    return Object.fromEntries(names.map((name) => [name, db.sql(`SELECT * FROM ${name} ORDER BY id`).all()]));
  });
}

test.concurrent('the log replays a migration that the program lacks, and its commands and rejections', async () => {
  await using files = await UnpackedSample.of(sample);
  expect(await readTables(files, [first])).toEqual(sample.tables);
});

// Running the second again would give the author another random token.
test.concurrent('of three migrations, only the new one runs', async () => {
  await using files = await UnpackedSample.of(sample);
  const third = 'CREATE TABLE tags (id INTEGER PRIMARY KEY); INSERT INTO tags VALUES (7)';
  expect(await readTables(files, [first, second, third])).toEqual({ ...sample.tables, tags: [{ id: 7 }] });
});

test.concurrent('the backup restores to the same rows', async () => {
  await using files = await UnpackedSample.of(sample);
  await Promise.all([files.empty('a'), files.empty('a-db')]);
  await restoreSnapshot({ file: files.path('backup.snapshot'), directory: files.path('a'), id: 'a' });
  expect(await readTables(files, [first])).toEqual(sample.tables);
});
