import { join } from 'node:path';
import { builtEtcd } from './go/build.mjs';
import { startClient } from './kv/clients.mjs';
import { measureCrowd, measureWatchers } from './kv/crowds.mjs';
import { measureLocks } from './kv/locks.mjs';
import { LEADER_FAULTS, measureFromNode, measureLeaderFault, NODE_VARIANTS } from './kv/node-case.mjs';
import { inOtherBuild, measureRates, rateRows } from './kv/rates.mjs';
import { BareServers, Etcd, FloorServers, KvOverHttp, KvOverNats } from './kv/systems.mjs';
import { etcd3Version, recordVersions } from './versions.mjs';

const GO_CASES = ['rates', 'watchers', 'crowd'];
export const KV_CASES = ['node', ...Object.keys(NODE_VARIANTS), ...Object.keys(LEADER_FAULTS), ...GO_CASES, 'locks'];
const OURS = ['over NATS', 'over HTTP'];
/** For each number of outstanding requests, the least ratio of our rate to etcd's, on the better transport and the other. */
const AIMS = {
  writes: { 1: { better: 1 }, 16: { better: 1.25, other: 1 }, 256: { better: 1.25, other: 1 } },
  reads: { 1: { better: 1.25, other: 1.25 }, 16: { better: 1.25, other: 1.25 }, 256: { better: 1.25, other: 1.25 } },
};

/** Measures the map and `graft kv` as their callers see them. */
export const kv = {
  name: 'kv',
  about:
    '3 nodes beside etcd, values of 256 bytes: writes and reads from Node.js and from Go, a failed leader, crowds, watchers, locks',
  async run({ cases = KV_CASES, ...options }) {
    const results = [];
    if (cases.includes('node')) results.push(await measureFromNode(options));
    for (const name of cases) {
      if (name in NODE_VARIANTS) results.push(await measureFromNode(options, NODE_VARIANTS[name]));
      if (name in LEADER_FAULTS) results.push(await measureLeaderFault(options, LEADER_FAULTS[name]));
    }
    if (cases.some((name) => GO_CASES.includes(name))) results.push(await measureFromGo({ ...options, cases }));
    if (cases.includes('locks')) results.push(await measureLocks(options));
    const rows = results.flatMap((result) => result.rows);
    recordVersions(etcd3Version(rows));
    return { rows, notes: results.flatMap(({ notes }) => notes) };
  },
};

/** All systems are running, and take turns. */
async function measureFromGo({ library, beside, tiny, progress, cases }) {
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
    const { rows, notes } = cases.includes('rates')
      ? await measure(systems, client, { tiny, progress })
      : { rows: [], notes: [] };
    notes.push(note, whyNoEtcd && `etcd is left out: ${whyNoEtcd}`);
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
}

async function measure(systems, client, options) {
  const load = async (name, order) => {
    const system = systems[name];
    const before = system.cpuTime();
    const result = await client.load({ ...order, protocol: system.protocol, ports: system.portsWithout() });
    const after = system.cpuTime();
    return { ...result, userMs: after.userMs - before.userMs, kernelMs: after.kernelMs - before.kernelMs };
  };
  const etcdTitle = systems.etcd && builtEtcd().title;
  const [rows, notes] = [[], []];
  for (const [operation, aims] of Object.entries(AIMS)) {
    const names = Object.keys(systems).filter((name) => systems[name].operations.includes(operation));
    const { levels, notes: added } = await measureRates(names, load, { ...options, operation });
    notes.push(...added);
    const better = betterTransport(levels);
    for (const level of levels) {
      const ratios = aims[level.outstanding];
      const aimOf = (name) => (OURS.includes(name) ? ratios[name === better ? 'better' : 'other'] : undefined);
      rows.push(...rateRows(level, { etcdTitle, aimOf }));
    }
  }
  return { rows, notes };
}

/** A cluster has one transport for all loads, so the better one is chosen once, by the geometric mean of its rates. */
function betterTransport(cases) {
  const [first, second] = OURS.map((name) =>
    cases.reduce((product, { summaries }) => product * summaries[name].rate, 1),
  );
  return OURS[first > second ? 0 : 1];
}
