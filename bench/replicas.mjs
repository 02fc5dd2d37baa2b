import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { buildGoProgram } from './go/build.mjs';
import { Trio } from './replica/trio.mjs';
import { median } from './statistics.mjs';

const NAMES = {
  ceiling: 'the ceiling',
  floor: 'the floor',
  etcd: 'etcd',
  jetstream: 'JetStream KV',
  boltdb: 'hashicorp/raft with boltdb',
  wal: 'hashicorp/raft with raft-wal',
};
/** The systems without an election. */
const CRUDE = ['ceiling', 'floor'];
const IN_NODE = ['ours', ...CRUDE];
/** For each number of outstanding proposals, the least ratio of our commits to those of another system. */
const AIMS = {
  1: { etcd: 1, wal: 0.9 },
  16: {},
  256: { etcd: 5, jetstream: 5, boltdb: 2.5, wal: 1 },
  2048: {},
};
const UNLIMITED = Number.MAX_SAFE_INTEGER;

/** Measures the replicated log beside other systems. They take turns, each time with new processes and directories. */
export const replicas = {
  name: 'replicas',
  about:
    '3 replicas, durable proposals of 256 bytes, beside etcd, JetStream KV, hashicorp/raft: commits, kill -9, reads',
  run: (options) =>
    withSystems(options, async (systems, during) => {
      const { tiny, progress } = options;
      const runs = Object.fromEntries(systems.map((system) => [system, []]));
      for (let round = 1; round <= (tiny ? 1 : 3); round++) {
        for (const system of systems) {
          progress(`round ${round}, ${system}`);
          runs[system].push(await during({ system }, (trio) => measureRound(trio, { system, tiny })));
        }
      }
      const commits = Object.keys(AIMS).flatMap((outstanding) => commitRows(runs, outstanding));
      const early = rowsOf(runs, {
        figure: 'commits, 1 outstanding, 4 s after the start',
        key: 'early',
        unit: 'a second',
        aims: {},
      });
      const figure = 'kill -9 of the leader to the next commit';
      const crashes = rowsOf(runs, { figure, key: 'crashMs', unit: 'ms', bound: 'atMost', aims: { etcd: 0.5 } });
      const [value, bare] = ['readNs', 'bareNs'].map((key) => median(runs.ours.map((run) => run[key])));
      const beside = { name: 'isLeader() twice', value: bare };
      const read = {
        figure: 'a linearizable read on the leader',
        value,
        unit: 'ns',
        beside,
        aim: { atMost: 2 * bare },
      };
      return [...early, ...commits, ...crashes, read];
    }),
};

/**
 * Measures ours and those that are close to an aim in short turns, while all are running. A machine's speed changes by more
 * than these differences within a minute.
 */
export const replicaPairs = {
  name: 'replica-pairs',
  about: '3 replicas beside etcd, the ceiling and the floor, warmed up for 24 s each, in 40 turns of 250 ms: commits',
  run: (options) =>
    withSystems(options, (systems, during) => {
      const close = systems.filter((system) => [...IN_NODE, 'etcd'].includes(system));
      const startAll = ([system, ...others], trios) =>
        system === undefined
          ? measureInTurns(trios, options)
          : during({ system }, (trio) => startAll(others, { ...trios, [system]: trio }));
      return startAll(close, {});
    }),
};

/** Measures the start of three replicas that have a long log and no snapshot. */
export const replicaRestart = {
  name: 'replica-restart',
  about: '3 replicas with 1,000,000 commands of 256 bytes start again, beside hashicorp/raft: until the next commit',
  run: (options) =>
    withSystems(options, async (systems, during) => {
      const most = options.tiny ? 100 : 1_000_000;
      const runs = {};
      for (const system of systems.filter((each) => ['ours', 'boltdb', 'wal'].includes(each))) {
        options.progress(system);
        runs[system] = await during({ system, keepsLog: true }, async (trio) => {
          await trio.askLeader({ kind: 'load', outstanding: Math.min(most, 2_048), ms: UNLIMITED, most });
          return [{ ms: await trio.restart() }];
        });
      }
      const figure = `restart with ${most.toLocaleString('en-US')} commands`;
      return rowsOf(runs, { figure, key: 'ms', unit: 'ms', bound: 'atMost', aims: { boltdb: 0.2 } });
    }),
};

