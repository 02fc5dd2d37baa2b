// Failover while every durable write is slow, beside etcd and another build. The method is in docs/internals/benchmarks.md.
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Subprocess } from '../scripts/harness/subprocess.mjs';
import { Cluster, now } from './cluster/cluster.mjs';
import { crash, DEFAULT_TIMINGS } from './failover.mjs';
import { builtEtcd } from './go/build.mjs';
import { Etcd } from './kv/systems.mjs';
import { libraryIn } from './library.mjs';
import { reasonAgainstEtcd } from './membership/clusters.mjs';
import { median, percentile, seededRng } from './statistics.mjs';

const WRITES_MS = [20, 300, 800];
const FAILOVERS = 9;
/** After this time without a leader, the writes become fast again, and the failover counts as this long. */
const LIMIT_MS = 20_000;
/** A system gets no further turn at a write time once its failovers there have taken this long together. */
const BUDGET_MS = 2 * LIMIT_MS;
/** The time for a new leader to name its successor, and for etcd to finish its background writes. */
const SETTLE_MS = 700;
const AIM_AT_800_MS = 3_000;
/** The noise that "no slower than the other build" allows for. */
const TOLERANCE = 0.03;

export const slowWrites = {
  name: 'slow-writes',
  about: `kill -9 of the leader of 3 processes with writes of ${WRITES_MS.join(', ')} ms, beside etcd`,
  async run({ library, beside, seed, tiny, progress }) {
    const noStrace = await reasonAgainstStrace();
    if (noStrace !== undefined && !tiny) throw new Error(noStrace);
    const noEtcd = reasonAgainstEtcd(tiny);
    const systems = [new Nodes('this build', library)];
    if (beside !== undefined) systems.push(new Nodes('the other build', libraryIn(beside)));
    if (noEtcd === undefined) systems.push(new EtcdNodes());
    const rng = seededRng(seed);
    const rows = [];
    try {
      for (const system of systems) await system.start();
      for (const writeMs of tiny ? WRITES_MS.slice(0, 1) : WRITES_MS) {
        const results = systems.map((system) => ({ system, failovers: [] }));
        for (let turn = 1; turn <= (tiny ? 1 : FAILOVERS); turn++) {
          for (const { system, failovers } of results) {
            if (failovers.reduce((total, { ms }) => total + ms, 0) >= BUDGET_MS) continue;
            progress(`writes of ${writeMs} ms, turn ${turn}: ${system.name}`);
            // The kill comes at a random instant between two heartbeats.
            await sleep(SETTLE_MS + DEFAULT_TIMINGS.heartbeatIntervalMs * rng.next());
            failovers.push(await (noStrace === undefined ? failOverSlowly(system, writeMs) : system.crash()));
          }
        }
        rows.push(...rowsOf(writeMs, results));
      }
    } finally {
      for (const system of systems) await system.close();
    }
    const notes = [noEtcd && `Without etcd: ${noEtcd}.`, noStrace && `No write was delayed: ${noStrace}.`];
    return { rows, notes: notes.filter(Boolean) };
  },
};

/** Three nodes of a build of this library. */
class Nodes {
  /** A vote is one `pwrite64`. On a local file system it is durable by `O_DSYNC`, so there is no sync to delay. */
  writeCall = 'pwrite64';
  #library;
  #cluster;

  constructor(name, library) {
    this.name = name;
    this.#library = library;
  }

  async start() {
    this.#cluster = await Cluster.start({ size: 3, timings: DEFAULT_TIMINGS, library: this.#library });
    await this.#cluster.elect();
  }

  get pids() {
    return this.#cluster.running.map((id) => this.#cluster.pidOf(id));
  }

  crash() {
    return crash(this.#cluster);
  }

  async close() {
    await this.#cluster?.stop();
  }
}

/** Three members of etcd. It draws its timeout from one to two times `--election-timeout`, which is our range. */
class EtcdNodes extends Etcd {
  name = builtEtcd().title;
  /** A vote is one write to its WAL, followed by one `fdatasync`. */
  writeCall = 'fdatasync';
  #events = new EventEmitter();

