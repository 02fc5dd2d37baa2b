// A service with a ReplicatedMap. It writes new keys until the test ends the load, and then reports its values.
import { setTimeout } from 'node:timers/promises';
import { ReplicatedMap } from 'graft-election/replica';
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

const { id, voters, path } = settings;
const map = await ReplicatedMap.start({
  cluster: { name: 'owners', voters },
  id,
  directory: path,
  rpc: await createDriver(),
  handler: { asyncError: reportError },
});
const { election } = map.replica;
serve(map);
void followOrders(async (to) => election.isLeader() && (await election.transfer({ to })));
await Promise.all([map.replica.lead((leadership) => work('main', leadership)), useMap()]);

async function useMap() {
  for (let count = 1; election.state !== 'CLOSED'; count++) {
    await (orders().isLoadOver ? reportValues() : write(`${id}/${process.pid}/${count}`, count)).catch(reportError);
    await setTimeout(30);
  }
}

async function write(key, value) {
  await map.set(key, value);
  report({ kind: 'written', key, value });
  await snapshotPeriodically(map.replica, value);
}

async function reportValues() {
  // A linearizable read of any key brings this replica up to date.
  await map.get('any');
  report({ kind: 'values', values: Object.fromEntries(map.peekAll()) });
  await setTimeout(200);
}