/** Calls `measure` with the systems that can run here, and with a function that runs three processes of one. */
async function withSystems({ library, tiny }, measure) {
  const { program, why } = tiny ? { why: 'too little is measured to compare' } : buildGoProgram('replicas');
  const server = await NatsServer.start();
  const during = (config, use) => {
    const script = fileURLToPath(new URL(`replica/${config.system}.mjs`, import.meta.url));
    const command = IN_NODE.includes(config.system) ? [process.execPath, script] : [program.binary];
    return Trio.during(command, { library: library.folder, natsUrl: server.url, payloadBytes: 256, ...config }, use);
  };
  try {
    const rows = await measure(program === undefined ? IN_NODE : ['ours', ...Object.keys(NAMES)], during);
    return { rows, notes: program === undefined ? [`etcd, JetStream and hashicorp/raft are left out: ${why}`] : [] };
  } finally {
    program?.remove();
    await server.kill();
  }
}

async function measureRound(trio, { system, tiny }) {
  const load = (outstanding) => trio.askLeader({ kind: 'load', outstanding, ms: tiny ? 20 : 2_000, most: UNLIMITED });
  // V8 compiles the code of a commit during the first thousands of them. One figure shows that time.
  await load(256);
  await load(16);
  const run = { early: await load(1) };
  for (let more = 0; more < 3; more++) await load(1);
  for (const outstanding of Object.keys(AIMS)) run[outstanding] = await load(Number(outstanding));
  if (CRUDE.includes(system)) return run;
  if (system === 'ours') Object.assign(run, await trio.askLeader({ kind: 'reads', rounds: tiny ? 1 : 50 }));
  // The followers catch up, and the kill comes at any instant between two heartbeats.
  if (!tiny) await sleep(1_000 + 1_000 * Math.random());
  return { ...run, crashMs: await trio.crash() };
}

async function measureInTurns(trios, { tiny }) {
  const load = (trio, outstanding, ms) =>
    trio.askLeader({ kind: 'load', outstanding, ms: tiny ? 20 : ms, most: UNLIMITED });
  for (const trio of Object.values(trios)) {
    await load(trio, 256, 8_000);
    await load(trio, 1, 16_000);
  }
  const rows = [];
  for (const key of [1, 256, 2_048]) {
    const runs = Object.fromEntries(Object.keys(trios).map((system) => [system, []]));
    for (let turn = 0; turn < (tiny ? 1 : 40); turn++) {
      for (const [system, trio] of Object.entries(trios)) runs[system].push({ [key]: await load(trio, key, 250) });
    }
    rows.push(...commitRows(runs, key));
  }
  return rows;
}

function commitRows(runs, outstanding) {
  const figure = `commits, ${outstanding} outstanding`;
  return rowsOf(runs, { figure, key: outstanding, unit: 'a second', bound: 'atLeast', aims: AIMS[outstanding] });
}

/** Returns our median of `key`, alone and beside that of each other system. `aims` are ratios to those. */
function rowsOf(runs, { figure, key, unit, bound, aims }) {
  const medianOf = (system) => median(runs[system].map((run) => run[key]));
  const ours = { figure, value: medianOf('ours'), unit, samples: runs.ours.length };
  const others = Object.keys(NAMES).filter((system) => runs[system]?.[0][key] !== undefined);
  const besideOthers = others.map((system) => ({
    ...ours,
    beside: { name: NAMES[system], value: medianOf(system) },
    ...(system in aims && { aim: { [bound]: aims[system] * medianOf(system) } }),
  }));
  return besideOthers.length === 0 ? [ours] : besideOthers;
}
