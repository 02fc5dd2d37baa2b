import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { EtcdCluster, GraftCluster, reasonAgainstEtcd, rowsBeside } from './membership/clusters.mjs';
import { Load, longestPause } from './membership/load.mjs';
import { median } from './statistics.mjs';

const PROBE_INTERVAL_MS = 10;

/** Changes the members of `graft kv` and then of etcd, with the same state and the same load. */
export const membership = {
  name: 'membership',
  about: 'graft kv beside etcd, 100 MB and 16 writers: 1 to 3 to 5 to 3, a dead machine replaced, the leader removed',
  async run({ library, tiny, progress }) {
    const load = (path) => import(pathToFileURL(join(library.folder, path)).href);
    const { ClusterClient } = await load('client/index.js');
    const { HttpInquirer } = await load('transport/http/index.js');
    const { checkHistory } = await load('testing/index.js');
    const main = join(library.folder, 'cli/main.js');
    const options = { tiny, checkHistory, progress };
    const ours = await measure(new GraftCluster({ main, ClusterClient, HttpInquirer }), options);
    const why = reasonAgainstEtcd(tiny);
    const etcd = why ? undefined : await measure(new EtcdCluster(), options);
    const row = rowsBeside(ours, etcd);
    const rows = [
      row('failed writes', 'failed', '', 0),
      row('registers whose history is not linearizable', 'violations', '', 0),
      row('commands for 1 to 3 to 5', 'growCommands', '', 0),
      row('commands for 5 to 3', 'shrinkCommands', '', 1),
      row('commands to replace a dead machine by a new id', 'replaceCommands', '', 1),
      { ...row('from starting a node until it votes, median', 'joinMs', 'ms'), samples: ours.joins },
      row(
        'removing the leader: the longest pause between commits',
        'pauseMs',
        'ms',
        Math.min(100, (etcd?.pauseMs ?? 500) / 5),
      ),
    ];
    const method = 'etcd is called through its JSON gateway, and its leader is removed without `move-leader` before';
    return { rows, notes: [why ? `etcd is left out: ${why}` : method] };
  },
};

async function measure(cluster, { tiny, checkHistory, progress }) {
  const load = new Load(cluster.store, { writers: tiny ? 2 : 16, pauseMs: tiny ? 10 : 0 });
  const joinMs = [];
  const settle = () => load.commits(tiny ? 5 : 500);
  const start = async (id) => {
    progress(`${cluster.constructor.name}: ${id} joins`);
    joinMs.push(await cluster.start(id));
    await load.route(cluster.portsWithout());
    await settle();
  };
  const commandsFor = async (change) => {
    const before = cluster.commands;
    await change();
    return cluster.commands - before;
  };
  /** Routes the writers away from `count` followers, and returns their ids. */
  const drainFollowers = async (count) => {
    const leader = await cluster.leader();
    const ids = [...cluster.members.keys()].filter((id) => id !== leader).slice(-count);
    await load.route(cluster.portsWithout(...ids));
    return ids;
  };
  try {
    await cluster.start('a');
    await cluster.fill(tiny ? 2 : 1_000);
    await load.route(cluster.portsWithout());
    await settle();
    const growCommands = await commandsFor(async () => {
      for (const id of ['b', 'c', 'd', 'e']) await start(id);
    });
    const shrinkCommands = await commandsFor(async () => cluster.remove(...(await drainFollowers(2))));
    const replaceCommands = await commandsFor(async () => {
      const [dead] = await drainFollowers(1);
      await cluster.kill(dead);
      await cluster.remove(dead);
      await start('f');
    });
    const pauseMs = await removeLeader(cluster, load, settle);
    await load.stop();
    const outcome = { failed: load.failures.length, violations: load.violations(checkHistory).length };
    return {
      ...outcome,
      growCommands,
      shrinkCommands,
      replaceCommands,
      pauseMs,
      joinMs: median(joinMs),
      joins: joinMs.length,
    };
  } finally {
    await Promise.all([load.stop(), cluster.close()]);
  }
}

/**
 * Resolves with the longest time between two commits. A writer whose request went to the old leader may wait for a timeout
 * while the cluster has long recovered, so probes that do not wait for each other are sent as well.
 */
async function removeLeader(cluster, load, settle) {
  const leader = await cluster.leader();
  const ports = cluster.portsWithout(leader);
  await load.route(ports);
  await settle();
  const first = load.commitTimes.length - 1;
  const probed = [];
  const probe = () => cluster.store.put(ports[0], 'probe', 'x').then(() => probed.push(performance.now()));
  const timer = setInterval(() => probe().catch(() => undefined), PROBE_INTERVAL_MS);
  try {
    await cluster.remove(leader);
    await cluster.leader();
    await settle();
  } finally {
    clearInterval(timer);
  }
  return longestPause([...load.commitTimes.slice(first), ...probed]);
}
