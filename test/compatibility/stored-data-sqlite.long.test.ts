// The SQLite databases, logs and backups of releases give the same rows, with their times and random values.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ensureSqlite } from '../../scripts/ensure-sqlite.mjs';
import { Replica, restoreSnapshot } from '../../src/replica/index.ts';
import { SqliteStateMachine } from '../../src/sqlite/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import {
  EVENTUALLY,
  FIXTURES,
  Running,
  SAMPLES_9D60578C,
  SAMPLES_23BC9617,
  setWallClockBack,
  UnpackedSample,
} from './stored-data-fixtures.ts';

const driver = await ensureSqlite();
const sample = SAMPLES_9D60578C.sqlite;
const [first, second] = sample.migrations;

setWallClockBack();

function start(
  files: UnpackedSample,
  migrations: readonly string[],
  { id = 'a', voters = ['a'], network = new MemoryNetwork() } = {},
) {
  return Replica.start({
    id,
    cluster: { name: 'notes', voters },
    rpc: new MockRpcDriver(network),
    directory: files.path(id),
    machine: new SqliteStateMachine({ driver, folderOf: () => files.path(`${id}-db`), migrations }),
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

// Release 0.6 has applied the lists to the databases of a and b. This code applies them to that of c.
test.concurrent('a replica that replays the lists of 0.6 gets the values and checksums of the others', async () => {
  const lists = SAMPLES_23BC9617.lists;
  const [voters, network] = [['a', 'b', 'c'], new MemoryNetwork()];
  await using files = await UnpackedSample.of(lists);
  await using replicas = new Running<Awaited<ReturnType<typeof start>>>();
  for (const id of voters) replicas.add(await start(files, lists.migrations, { id, voters, network }));
  for (const replica of replicas.all) {
    const rows = await replica.read((db) => db.sql('SELECT name, quote(value) FROM cells').raw().all());
    expect(Object.fromEntries(rows)).toEqual(lists.cells);
  }
  const [, , c] = replicas.all;
  const { appliedIndex } = c.status().replica;
  await vi.waitFor(() => expect(c.status().replica.verifiedIndex).toBeGreaterThanOrEqual(appliedIndex), EVENTUALLY);
});
