// The case `locks` of the benchmark `kv`: the lock recipe with its defaults, on three nodes.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { urlOf } from '../membership/clusters.mjs';
import { KvOverHttp } from './systems.mjs';

/** `holdMs` is longer than a lease, so a lock that outlasts it has been renewed. */
const FULL = { waiters: 300, turnMs: 4_000, levels: [1_000, 2_000, 4_000, 8_000], holdMs: 10_000 };
const TINY = { waiters: 3, turnMs: 50, levels: [4], holdMs: 20 };
const WORK_MS = 10;
const CONCURRENT_ACQUISITIONS = 64;

export async function measureLocks({ library, tiny, progress }) {
  const settings = tiny ? TINY : FULL;
  const { KeyLocks } = await importRecipe();
  const { KvClient } = await import(pathToFileURL(join(library.folder, 'client/index.js')).href);
  const servers = new KvOverHttp(join(library.folder, 'cli/main.js'));
  let kv;
  try {
    await servers.start();
    const leader = await servers.leadingMember();
    kv = new KvClient({ endpoints: [...servers.portsWithout(leader.id), leader.port].map(urlOf) });
    const rows = [];
    // Instances share no queue, so each competes for a key as a process of its own would.
    for (const length of [1, 3]) {
      const figure = `locks: holders of one key, ${settings.waiters} waiters in ${length} KeyLocks`;
      progress(figure);
      const instances = Array.from({ length }, () => new KeyLocks(kv));
      rows.push({ figure, value: await handoverRate(instances, settings), unit: 'a second' });
    }
    rows.push(...(await lostLocks(new KeyLocks(kv), kv, settings, progress)));
    return { rows, notes: [] };
  } finally {
    await kv?.close();
    await servers.close();
  }
}

async function importRecipe() {
  const { build } = await import('rolldown');
  const input = fileURLToPath(new URL('../../examples/recipes/key-locks.ts', import.meta.url));
  const { output } = await build({ input, platform: 'node', write: false });
  return await import(`data:text/javascript,${encodeURIComponent(output[0].code)}`);
}

async function handoverRate(instances, { waiters, turnMs }) {
  let holders = 0;
  const compete = async (locks) => {
    const signal = AbortSignal.timeout(turnMs);
    try {
      for (;;) {
        const lock = await locks.acquire(`busy-${instances.length}`, { signal });
        holders += 1;
        await sleep(WORK_MS);
        await lock.release();
      }
    } catch (error) {
      if (error !== signal.reason) throw error;
    }
  };
  await Promise.all(Array.from({ length: waiters }, (_, at) => compete(instances[at % instances.length])));
  return (holders * 1_000) / turnMs;
}

/** Adds locks up to each level, and stops at the first level at which one is lost or cannot be acquired. Closes `kv`. */
async function lostLocks(locks, kv, { levels, holdMs }, progress) {
  const [rows, acquired] = [[], []];
  let keys = 0;
  for (const level of levels) {
    const figure = `locks: lost of ${level.toLocaleString('en-US')} that one process holds`;
    progress(figure);
    const fill = async () => {
      while (keys < level) acquired.push(await locks.tryAcquire(`key-${keys++}`).catch(() => undefined));
    };
    await Promise.all(Array.from({ length: CONCURRENT_ACQUISITIONS }, fill));
    await sleep(holdMs);
    const lost = acquired.filter((lock) => !lock?.isHeld()).length;
    rows.push({ figure, value: lost, unit: '' });
    if (lost > 0) break;
  }
  // With a closed client, a release only stops the lock's timers.
  await kv.close();
  await Promise.all(acquired.map((lock) => lock?.release()));
  return rows;
}
