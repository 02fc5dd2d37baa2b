import { get } from 'node:http';
import { join } from 'node:path';
import { KEYS_PER_PREFIX, prefixOf } from './size/keys.mjs';
import { ProbedCluster } from './size/probed-cluster.mjs';
import { SlowLink } from './size/slow-link.mjs';
import { median, percentile } from './statistics.mjs';

const READERS = 16;
const WRITE_INTERVAL_MS = 50;
const LINK_BYTES_PER_SECOND = 200_000;
const CAPPED_HEAP_MIB = 64;

/** Real processes of `graft kv` with default settings, and peers over HTTP. */
export const size = {
  name: 'size',
  about: 'graft kv with 100,000 and 1,000,000 keys: snapshots, restart, listing, watchers; a slow link; a memory cap',
  async run({ library, tiny, progress }) {
    const main = join(library.folder, 'cli/main.js');
    const inCluster = async (measure) => {
      const cluster = new ProbedCluster({ main });
      return await measure(cluster, { tiny, progress }).finally(() => cluster.close());
    };
    const sizes = (tiny ? [1_000] : [100_000, 1_000_000]).map((keys) => (cluster, run) => atSize(cluster, keys, run));
    const parts = [...sizes, overSlowLink, underMemoryCap];
    const rows = [];
    if (tiny) rows.push(...(await Promise.all(parts.map(inCluster))).flat());
    else for (const part of parts) rows.push(...(await inCluster(part)));
    return { rows, notes: ['blocks leave out garbage collection; blocks and memory are the highest of any member'] };
  },
};

async function atSize(cluster, keys, { tiny, progress }) {
  const rows = [];
  const measureAll = () => Promise.all([...cluster.members.keys()].map((id) => cluster.call(id, 'measure')));
  /** `action` resolves with its own time, or is timed as a whole. */
  const scenario = async (name, action) => {
    const figure = `${keys.toLocaleString('en-US')} keys, ${name}`;
    progress(figure);
    const term = await cluster.term();
    await measureAll();
    const startedMs = performance.now();
    const timeMs = (await underLightWrites(cluster, action)) ?? performance.now() - startedMs;
    const members = await measureAll();
    const highest = (field) => Math.max(...members.map((each) => each[field]));
    rows.push(
      { figure: `${figure}: time`, value: timeMs, unit: 'ms' },
      { figure: `${figure}: longest block`, value: highest('blockMs'), unit: 'ms', aim: { atMost: 50 } },
      { figure: `${figure}: elections`, value: (await cluster.term()) - term, unit: '', aim: { atMost: 0 } },
      { figure: `${figure}: peak memory`, value: highest('peakBytes') / 1e6, unit: 'MB', aim: { atMost: 500 } },
    );
  };

  progress(`writing ${keys} keys`);
  await cluster.start('a');
  // Any start blocks while it loads the HTTP client. That is part of installing and of restarting, whatever the size.
  const { blockMs } = await cluster.call('a', 'measure');
  rows.push({
    figure: `before ${keys.toLocaleString('en-US')} keys, an empty start: longest block`,
    value: blockMs,
    unit: 'ms',
  });
  await cluster.fill('a', keys);
  // The memory that the bulk load has left behind would count in every scenario.
  if (!tiny) await cluster.restart('a');
  if (!tiny) await cluster.start('b');
  await scenario('installing a snapshot', () => cluster.start('c'));
  const leader = await cluster.leader();
  const { port } = cluster.members.get(leader);
  await scenario('taking a snapshot', () => cluster.call(leader, 'takeSnapshot'));
  const follower = [...cluster.members.keys()].findLast((id) => id !== leader);
  await scenario('restarting', () => cluster.restart(follower));
  await scenario(`a prefix of ${KEYS_PER_PREFIX} keys`, () => queryPrefixes(cluster.store, port, keys));
  const responses = [];
  try {
    await scenario(`${READERS} readers of /changes`, async () => {
      await Promise.all(Array.from({ length: READERS }, () => untilCurrent(port, responses)));
    });
  } finally {
    for (const response of responses) response.destroy();
  }
  return rows;
}

/** A write that fails shows as an election or a block, and does not end the benchmark. */
async function underLightWrites(cluster, action) {
  const [port] = cluster.portsWithout();
  const timer = setInterval(() => cluster.store.put(port, 'light', 'x').catch(() => undefined), WRITE_INTERVAL_MS);
  return await action().finally(() => clearInterval(timer));
}

/** Resolves with the median time of a query. */
async function queryPrefixes(store, port, keys) {
  const groups = keys / KEYS_PER_PREFIX;
  const times = [];
  for (let group = 0; group < groups; group += Math.ceil(groups / 200)) {
    const startedMs = performance.now();
    const lines = (await store.send('GET', port, `/kv?prefix=${prefixOf(group)}`)).split('\n').length - 1;
    times.push(performance.now() - startedMs);
    if (lines !== KEYS_PER_PREFIX) throw new Error(`${prefixOf(group)} has ${lines} keys`);
  }
  return median(times);
}

