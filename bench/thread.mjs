import { setTimeout as sleep } from 'node:timers/promises';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { Cluster } from './cluster/cluster.mjs';
import { median } from './statistics.mjs';

/**
 * The time that each leader gets before it has to go. It needs some answers to choose an heir, and some heartbeats to
 * name it.
 */
const SETTLE_MS = 400;
const RECOVER_MS = 1_500;
const PLAIN = 'plain';
const THREADED = 'in a thread';

/** Measures the cost of running a node in a thread of its own. */
export const thread = {
  name: 'thread',
  about:
    '3 processes over nats-server, their nodes on the main threads and then in worker threads: start, memory, changes',
  async run({ library, tiny, progress }) {
    const [handovers, crashes] = tiny ? [1, 1] : [30, 10];
    const server = await NatsServer.start();
    const measured = {};
    try {
      for (const name of [PLAIN, THREADED]) {
        progress(name);
        const config = { natsUrl: server.url, threaded: name === THREADED, library: library.folder };
        measured[name] = await measure(config, { handovers, crashes, restMs: tiny ? 0 : 2_000 });
      }
    } finally {
      await server.kill();
    }
    return {
      rows: [PLAIN, THREADED].flatMap((name) => rowsOf(name, measured[name], name === PLAIN ? {} : measured[PLAIN])),
      notes: ['Starts are of processes that join again; times of changes are to the `elected` of the successor.'],
    };
  },
};

async function measure(config, { handovers, crashes, restMs }) {
  const voters = ['a', 'b', 'c'];
  const cluster = new Cluster({
    program: 'thread-member.mjs',
    voters,
    configOf: () => config,
    execArgv: ['--expose-gc'],
  });
  try {
    await cluster.elect();
    await sleep(restMs);
    const memory = await Promise.all(voters.map(async (id) => (await cluster.ask(id, 'memory')).bytes / 2 ** 20));
    const [handover, crash] = [[], []];
    for (let count = 0; count < handovers; count += 1) {
      await sleep(SETTLE_MS);
      handover.push(await cluster.handOver());
    }
    for (let count = 0; count < crashes; count += 1) {
      await sleep(RECOVER_MS);
      crash.push((await cluster.crash()).sinceKillMs);
    }
    // The first starts are not measured: three at once share the cores.
    const restarts = cluster.facts.filter(({ kind }) => kind === 'ready').slice(voters.length);
    return { start: restarts.map(({ startMs }) => startMs), memory, handover, crash };
  } finally {
    await cluster.stop();
  }
}

const FIGURES = [
  { key: 'start', what: 'start()', unit: 'ms' },
  { key: 'memory', what: 'memory that it adds to its process', unit: 'MiB' },
  { key: 'handover', what: 'stepDown() to the next leader', unit: 'ms' },
  { key: 'crash', what: 'SIGKILL to the next leader', unit: 'ms' },
];

function rowsOf(name, measured, plain) {
  return FIGURES.map(({ key, what, unit }) => ({
    figure: `${what}, ${name}`,
    value: median(measured[key]),
    unit,
    samples: measured[key].length,
    ...(plain[key] !== undefined && { beside: { name: PLAIN, value: median(plain[key]) } }),
  }));
}
