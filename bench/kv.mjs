import { join } from 'node:path';
import { builtEtcd } from './go/build.mjs';
import { startClient } from './kv/clients.mjs';
import { measureCrowd, measureWatchers } from './kv/crowds.mjs';
import { BareServers, Etcd, FloorServers, KvOverHttp, KvOverNats } from './kv/systems.mjs';
import { inTurns, median } from './statistics.mjs';

export const KV_CASES = ['rates', 'watchers', 'crowd'];
const OURS = ['over NATS', 'over HTTP'];
/** For each number of outstanding requests, the least ratio of our rate to etcd's, on the better transport and the other. */
const AIMS = {
  writes: { 1: { better: 1 }, 16: { better: 1.25, other: 1 }, 256: { better: 1.25, other: 1 } },
  reads: { 1: { better: 1.25, other: 1.25 }, 16: { better: 1.25, other: 1.25 }, 256: { better: 1.25, other: 1.25 } },
};
const FULL = { keys: 1_000, warmUpMs: { 256: 2_000, 16: 1_500, 1: 4_000 }, turns: 5, turnMs: 750 };
const TINY = { keys: 6, warmUpMs: {}, turns: 1, turnMs: 20 };

const inOtherBuild = (name) => `${name}, the other build`;

/** Measures `graft kv` as its clients see it. All systems are running, and take turns. */
export const kv = {
  name: 'kv',
  about:
    '3 nodes of graft kv beside etcd, a Go client on all three, values of 256 bytes: writes, reads, crowds and watchers',
  async run({ library, beside, tiny, progress, cases = KV_CASES }) {
    const main = join(library.folder, 'cli/main.js');
    const { client, why: whyNoGo, note } = startClient(tiny);
    const whyNoEtcd = whyNoGo ?? builtEtcd().why;
    const stores = {
      'over NATS': new KvOverNats(main),
      'over HTTP': new KvOverHttp(main),
      ...(beside && {
        [inOtherBuild('over NATS')]: new KvOverNats(join(beside, 'cli/main.js')),
        [inOtherBuild('over HTTP')]: new KvOverHttp(join(beside, 'cli/main.js')),
      }),
      ...(!whyNoEtcd && { etcd: new Etcd() }),
    };
    const floors = cases.includes('rates') && {
      'the floor': new FloorServers({ tiny }),
      'bare node:http': new BareServers(),
    };
    const systems = { ...stores, ...floors };
    try {
      for (const system of Object.values(systems)) await system.start();
      const rows = cases.includes('rates') ? await measure(systems, client, { ...(tiny ? TINY : FULL), progress }) : [];
      const notes = [note, whyNoEtcd && `etcd is left out: ${whyNoEtcd}`];
      // The crowd comes last, since the memory that it leaves behind would hide that of the watchers.
      for (const [name, run] of Object.entries({ watchers: measureWatchers, crowd: measureCrowd })) {
        if (!cases.includes(name)) continue;
        const result = await run(tiny ? { 'over HTTP': stores['over HTTP'] } : stores, client, { tiny, progress });
        rows.push(...result.rows);
        notes.push(...result.notes);
      }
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
    const before = system.cpuTime();
    const result = await client.load({ ...order, operation, outstanding: Number(outstanding), ms });
    const after = system.cpuTime();
    return { ...result, userMs: after.userMs - before.userMs, kernelMs: after.kernelMs - before.kernelMs };
  };
  // V8 compiles the path of a request during the first thousands of them.
  for (const [name, system] of Object.entries(systems)) {
    progress(`warming up ${name}`);
    await load(system, 'writes', 16, 0);
    for (const operation of system.operations) {
      for (const [outstanding, ms] of Object.entries(warmUpMs)) await load(system, operation, outstanding, ms);
    }
  }
  const rows = [];
  for (const [operation, aims] of Object.entries(AIMS)) {
    const names = Object.keys(systems).filter((name) => systems[name].operations.includes(operation));
    const cases = [];
    for (const [outstanding, ratios] of Object.entries(aims)) {
      const title = `${operation}, ${outstanding} outstanding`;
      progress(title);
      const runs = await inTurns(names, turns, (name) => load(systems[name], operation, outstanding, turnMs));
      cases.push({
        title,
        ratios,
        summaries: Object.fromEntries(names.map((name, at) => [name, summaryOf(runs[at])])),
      });
    }
    const better = betterTransport(cases);
    for (const { title, ratios, summaries } of cases) {
      for (const name of names.filter((each) => each !== 'etcd')) {
        const ratio = OURS.includes(name) ? ratios[name === better ? 'better' : 'other'] : undefined;
        rows.push(...rowsOf(name, summaries, { title, ratio }));
      }
    }
  }
  return rows;
}

/** A cluster has one transport for all loads, so the better one is chosen once, by the geometric mean of its rates. */
function betterTransport(cases) {
  const [first, second] = OURS.map((name) =>
    cases.reduce((product, { summaries }) => product * summaries[name].rate, 1),
  );
  return OURS[first > second ? 0 : 1];
}

function rowsOf(name, summaries, { title, ratio }) {
  const { [name]: ours, [inOtherBuild(name)]: other, etcd } = summaries;
  const row = (suffix, key, unit, aim) => ({
    ...{ figure: `${title}, ${name}${suffix}`, value: ours[key], unit, samples: ours.samples },
    ...(etcd && { beside: { name: builtEtcd().title, value: etcd[key] } }),
    ...(etcd && aim && ratio && { aim }),
  });
  const rows = [
    row('', 'rate', 'a second', { atLeast: ratio * etcd?.rate }),
    row(': p50', 'p50Ms', 'ms'),
    row(': p99', 'p99Ms', 'ms', { atMost: etcd?.p99Ms }),
  ];
  if (!Number.isNaN(ours.userUs))
    rows.push(row(': user CPU', 'userUs', 'µs each'), row(': kernel CPU', 'kernelUs', 'µs each'));
  if (other)
    rows.push({ ...row(': paired', 'rate', 'a second'), beside: { name: 'the other build', value: other.rate } });
  return rows;
}

/** Returns the medians of the turns. Processor time is counted in coarse ticks, so it is summed over all of them. */
function summaryOf(turns) {
  const sum = (key) => turns.reduce((total, turn) => total + turn[key], 0);
  return {
    samples: turns.length,
    rate: median(turns.map(({ count, seconds }) => count / seconds)),
    p50Ms: median(turns.map(({ p50Ms }) => p50Ms)),
    p99Ms: median(turns.map(({ p99Ms }) => p99Ms)),
    userUs: (1_000 * sum('userMs')) / sum('count'),
    kernelUs: (1_000 * sum('kernelMs')) / sum('count'),
  };
}
