import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs, ServiceCluster } from './pool/service.mjs';

const FULL = { shards: 64, drainMs: 2_000, few: 4, many: 6, readyMs: 3_000, restMs: 2_000, natsDownMs: 4_000 };
const TINY = { shards: 6, drainMs: 10, few: 2, many: 3, readyMs: 0, restMs: 0, natsDownMs: 0 };

/** Plays a service with slow work through the events of its life, on both backends. */
export const balance = {
  name: 'balance',
  about:
    '64 shards whose work needs 2 s to stop, through scaling, a deploy and crashes: time, moves, time without work',
  async run({ library, tiny, progress }) {
    const sizes = tiny ? TINY : FULL;
    const backends = [
      { backend: 'voters', promiseMs: 500, settleMs: 3_000 },
      { backend: 'jetstream', ...(tiny ? { promiseMs: 500, settleMs: 1_000 } : { promiseMs: 3_000, settleMs: 6_000 }) },
    ];
    const notes = [
      'A shard is without work from its abort to its next start, so every planned move costs at least one drain.',
      'Floors count the drains, the settling delay, the outage and, after a crash, one promiseMs from the last renewal.',
    ];
    const rows = [];
    // One after the other: ten processes that join at once would keep a small machine too busy to renew leases.
    for (const backend of backends) {
      rows.push(...(await play({ library: library.folder, ...sizes, ...backend }, { progress, notes })));
    }
    return { rows, notes };
  },
};

async function play(config, { progress, notes }) {
  const { backend, shards, drainMs, promiseMs, settleMs, few, many, readyMs, restMs, natsDownMs } = config;
  const cluster = new ServiceCluster(config);
  const rows = [];
  /** @param act returns the floors, and the aims if there are any. */
  const step = async (name, act) => {
    progress(`${backend}: ${name}`);
    let expected;
    const measured = await cluster.measure(async () => {
      expected = await act();
    });
    rows.push(...rowsOf(`${backend}, ${name}`, measured, expected));
    if (measured.lapses > 0 && name !== 'NATS restart') {
      notes.push(`${backend}, ${name}: ${measured.lapses} leases expired, so this machine was too busy to measure it.`);
    }
    await sleep(restMs);
  };
  const planned = (ms, moves) => ({ ms, moves, idleMs: moves * drainMs, longestMs: drainMs });
  try {
    await cluster.open();
    const first = await cluster.prepare(few);
    await step(`cold start of ${few}`, () => {
      cluster.join(...first);
      // A new bucket waits out the leases of one that it may have replaced. Otherwise members are gathered.
      const ms = backend === 'voters' ? Math.min(promiseMs, 1_000) : promiseMs;
      return { floor: { ms, moves: shards, idleMs: shards * ms, longestMs: ms }, aim: { moves: shards } };
    });
    await cluster.measure(() => cluster.stop(...first.slice(1)));
    const added = await cluster.prepare(many - 1);
    await step(`scale-out from 1 to ${many}`, () => {
      cluster.join(...added);
      const moves = shards - Math.ceil(shards / many);
      return { floor: planned(settleMs + drainMs, moves), aim: { ms: settleMs + 2 * drainMs, moves } };
    });
    await step(`scale-in from ${many} to ${few}`, async () => {
      const leaving = cluster.instances.slice(few);
      const moves = leaving.reduce((sum, id) => sum + cluster.loadOf(id), 0);
      await cluster.stop(...leaving);
      return { floor: planned(drainMs, moves), aim: { moves } };
    });
    const fresh = await cluster.prepare(few);
    await step(`rolling deploy of ${few}`, async () => {
      for (const id of fresh) {
        cluster.join(id);
        await sleep(readyMs);
        await cluster.stop(cluster.instances[0]);
      }
      return {
        floor: planned(few * (readyMs + drainMs), shards),
        aim: { moves: 2 * shards, longestMs: drainMs + 500 },
      };
    });
    await step('NATS restart', async () => {
      const beganMs = nowMs();
      await cluster.restartNats(natsDownMs);
      const ms = nowMs() - beganMs;
      // Work goes on until its lease ends.
      const longestMs = Math.max(0, ms - promiseMs);
      return { floor: { ms, moves: 0, idleMs: shards * longestMs, longestMs } };
    });
    await step(`crash of 1 of ${few}`, () => {
      const [victim] = cluster.instances;
      const moves = cluster.loadOf(victim);
      cluster.kill(victim);
      // The last renewal is at most this old.
      const ms = promiseMs * (backend === 'voters' ? 0.8 : 0.4);
      return { floor: { ms, moves, idleMs: moves * ms, longestMs: ms }, aim: { ms: promiseMs * 1.1, moves } };
    });
    return rows;
  } finally {
    await cluster.close();
  }
}

function rowsOf(name, measured, { floor, aim = {} }) {
  const row = (key, figure, unit, scale) => ({
    figure: `${name}: ${figure}`,
    value: measured[key] / scale,
    unit,
    beside: { name: 'floor', value: floor[key] / scale },
    ...(aim[key] !== undefined && { aim: { atMost: aim[key] / scale } }),
  });
  return [
    row('ms', 'time to balance', 's', 1_000),
    row('moves', 'moves', '', 1),
    row('idleMs', 'without work', 'shard-seconds', 1_000),
    row('longestMs', 'longest wait of a shard', 's', 1_000),
  ];
}