/** Resolves when a new reader has the whole map. It goes on reading. */
function untilCurrent(port, responses) {
  const mark = Buffer.from('{"kind":"current"}');
  return new Promise((resolve, reject) => {
    get({ host: '127.0.0.1', port, path: '/changes', agent: false }, (response) => {
      responses.push(response);
      let tail = Buffer.alloc(0);
      response.on('data', (bytes) => {
        if (bytes.includes(mark) || Buffer.concat([tail, bytes.subarray(0, mark.length)]).includes(mark)) resolve();
        tail = Buffer.concat([tail, bytes.subarray(-200)]).subarray(-200);
      });
      response.on('error', reject).on('end', () => reject(new Error(`/changes has ended with ${tail}`)));
    }).on('error', reject);
  });
}

/** The bytes include heartbeats, the light writes and HTTP. */
async function overSlowLink(cluster, { tiny, progress }) {
  progress('a slow link');
  await cluster.start('a');
  await cluster.fill('a', tiny ? 100 : 25_000);
  const link = new SlowLink();
  cluster.slow = { link, bytesPerSecond: LINK_BYTES_PER_SECOND };
  const snapshotBytes = cluster.snapshotBytes('a');
  const timeMs = await underLightWrites(cluster, () => cluster.start('b')).finally(() => link.close());
  const figure = `a link of ${LINK_BYTES_PER_SECOND / 1_000} kB/s`;
  const floor = { name: 'the snapshot alone', value: (snapshotBytes / LINK_BYTES_PER_SECOND) * 1_000 };
  return [
    { figure: `${figure}: until a new member votes`, value: timeMs, unit: 'ms', beside: floor },
    {
      figure: `${figure}: bytes sent / snapshot`,
      value: link.sentBytes / snapshotBytes,
      unit: '',
      aim: { atMost: 1.2 },
    },
  ];
}

/** One client writes new keys to all members in turn, with the default size limit, and goes on after the first refusal. */
async function underMemoryCap(cluster, { tiny, progress }) {
  progress('a memory cap');
  const ids = tiny ? ['a'] : ['a', 'b', 'c'];
  const [valueBytes, attempts] = tiny ? [100_000, 5] : [10_000, 500];
  cluster.nodeOptions = [`--max-old-space-size=${CAPPED_HEAP_MIB}`];
  if (tiny) cluster.flags = ['--max-size', '1MiB'];
  for (const id of ids) await cluster.start(id);
  const ports = cluster.portsWithout();
  const send = (method, at, value) => cluster.store.send(method, ports[at % ports.length], `/kv/${at}`, value);
  const counts = { accepted: 0, refused: 0, failed: 0 };
  const latenciesMs = [];
  for (let at = 0; counts.refused + counts.failed < attempts && cluster.deadCount === 0; at++) {
    const startedMs = performance.now();
    const outcome = await send('PUT', at, `${at}`.padEnd(valueBytes, 'x')).then(
      () => 'accepted',
      ({ message }) => (message.includes('MAP_FULL') ? 'refused' : 'failed'),
    );
    counts[outcome] += 1;
    if (outcome === 'accepted') latenciesMs.push(performance.now() - startedMs);
  }
  const readAndDelete = async (at) => {
    for (const method of ['GET', 'DELETE']) if (!(await send(method, at).catch(() => false))) counts.failed += 1;
  };
  for (const at of ids.keys()) await readAndDelete(at);
  // The stored state is then over the limit.
  const { deadCount } = cluster;
  cluster.flags = ['--max-size', '512KiB'];
  await cluster.restart(...ids);
  for (const at of ids.keys()) await readAndDelete(ids.length + at);
  const figure = `a heap of ${CAPPED_HEAP_MIB} MiB`;
  const half = Math.floor(latenciesMs.length / 2);
  const [earlyMs, lateMs] = [latenciesMs.slice(0, half), latenciesMs.slice(half)].map((ms) => percentile(ms, 0.9));
  return [
    {
      figure: `${figure}: p90 of the later half of the writes`,
      value: lateMs,
      unit: 'ms',
      beside: { name: 'the earlier half', value: earlyMs },
    },
    { figure: `${figure}: values accepted`, value: (counts.accepted * valueBytes) / 1e6, unit: 'MB' },
    { figure: `${figure}: writes refused with MAP_FULL`, value: counts.refused, unit: '', aim: { atLeast: attempts } },
    { figure: `${figure}: other failed requests`, value: counts.failed, unit: '', aim: { atMost: 0 } },
    { figure: `${figure}: members that died`, value: deadCount + cluster.deadCount, unit: '', aim: { atMost: 0 } },
  ];
}
