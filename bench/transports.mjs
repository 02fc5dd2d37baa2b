import { setTimeout as sleep } from 'node:timers/promises';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { PeerReplicas } from './cluster/peer-replicas.mjs';
import { electOver } from './cluster/transport-setup.mjs';
import { median, percentile } from './statistics.mjs';

/** The number of turns of each transport. They take turns, so that other programs on the machine disturb all alike. */
const ROUNDS = 4;
/**
 * The time that each leader gets before it has to go. It needs some answers to choose an heir, and some heartbeats to
 * name it.
 */
const SETTLE_MS = 400;
const RECOVER_MS = 1_500;
const THREE = ['a', 'b', 'c'];
const FIVE = [...THREE, 'd', 'e'];

const NATS = 'NATS';
const HTTP = 'HTTP';
const TLS = 'HTTP, mutual TLS';
const TOLD = 'HTTP, told who is gone';
const NOT_TOLD = 'HTTP, not told';

/** Measures the same elections over each transport. Every node is a process with its log on disk. */
export const transports = {
  name: 'transports',
  about: 'stepDown() and kill -9 over NATS, HTTP and HTTP with mutual TLS in turns; leader and heir killed at once',
  async run({ library, tiny, progress }) {
    const [rounds, handovers, crashes, pairs] = tiny ? [1, 1, 1, 1] : [ROUNDS, 15, 4, 5];
    const plain = [
      { what: 'handover', count: handovers, restMs: SETTLE_MS, measure: (cluster) => cluster.handOver() },
      { what: 'crash', count: crashes, restMs: RECOVER_MS, measure: failOver },
    ];
    const both = (cluster) => failOver(cluster, { withHeir: true });
    const paired = [{ what: 'crash of leader and heir', count: pairs, restMs: RECOVER_MS, measure: both }];
    const server = await NatsServer.start();
    const natsUrl = server.url;
    const samples = new Map();
    try {
      for (let round = 1; round <= rounds; round += 1) {
        const turn = async (name, config, todo) => {
          progress(`round ${round} of ${rounds}, ${name}`);
          await play({ ...config, library: library.folder }, todo, (what, ms) => {
            samples.set(what, { ...samples.get(what), [name]: [...(samples.get(what)?.[name] ?? []), ms] });
          });
        };
        await turn(NATS, { transport: 'nats', voters: THREE, natsUrl }, plain);
        await turn(HTTP, { transport: 'http', voters: THREE }, plain);
        await turn(TLS, { transport: 'https', voters: THREE }, plain);
        await turn(TOLD, { transport: 'http', voters: FIVE }, paired);
        await turn(NOT_TOLD, { transport: 'http', voters: FIVE, isDeaf: true }, paired);
      }
    } finally {
      await server.kill();
    }
    return {
      rows: [...samples].flatMap(([what, byTransport]) => rowsOf(what, byTransport)),
      notes: ["From the order, or the dead leader's last heartbeat, to the successor's `elected`."],
    };
  },
};

async function failOver(cluster, options) {
  return (await cluster.crash(options)).failoverMs;
}

async function play(config, todo, take) {
  const cluster = await electOver(config);
  try {
    for (const { what, count, restMs, measure } of todo) {
      for (let done = 0; done < count; done += 1) {
        // The change comes at a random instant between two heartbeats.
        await sleep(restMs + 100 * Math.random());
        take(what, await measure(cluster));
      }
    }
  } finally {
    await cluster.stop();
  }
}

/** Compares each transport with NATS, and drivers that are told of a lost peer with those that are not. */
function rowsOf(what, byTransport) {
  return Object.entries(byTransport).flatMap(([name, times]) => {
    const other = name === TOLD ? NOT_TOLD : NATS;
    return [
      ['p50', 0.5],
      ['p90', 0.9],
    ].map(([figure, share]) => ({
      figure: `${what}, ${name}, ${figure}`,
      value: percentile(times, share),
      unit: 'ms',
      samples: times.length,
      ...(what === 'handover' && figure === 'p50' && { aim: { atMost: 5 } }),
      ...(other !== name &&
        byTransport[other] !== undefined && { beside: { name: other, value: percentile(byTransport[other], share) } }),
    }));
  });
}

const PEER_TRANSPORTS = ['http', 'grpc'];
const FULL = {
  handovers: 30,
  crashes: 5,
  restarts: 4,
  downMs: 1_500,
  warmUps: 5,
  loads: 12,
  loadMs: 700,
};
const TINY = { handovers: 1, crashes: 1, restarts: 1, downMs: 50, warmUps: 0, loads: 1, loadMs: 100 };

