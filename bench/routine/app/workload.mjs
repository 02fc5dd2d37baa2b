// What the benchmark adds to the example services: the transport of the run, and the calls that the guides teach.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { keepCalling, signal } from './report.mjs';
import store from './schedule-store.mjs';

const { GRAFT_PEERS, NATS_URL, NODE_ID, VOTES } = process.env;
const KEYS = 5;
/** One process writes enough to fill the segments of a log several times in a run. */
const VALUE = 'x'.repeat(NODE_ID === 'a' ? 32 * 1_024 : 100);
const WRITES = { loops: 2, pauseMs: 100 };
/** The process that is measured reads so often that a leak of some dozen bytes in each call stands out. */
const READS = { loops: NODE_ID === 'a' ? 100 : 2, pauseMs: 200 };

export async function driver() {
  const allowed = { allowAdmin: true, allowStepDown: true };
  if (GRAFT_PEERS === undefined) {
    const { NatsRpcDriver } = await import('graft-election/nats');
    return new NatsRpcDriver({ servers: NATS_URL }, allowed);
  }
  const peers = Object.fromEntries(GRAFT_PEERS.split(',').map((peer) => peer.split('=')));
  const Driver = GRAFT_PEERS.includes('grpc:')
    ? (await import('graft-election/grpc')).GrpcRpcDriver
    : (await import('graft-election/http')).HttpRpcDriver;
  return new Driver({ peers, ...allowed });
}

function scheduleReport(owner, options) {
  const report = async ({ scheduledAt }) => {
    await sleep(300);
    console.log(`routine job report ${scheduledAt.toISOString()}`);
  };
  void owner.schedule('report', '* * * * * *', report, options);
}

export function onNode(node) {
  scheduleReport(node, { store });
  keepCalling(READS, () => node.untilLeader({ signal }));
}

export function onPool(pool) {
  scheduleReport(pool, VOTES === 'voters' ? { store } : {});
  void pool.lead({ name: 'tenant', shards: 24 }, ({ signal }) => signal.aborted || once(signal, 'abort'));
  keepCalling({ loops: 24, pauseMs: 100 }, (serial) => pool.leaderOf(`tenant.${serial % 24}`));
}

export function onMap(map) {
  keepCalling(WRITES, (serial) => map.set(`${NODE_ID}/${serial % KEYS}`, VALUE, { signal }));
  keepCalling(READS, () => map.get('visits', { signal }));
  keepCalling({ pauseMs: 200 }, (serial) => map.set(`session/${NODE_ID}/${serial}`, true, { signal, ttlMs: 1_000 }));
  keepCalling({ pauseMs: 200 }, async () => {
    for await (const _ of map.watch({ signal })) break;
  });
}

export function onSqlite(replica) {
  const upsert = 'INSERT OR REPLACE INTO visits VALUES (?, ?)';
  keepCalling(WRITES, (serial) => replica.propose([upsert, 2 + (serial % KEYS), VALUE + serial], { signal }));
  keepCalling(READS, () => replica.read((db) => db.sql('SELECT count(*) FROM visits').get(), { signal }));
}

export function onHost(host) {
  keepCalling({ pauseMs: 100 }, (serial) => host.call(`tenant-${serial % 20}`, NODE_ID, { signal }));
  // Only the host that is never restarted signs tenants up, since a restart would leave the last one behind.
  if (NODE_ID !== 'a') return;
  keepCalling(WRITES, async (serial) => {
    const map = await host.open(`tenant-${serial % 20}`, { signal });
    await map.set('file', VALUE, { signal });
  });
  keepCalling({ pauseMs: 500 }, async (serial) => {
    await host.call(`trial-${serial}`, 'visits', { signal });
    if (serial >= 5) await host.remove(`trial-${serial - 5}`, { signal });
  });
}
