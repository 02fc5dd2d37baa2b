import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'nats';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { Contenders } from './jetstream/contenders.mjs';
import { percentile } from './statistics.mjs';

const TWO = ['a', 'b'];
const THREE = ['a', 'b', 'c'];
const TEN = Array.from({ length: 10 }, (_, index) => `m${index}`);
/** The usual limit, the shortest that a quiet server bears, and the shortest that a bucket takes. */
const [LIMIT_MS, SHORT_MS, SHORTEST_KEY_MS] = [3_000, 500, 1_000];
/** The part of its limit after which each program renews. */
const RENEWS_AFTER = { member: 0.6, recipe: 1 / 3 };
const FULL = { few: THREE, many: TEN, crashes: 40, handovers: 50, size: 1_000, settleMs: 3 * LIMIT_MS, restMs: 15_000 };
const TINY = { few: TWO, many: TWO, crashes: 1, handovers: 1, size: 20, settleMs: 0, restMs: 100 };

/** Measures pools on JetStream beside the lock that many services write by hand. */
export const jetstream = {
  name: 'jetstream',
  about: 'pools on JetStream beside a key with a time to live: kill -9, stepDown(), writes of 1,000 elections',
  async run({ library, tiny, progress }) {
    const directory = mkdtempSync(join(tmpdir(), 'graft-bench-'));
    const server = await NatsServer.start({ args: ['--jetstream', '--store_dir', directory] });
    const shared = { library: library.folder, natsUrl: server.url, elections: ['nightly'] };
    const plan = { ...(tiny ? TINY : FULL), progress };
    try {
      const rows = [
        ...(await measureCrashes(shared, plan)),
        await measureHandovers(shared, plan),
        await measureWrites(shared, plan),
      ];
      return { rows };
    } finally {
      await server.kill();
      rmSync(directory, { recursive: true, force: true });
    }
  },
};

async function measureCrashes(shared, { few, crashes: count, progress }) {
  const all = {
    pool: ['member', LIMIT_MS],
    recipe: ['recipe', LIMIT_MS],
    shortPool: ['member', SHORT_MS],
    shortRecipe: ['recipe', SHORTEST_KEY_MS],
  };
  // The four run at the same time, since they mostly wait.
  const measured = Object.entries(all).map(async ([name, [program, limitMs]]) => {
    const contenders = await Contenders.start(program, few, { ...shared, name, limitMs });
    const times = [];
    for (let done = 0; done < count; done++) {
      progress(`${done + 1} of ${count}, kill -9, ${name}`);
      // The restarted process hears one renewal first. Then the kills are spread evenly over the time between two.
      await sleep(RENEWS_AFTER[program] * limitMs * (1 + done / count));
      times.push(await contenders.crash());
    }
    await contenders.stop();
    return [name, percentile(times, 0.5)];
  });
  const p50 = Object.fromEntries(await Promise.all(measured));
  const row = (what, value, recipe, most) => ({
    figure: `jetstream: kill -9 to leader, ${what}, p50`,
    ...{ value, unit: 'ms', samples: count, beside: { name: 'recipe', value: recipe }, aim: { atMost: most * recipe } },
  });
  return [
    row('limit 3 s', p50.pool, p50.recipe, 0.85),
    row('the shortest limits, 0.5 s and 1 s', p50.shortPool, p50.shortRecipe, 0.5),
  ];
}

async function measureHandovers(shared, { few, handovers: count, progress }) {
  const contenders = await Contenders.start('member', few, { ...shared, name: 'handover', limitMs: SHORT_MS });
  const times = [];
  for (let done = 0; done < count; done++) {
    progress(`${done + 1} of ${count}, stepDown()`);
    // A member that has stepped down takes part again after a promise.
    await sleep(SHORT_MS + 200);
    times.push(await contenders.handOver());
  }
  await contenders.stop();
  const figure = 'jetstream: stepDown() to leader, p50';
  return { figure, value: percentile(times, 0.5), unit: 'ms', samples: count, aim: { atMost: 10 } };
}

async function measureWrites(shared, { many, size, settleMs, restMs, progress }) {
  const elections = Array.from({ length: size }, (_, index) => `shard-${index}`);
  const observer = await connect({ servers: shared.natsUrl });
  const perSecond = {};
  for (const program of ['member', 'recipe']) {
    progress(`${size} elections, ${program}`);
    let writes = 0;
    const name = `writes-${program}`;
    const contenders = await Contenders.start(program, many, { ...shared, elections, name, limitMs: LIMIT_MS });
    await sleep(settleMs);
    // Those that try in vain to create a key write nothing. So only the last revision tells.
    const stream = `KV_${program === 'member' ? 'graft-pools' : name}`;
    const lastOf = async () => (await (await observer.jetstreamManager()).streams.info(stream)).state.last_seq;
    writes -= await lastOf();
    await sleep(restMs);
    writes += await lastOf();
    perSecond[program] = (writes * 1_000) / restMs;
    await contenders.stop();
  }
  await observer.close();
  return {
    figure: `jetstream: writes of ${size.toLocaleString('en-US')} elections, ${many.length} members`,
    ...{ value: perSecond.member, unit: 'a second', beside: { name: 'recipe', value: perSecond.recipe } },
    aim: { atMost: perSecond.recipe / 50 },
  };
}