  commandOf(member) {
    const [program, args] = super.commandOf(member);
    const { heartbeatIntervalMs, electionTimeoutMinMs } = DEFAULT_TIMINGS;
    const timings = [`--heartbeat-interval=${heartbeatIntervalMs}`, `--election-timeout=${electionTimeoutMinMs}`];
    // Its log tells of a new leader sooner than polling would.
    const stderr = (line) => line.includes('became leader at term') && this.#events.emit('elected', now());
    return [program, [...args, ...timings], { stderr }];
  }

  async crash() {
    const leader = await this.leadingMember();
    const elected = once(this.#events, 'elected', { signal: AbortSignal.timeout(2 * LIMIT_MS) });
    const killedAtMs = now();
    const [[electedAtMs]] = await Promise.all([elected, this.kill(leader.id)]);
    this.spawn(leader, ...this.commandOf(leader));
    await this.untilWritable();
    return { ms: electedAtMs - killedAtMs };
  }
}

/**
 * Delays the writes of a cluster that has a leader, and kills that. With slow writes from the start, some systems would never
 * elect a first one. So strace attaches to running processes, which rules out its `--seccomp-bpf`.
 */
async function failOverSlowly(system, writeMs) {
  const tracers = system.pids.map((pid) => delayCalls(pid, system.writeCall, writeMs));
  const detach = () => Promise.all(tracers.map((tracer) => tracer.stop()));
  let limit;
  try {
    await Promise.all(tracers.map((tracer) => tracer.prints(/attached/)));
    // The kill comes a moment after this, and a leader that is elected with fast writes must not count as in time.
    limit = setTimeout(detach, LIMIT_MS + 1_000);
    const failover = await system.crash();
    if (!tracers.some(({ stderr }) => stderr.includes('(DELAYED)'))) {
      throw new Error(
        `${system.name} has elected a leader without a call of ${system.writeCall}, so nothing was delayed`,
      );
    }
    return { ...failover, ms: Math.min(failover.ms, LIMIT_MS) };
  } finally {
    clearTimeout(limit);
    await detach();
  }
}

/** Makes each `call` in any thread of a process return `ms` later, until the returned strace is stopped. */
function delayCalls(pid, call, ms) {
  const inject = `inject=${call}:delay_exit=${ms * 1_000}`;
  return new Subprocess('strace', ['-f', '-p', String(pid), '-e', `trace=${call}`, '-e', inject]);
}

/** Why strace cannot delay the calls of our processes; undefined if it can. */
async function reasonAgainstStrace() {
  const idle = new Subprocess('sleep', ['60']);
  const tracer = delayCalls(idle.pid, 'fdatasync', 1);
  try {
    await tracer.prints(/attached/);
    return undefined;
  } catch (error) {
    const advice = 'install it (apt install strace), and run as root or with kernel.yama.ptrace_scope=0';
    return `strace cannot attach to a process (${error.message.trim()}): ${advice}`;
  } finally {
    await tracer.stop();
    await idle.stop();
  }
}

function rowsOf(writeMs, results) {
  const rows = results.flatMap(({ system, failovers }) => {
    const times = failovers.map(({ ms }) => ms);
    const row = (figure, value, unit) => ({
      figure: `writes of ${writeMs} ms, ${system.name}: ${figure}`,
      value,
      unit,
      samples: times.length,
    });
    const hasAim = writeMs === 800 && system === results[0].system;
    return [
      { ...row('kill to leader, p50', median(times), 'ms'), ...(hasAim && { aim: { atMost: AIM_AT_800_MS } }) },
      row('kill to leader, max', percentile(times, 1), 'ms'),
      row(`no leader within ${LIMIT_MS / 1_000} s`, times.filter((ms) => ms >= LIMIT_MS).length, ''),
    ];
  });
  const [ours, other] = results.filter(({ system }) => system instanceof Nodes);
  return writeMs === 20 && other !== undefined ? [...rows, regressionRow(writeMs, ours, other)] : rows;
}

/** Counts from the last heartbeat, since the random time from there to the kill would hide any difference. */
function regressionRow(writeMs, ours, other) {
  const [value, theirs] = [ours, other].map(({ failovers }) =>
    median(failovers.map(({ ms, heartbeatAgeMs }) => ms + heartbeatAgeMs)),
  );
  return {
    figure: `writes of ${writeMs} ms: last heartbeat to leader, p50`,
    value,
    unit: 'ms',
    samples: ours.failovers.length,
    aim: { atMost: theirs * (1 + TOLERANCE) },
    beside: { name: other.system.name, value: theirs },
  };
}
