// A service with a ReplicaHost. It writes new keys to two groups and leaves a third idle. Each process also creates a
// group of its own, so that every mix of builds changes the catalogue.
import { setTimeout } from 'node:timers/promises';
import { ReplicaHost, ReplicatedMap } from 'graft-election/replica';
import {
  createDriver,
  followOrders,
  orders,
  report,
  reportError,
  serve,
  settings,
  snapshotPeriodically,
  work,
} from './service.mjs';

const SHARED = ['main', 'busy', 'idle'];

const { id, voters, path } = settings;
const host = await ReplicaHost.start({
  cluster: { name: 'shop', voters },
  id,
  directory: path,
  rpc: await createDriver(),
  // The test chooses the leader.
  balance: false,
  handler: { asyncError: reportError },
  async start(options, name) {
    const map = await ReplicatedMap.start(options);
    if (SHARED.includes(name)) map.replica.lead((leadership) => work(name, leadership)).catch(reportError);
    return map;
  },
});
serve(host);
void followOrders(async (to) => {
  const elections = [host.election, host.peek('main')?.replica.election];
  await Promise.all(elections.map((election) => election?.isLeader() && election.transfer({ to })));
});

const written = ['main', 'busy', `own-${process.pid}`];
for (let count = 1; host.election.state !== 'CLOSED'; count++) {
  await (orders().isLoadOver ? reportValues() : write(written[count % written.length], count)).catch(reportError);
  await setTimeout(30);
}

async function write(name, value) {
  if (host.peek('idle') === undefined) await host.open('idle');
  const key = `${id}/${process.pid}/${value}`;
  const map = await host.open(name);
  await map.set(key, value);
  report({ kind: 'written', key: `${name}/${key}`, value });
  await snapshotPeriodically(map.replica, value);
}

async function reportValues() {
  const values = {};
  for (const name of await host.names()) {
    const map = await host.open(name);
    // A linearizable read of any key brings this replica up to date.
    await map.get('any');
    for (const [key, value] of map.peekAll()) values[`${name}/${key}`] = value;
  }
  report({ kind: 'values', values });
  await setTimeout(200);
}