/** Measures nodes and replicas over gRPC and over HTTP. Both clusters are up, and take turns. */
export const grpc = {
  name: 'grpc',
  about: 'gRPC beside HTTP: handover, failover, a restarted peer, and commits',
  async run({ library, tiny, progress }) {
    const turns = new Turns(progress);
    const plan = { ...(tiny ? TINY : FULL), library: library.folder };
    const parts = [measureElections, measureReplicas];
    if (tiny) await Promise.all(parts.map((part) => part(turns, plan)));
    else for (const part of parts) await part(turns, plan);
    return { rows: turns.rows, notes: ['Medians over gRPC. A restart counts from listening to the first read.'] };
  },
};

/** Takes each measurement over both transports in turn, and keeps a row of their medians. */
class Turns {
  rows = [];
  #progress;

  constructor(progress) {
    this.#progress = progress;
  }

  /** @param measure gets the index of the transport. The default aim is to be no worse than HTTP. */
  async take({ figure, count, unit = 'ms', aim }, measure) {
    const samples = PEER_TRANSPORTS.map(() => []);
    for (let turn = 0; turn < count; turn += 1) {
      this.#progress(`${figure}, ${turn + 1} of ${count}`);
      for (const index of turn % 2 === 0 ? [0, 1] : [1, 0]) samples[index].push(await measure(index));
    }
    const [http, value] = samples.map(median);
    aim ??= unit === 'ms' ? { atMost: http } : { atLeast: http };
    this.rows.push({ figure, value, unit, samples: count, aim, beside: { name: HTTP, value: http } });
  }
}

async function measureElections(turns, { handovers, crashes, library }) {
  const start = (transport) => electOver({ transport, voters: THREE, library });
  const clusters = await Promise.all(PEER_TRANSPORTS.map(start));
  const afterRest = (ms, measure) => async (index) => {
    await sleep(ms + 100 * Math.random());
    return await measure(clusters[index]);
  };
  try {
    const handOver = afterRest(SETTLE_MS, (cluster) => cluster.handOver());
    await turns.take({ figure: 'handover', count: handovers }, handOver);
    const crash = afterRest(crashes > 1 ? RECOVER_MS : SETTLE_MS, failOver);
    await turns.take({ figure: 'failover', count: crashes }, crash);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function measureReplicas(turns, { restarts, downMs, warmUps, loads, loadMs, library }) {
  const clusters = PEER_TRANSPORTS.map((transport) => new PeerReplicas(transport, library));
  try {
    await Promise.all(clusters.map((cluster) => cluster.found()));
    for (const moves of [false, true]) {
      const figure = `a restarted peer is reached${moves ? ', at a new address' : ''}`;
      const restart = (index) => clusters[index].restartFollower({ downMs, moves });
      await turns.take({ figure, count: restarts, aim: { atMost: 1_000 } }, restart);
    }
    const load = (index) => clusters[index].load({ outstanding: 256, payloadBytes: 256, ms: loadMs });
    for (let turn = 0; turn < 2 * warmUps; turn += 1) await load(turn % 2);
    await turns.take({ figure: 'commits at 256 outstanding', count: loads, unit: '/s' }, load);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

const ROUND_TRIP_MS = 50;

/** Sends a snapshot through a proxy, with and without a delay in turns. */
export const snapshot = {
  name: 'snapshot',
  about: `a snapshot of 100 MB over NATS, HTTP and gRPC, with a round trip of ${ROUND_TRIP_MS} ms and without delay`,
  async run({ library, tiny, progress }) {
    const [rounds, snapshotBytes] = tiny ? [1, 1e6] : [3, 100e6];
    const server = await NatsServer.start();
    const send = (name, roundTripMs) => {
      const cluster = new PeerReplicas(name.toLowerCase(), library.folder);
      return cluster.sendSnapshot({ snapshotBytes, roundTripMs, natsUrl: server.url }).finally(() => cluster.stop());
    };
    const rows = [];
    try {
      for (const name of [NATS, HTTP, 'gRPC']) {
        const [near, far] = [[], []];
        for (let round = 1; round <= rounds; round += 1) {
          progress(`${name}, ${round} of ${rounds}`);
          near.push(await send(name, 0));
          far.push(await send(name, ROUND_TRIP_MS));
        }
        const figure = `${snapshotBytes / 1e6} MB over ${name}, ${ROUND_TRIP_MS} ms round trip`;
        const beside = { name: 'without delay', value: median(near) };
        const aim = { atMost: 1.5 * beside.value };
        rows.push({ figure, value: median(far), unit: 'ms', samples: rounds, aim, beside });
      }
    } finally {
      await server.kill();
    }
    return { rows, notes: ['Medians, from when a new learner listens until it has joined and restored the snapshot.'] };
  },
};
