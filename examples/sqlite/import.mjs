// Turns an SQLite file into a backup, from which a cluster or a group can be restored: `node import.mjs app.db app.snapshot todos`.
// The last argument is the name of the cluster. The file is not changed, and the backup leaves out its free pages.
import { existsSync } from 'node:fs';
import { mkdtemp, open, rename, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import Database from 'better-sqlite3';
import { Replica, verifySnapshot } from 'graft-election/replica';
import { SqliteStateMachine } from 'graft-election/sqlite';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

const [source, backup, name] = process.argv.slice(2);
if (name === undefined) {
  console.error('usage: node import.mjs DATABASE BACKUP CLUSTER');
  process.exit(2);
}
if (existsSync(backup)) {
  console.error(`${backup} exists: give the backup a new name`);
  process.exit(1);
}

/** Copies the database with its rowids, and adds the table in which a replica keeps its position in the log. */
function copyTo(file) {
  const original = new Database(source, { readonly: true });
  original.prepare('VACUUM INTO ?').run(file);
  original.close();
  const copy = new Database(file);
  const isFromReplica = copy.prepare("SELECT name FROM pragma_table_info('graft')").pluck().all().join() === 'bookmark';
  if (isFromReplica) copy.exec('DROP TABLE graft');
  copy.exec('CREATE TABLE graft (bookmark TEXT); INSERT INTO graft VALUES (NULL)').close();
}

const folder = await mkdtemp(`${backup}-`);
let replica;
try {
  copyTo(join(folder, 'state.db'));
  // This replica must never serve: its log lacks the imported rows, so a member that it filled would lack them too.
  replica = await Replica.start({
    cluster: { name, voters: ['import'] },
    id: 'import',
    rpc: new MockRpcDriver(new MemoryNetwork()),
    directory: join(folder, 'log'),
    initialClusterState: 'new', // only because this directory is temporary: a service needs graft init instead
    machine: new SqliteStateMachine({
      folderOf: () => folder,
      driver: createRequire(import.meta.url).resolve('better-sqlite3'),
    }),
  });
  await replica.election.untilLeader();
  const temporary = join(folder, 'backup');
  await writeFile(temporary, await replica.snapshot(), { mode: 0o600, flush: true });
  await verifySnapshot(temporary);
  await rename(temporary, backup);
  const parent = await open(dirname(backup));
  await parent.sync().finally(() => parent.close());
} finally {
  await replica?.close();
  await rm(folder, { recursive: true });
}
