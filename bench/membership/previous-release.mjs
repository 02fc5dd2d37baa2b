// What the ability to change members costs three voters that never do.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { inTurns, median } from '../statistics.mjs';
import { eventually, GraftCluster } from './clusters.mjs';
import { Load } from './load.mjs';

const RELEASE = '03c27d7';
const TOLERANCE = 0.03;
const WARM_UP_TURNS = 12;
const TURNS = 20;
const TURN_MS = 250;
const FAILOVERS = 5;
const HEARTBEAT_MS = 100;

/** Runs `graft kv` of both releases in alternating turns, because the machine's speed drifts. Returns two rows. */
export async function compareWithPreviousRelease(main, progress) {
  const previous = { main: join(builtRelease(RELEASE), 'dist/cli/main.js'), isOld: true };
  const clusters = [new GraftCluster({ main }), new GraftCluster(previous)];
  try {
    await Promise.all(clusters.map((cluster) => cluster.found()));
    progress(`throughput beside ${RELEASE}`);
    await inTurns(clusters, WARM_UP_TURNS, writesPerSecond);
    const rates = await inTurns(clusters, TURNS, writesPerSecond);
    progress(`failover beside ${RELEASE}`);
    const recoveredAtMs = new Map();
    const failOverInPhase = async (cluster) => {
      // Heartbeats began with the last failover. A kill at a random instant between two would hide any difference.
      const sinceMs = performance.now() - (recoveredAtMs.get(cluster) ?? 0);
      await sleep(1.5 * HEARTBEAT_MS - (sinceMs % HEARTBEAT_MS));
      const { killedAtMs, committedAtMs } = await failOver(cluster);
      recoveredAtMs.set(cluster, committedAtMs);
      return committedAtMs - killedAtMs;
    };
    await inTurns(clusters, 1, failOverInPhase);
    const failovers = await inTurns(clusters, FAILOVERS, failOverInPhase);
    return [
      row('no change: writes', 'a second', rates, (value) => ({ atLeast: value * (1 - TOLERANCE) })),
      row('no change: kill -9 until a commit', 'ms', failovers, (value) => ({ atMost: value * (1 + TOLERANCE) })),
    ];
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
}

async function writesPerSecond(cluster) {
  const load = new Load(cluster.store, { writers: 16 });
  await load.route(cluster.portsWithout());
  await load.commits(1);
  const fromMs = performance.now();
  await sleep(TURN_MS);
  const toMs = performance.now();
  await load.stop();
  return (1_000 * load.commitTimes.filter((atMs) => atMs > fromMs && atMs <= toMs).length) / (toMs - fromMs);
}

/** Kills the leader, writes through a follower, and starts the leader again. */
async function failOver(cluster) {
  const leader = cluster.members.get(await cluster.leader());
  const killedAtMs = performance.now();
  await cluster.kill(leader.id);
  await eventually(() => cluster.store.put(cluster.portsWithout(leader.id)[0], 'probe', 'x'));
  const committedAtMs = performance.now();
  cluster.spawnFounder(leader);
  await cluster.untilAllCommit();
  return { killedAtMs, committedAtMs };
}

function row(figure, unit, [ours, theirs], aimFor) {
  const value = median(theirs);
  return {
    figure,
    value: median(ours),
    unit,
    samples: ours.length,
    aim: aimFor(value),
    beside: { name: RELEASE, value },
  };
}
