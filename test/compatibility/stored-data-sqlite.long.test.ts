// The SQLite databases, logs and backups of releases give the same rows, with their times and random values.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ensureSqlite } from '../../scripts/ensure-sqlite.mjs';
import { Replica, restoreSnapshot } from '../../src/host/index.js';
import { SqliteStateMachine } from '../../src/sqlite/index.js';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.js';
import { FIXTURES, SAMPLES_9D60578C, setWallClockBack, UnpackedSample } from './stored-data-fixtures.js';

const driver = await ensureSqlite();
const sample = SAMPLES_9D60578C.sqlite;
const [first, second] = sample.migrations;

setWallClockBack();

function start(files: UnpackedSample, migrations: readonly string[]) {
  return Replica.start({
    id: 'a',
    cluster: { name: 'notes', voters: ['a'] },
    rpc: new MockRpcDriver(new MemoryNetwork()),
    directory: files.path('a'),
    machine: new SqliteStateMachine({ driver, folderOf: () => files.path('a-db'), migrations }),
    timeoutMs: 40_000,
  });
}

async function readTables(files: UnpackedSample, migrations: readonly string[]) {
  await using replica = await start(files, migrations);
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

test.concurrent('a log with lists of statements replays to the same values and checksum', async () => {
  const expected = JSON.parse(await readFile(join(FIXTURES, 'stored-sqlite-lists/expected.json'), 'utf8'));
  await using files = await UnpackedSample.of({ file: 'stored-sqlite-lists/log.tar.gz' });
  await using replica = await start(files, expected.migrations);
  const column = (text: string) => replica.read((db) => db.sql<string>(text).pluck().all());
  expect(await column('SELECT quote(value) FROM items ORDER BY id')).toEqual(expected.values);
  const [bookmark] = await column('SELECT bookmark FROM graft');
  expect(bookmark.split(':')[6]).toBe(expected.outcomes);
});
