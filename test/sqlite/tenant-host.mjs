// A host with an SQLite database for each tenant, in the working directory. It runs the given steps, and prints their results.
import { rmSync, writeSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout } from 'node:timers/promises';

const {
  library,
  driver,
  steps,
  hasId,
  idSeparator = '.',
  killAt,
  unknownTenant,
  slowTenant,
} = JSON.parse(process.argv[2]);
const load = createRequire(`${library}/package.json`);
const { Replica, ReplicaHost } = load('graft-election/replica');
const { SqliteStateMachine } = load('graft-election/sqlite');
const { MemoryNetwork, MockRpcDriver } = load('graft-election/testing');

const pathOf = (id, name) => `tenants/${name.toLowerCase()}${hasId === true || hasId === name ? idSeparator + id : ''}`;
const reach = (point) => point === killAt && process.kill(process.pid, 'SIGKILL');
let deletions = 0;
const kept = new Promise((resolve) => {
  process.on('warning', ({ message }) => message.includes('was not called') && resolve());
});
const host = await ReplicaHost.start({
  id: 'a',
  cluster: { name: 'shop', voters: ['a'] },
  rpc: new MockRpcDriver(new MemoryNetwork()),
  initialClusterState: 'new',
  directory: 'host',
  timings: { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 30 },
  handler: { asyncError: ({ message }) => message.includes('belongs to log') && reach('refused') },
  start(options, name) {
    if (name === unknownTenant) throw new Error('there is no such tenant');
    if (name === slowTenant) return new Promise(() => undefined);
    const machine = new SqliteStateMachine({
      driver,
      migrations: ['CREATE TABLE orders (item)'],
      folderOf: (id) => pathOf(id, name),
    });
    return Replica.start({ ...options, machine });
  },
  deleteDatabase(id, name) {
    reach('delete');
    rmSync(`${pathOf(id, name)}/state.db`, { force: true });
    reach('halfway');
    rmSync(pathOf(id, name), { recursive: true, force: true });
    reach('deleted');
    deletions += 1;
  },
});

const STEPS = {
  async insert(name) {
    const replica = await host.open(name);
    await replica.propose(["INSERT INTO orders VALUES ('tea')"]);
    await replica.takeSnapshot();
  },
  count: async (name) => (await host.open(name)).read((db) => db.sql('SELECT * FROM orders').all().length),
  backup: async () => void (await host.backup('backup')),
  restore: async () => (await host.restoreAll('backup', { replace: true })).failed[0]?.code ?? 'restored',
  remove: async (name) => void (await host.remove(name)),
  moveAway: async (name) => rmSync(pathOf('', name), { recursive: true }),
  untilKept: () => kept,
  untilKilled: () => new Promise(() => undefined),
  untilDeleted: async () => {
    while (deletions === 0) await setTimeout(10);
  },
};

for (const [step, argument] of steps.map((text) => text.split(' '))) {
  const result = await STEPS[step](argument).catch((error) => error.code ?? error);
  if (result !== undefined) writeSync(1, `${result}\n`);
}
await host.close();
