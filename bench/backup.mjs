import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { EtcdCluster, GraftCluster, reasonAgainstEtcd, rowsBeside } from './membership/clusters.mjs';
import { Load, longestPause } from './membership/load.mjs';
import { median } from './statistics.mjs';

/** Both systems are driven as an operator would: by their commands, with default settings, and over HTTP. */
export const backup = {
  name: 'backup',
  about:
    'graft kv beside etcd, with 100 MB and 16 writers: a backup under load, and a restore until three voters commit',
  async run({ library, tiny, progress }) {
    const { checkHistory } = await import(pathToFileURL(join(library.folder, 'testing/index.js')).href);
    const options = { tiny, checkHistory, progress };
    const ours = await measure(new GraftCluster({ main: join(library.folder, 'cli/main.js') }), options);
    const why = reasonAgainstEtcd(tiny);
    const etcd = why ? undefined : await measure(new EtcdCluster(), options);
    const row = rowsBeside(ours, etcd);
    const rows = [
      row('a backup under load', 'backupMs', 'ms', etcd?.backupMs),
      row('size of the backup', 'megabytes', 'MB'),
      row('longest pause between commits during backups', 'pauseMs', 'ms'),
      row('elections during backups', 'elections', '', 0),
      row('failed writes during backups', 'failures', '', 0),
      row('registers whose history is not linearizable', 'violations', '', 0),
      row('a restore until three voters commit', 'restoreMs', 'ms', etcd?.restoreMs),
      row('of that, the restore command', 'commandMs', 'ms'),
      row('of term and version, how many fell', 'fallen', '', 0),
    ];
    return { rows, notes: why ? [`etcd is left out: ${why}`] : [] };
  },
};

async function measure(cluster, { tiny, checkHistory, progress }) {
  progress(cluster.constructor.name);
  const load = new Load(cluster.store, { writers: tiny ? 2 : 16, pauseMs: tiny ? 10 : 0 });
  try {
    await cluster.found();
    await cluster.fill(tiny ? 2 : 1_000);
    await cluster.untilAllCommit();
    const [first] = cluster.members.values();
    const before = await cluster.put(first, 'before-the-backup');
    await load.route(cluster.portsWithout());
    const times = [];
    for (let round = 0; round < (tiny ? 1 : 3); round++) {
      await sleep(tiny ? 0 : 1_000);
      times.push(await timed(() => cluster.save()));
    }
    await load.stop();
    const lost = await cluster.put(first, 'after-the-backup');
    await cluster.loseAll();

    const commandMs = await timed(() => cluster.restore());
    const startMs = await timed(() => cluster.startAll());
    const restored = await cluster.put(first, 'after-the-restore');
    return {
      backupMs: median(times),
      megabytes: statSync(cluster.backupFile).size / 1e6,
      pauseMs: longestPause(load.commitTimes),
      elections: lost.term - before.term,
      failures: load.failures.length,
      violations: load.violations(checkHistory).length,
      restoreMs: commandMs + startMs,
      commandMs,
      fallen: Number(restored.version <= lost.version) + Number(restored.term < lost.term),
    };
  } finally {
    await Promise.all([load.stop(), cluster.close()]);
  }
}

async function timed(action) {
  const begunMs = performance.now();
  await action();
  return performance.now() - begunMs;
}
