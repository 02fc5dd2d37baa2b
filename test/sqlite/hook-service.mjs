// A replica that proposes each line of its input, and prints its rows whenever a majority has verified them.
import { createInterface } from 'node:readline';
import { NatsRpcDriver } from 'graft-election/nats';
import { Replica } from 'graft-election/replica';
import { SqliteStateMachine } from 'graft-election/sqlite';

const [id, servers, hookFile] = process.argv.slice(2);
const beforeCommand = hookFile ? (await import(hookFile)).hookFor('sql') : undefined;
const migrations = ['CREATE TABLE numbers (value INTEGER PRIMARY KEY)'];
const replica = await Replica.start({
  id,
  cluster: { name: 'sql', voters: ['a', 'b', 'c'] },
  rpc: new NatsRpcDriver({ servers }),
  initialClusterState: 'new',
  directory: `${id}-log`,
  machine: new SqliteStateMachine({ folderOf: () => id, migrations, beforeCommand }),
  timeoutMs: 60_000,
});
process.once('SIGTERM', () => replica.close().then(() => process.exit(0)));

createInterface({ input: process.stdin }).on('line', (line) => replica.propose(JSON.parse(line)).catch(console.error));

function printRows(db) {
  const { counts, verifiedIndex, appliedIndex } = replica.status().replica;
  if (counts && verifiedIndex >= appliedIndex)
    console.log(`rows ${db.sql('SELECT value FROM numbers').pluck().all()}.`);
}
setInterval(() => replica.read(printRows).catch(() => undefined), 100);
