import { join } from 'node:path';
import { builtEtcd } from './go/build.mjs';
import { startClient } from './kv/clients.mjs';
import { BareServers, Etcd, KvOverHttp, KvOverNats } from './kv/systems.mjs';
import { median } from './statistics.mjs';

const OURS = ['over NATS', 'over HTTP'];
const FLOOR = 'bare node:http';
/** For each number of outstanding requests, the least ratio of our rate to etcd's. */
const AIMS = {
  writes: { 1: 1, 16: 1.25, 256: 1.5 },
  reads: { 1: 1.25, 16: 1.5, 256: 1.5 },
};
const FULL = { keys: 1_000, warmUpMs: { 256: 2_000, 16: 1_500, 1: 4_000 }, turns: 5, turnMs: 750 };
const TINY = { keys: 6, warmUpMs: {}, turns: 1, turnMs: 20 };

/** Measures `graft kv` as its clients see it. All systems are running, and take turns. */
export const kv = {
  name: 'kv',
  about:
    '3 nodes of graft kv beside etcd, a Go client on all three, values of 256 bytes: writes and linearizable reads',
  async run({ library, tiny, progress }) {
    const main = join(library.folder, 'cli/main.js');
    const { client, why: whyNoGo, note } = startClient(tiny);
    const whyNoEtcd = whyNoGo ?? builtEtcd().why;
    const systems = {
      'over NATS': new KvOverNats(main),
      'over HTTP': new KvOverHttp(main),
      ...(!whyNoEtcd && { etcd: new Etcd() }),
      [FLOOR]: new BareServers(),
    };
    try {
      for (const system of Object.values(systems)) await system.start();
      const rows = await measure(systems, client, { ...(tiny ? TINY : FULL), progress });
      const notes = [note, whyNoEtcd && `etcd is left out: ${whyNoEtcd}`];
      return { rows, notes: notes.filter(Boolean) };
    } finally {
      await client.close();
      for (const system of Object.values(systems)) await system.close();
    }
  },
};

async function measure(systems, client, { keys, warmUpMs, turns, turnMs, progress }) {
  const load = async (system, operation, outstanding, ms) => {
    const order = { protocol: system.protocol, ports: system.portsWithout(), keys, valueBytes: 256 };
    const cpuBeforeMs = system.cpuMs();
    const result = await client.load({ ...order, operation, outstanding: Number(outstanding), ms });
    return { ...result, cpuMs: system.cpuMs() - cpuBeforeMs };
  };
  // V8 compiles the path of a request during the first thousands of them.
  for (const [name, system] of Object.entries(systems)) {
    progress(`warming up ${name}`);
    await load(system, 'writes', 16, 0);
    for (const operation of Object.keys(AIMS)) {
      for (const [outstanding, ms] of Object.entries(warmUpMs)) await load(system, operation, outstanding, ms);
    }
  }
  const rows = [];
  for (const [operation, aims] of Object.entries(AIMS)) {
    for (const [outstanding, ratio] of Object.entries(aims)) {
      const title = `${operation}, ${outstanding} outstanding`;
      progress(title);
      const runs = Object.fromEntries(Object.keys(systems).map((name) => [name, []]));
      for (let turn = 0; turn < turns; turn++) {
        for (const name of Object.keys(runs))
          runs[name].push(await load(systems[name], operation, outstanding, turnMs));
      }
      rows.push(...[...OURS, FLOOR].flatMap((name) => rowsOf(name, runs, { title, ratio })));
    }
  }
  return rows;
}

function rowsOf(name, runs, { title, ratio }) {
  const [ours, etcd] = [runs[name], runs.etcd].map((turns) => turns && summaryOf(turns));
  const row = (suffix, key, unit, aim) => ({
    ...{ figure: `${title}, ${name}${suffix}`, value: ours[key], unit, samples: runs[name].length },
    ...(etcd && { beside: { name: builtEtcd().title, value: etcd[key] } }),
    ...(etcd && aim && name !== FLOOR && { aim }),
  });
  return [
    row('', 'rate', 'a second', { atLeast: ratio * etcd?.rate }),
    row(': p50', 'p50Ms', 'ms'),
    row(': p99', 'p99Ms', 'ms', { atMost: etcd?.p99Ms }),
    ...(Number.isNaN(ours.cpuUs) ? [] : [row(': CPU of the servers', 'cpuUs', 'µs each')]),
  ];
}

/** Returns the medians of the turns. Processor time is counted in coarse ticks, so it is summed over all of them. */
function summaryOf(turns) {
  const sum = (key) => turns.reduce((total, turn) => total + turn[key], 0);
  return {
    rate: median(turns.map(({ count, seconds }) => count / seconds)),
    p50Ms: median(turns.map(({ p50Ms }) => p50Ms)),
    p99Ms: median(turns.map(({ p99Ms }) => p99Ms)),
    cpuUs: (1_000 * sum('cpuMs')) / sum('count'),
  };
}
