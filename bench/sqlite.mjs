import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { builtPackage } from '../scripts/build/built-package.mjs';
import { ensureSqlite, installSqliteExample } from '../scripts/ensure-sqlite.mjs';
import { Trio } from './replica/trio.mjs';
import { inTurns, median } from './statistics.mjs';
import { recordVersions, sqliteVersions } from './versions.mjs';

const MEMBER = fileURLToPath(new URL('sqlite/member.mjs', import.meta.url));
const COMMAND = [process.execPath, '--max-old-space-size=256', '--no-warnings', MEMBER];
const IMPORTS = ['graft-election/http', 'graft-election/replica', './sqlite-state-machine.mjs'];
const FULL = { largeMb: 1_000, smallMb: 10, keys: 10_000, turns: 5, loadMs: 1_000, loggedWrites: 20_000 };
const TINY = { largeMb: 2, smallMb: 1, keys: 100, turns: 1, loadMs: 20, loggedWrites: 10 };

/** Three processes over HTTP with default settings. The variable GRAFT_SQLITE_MB sets the size of the large database. */
export const sqlite = {
  name: 'sqlite',
  about: 'graft-election/sqlite with 1 GB and a 256 MB heap: joining, restart, writes beside the map',
  async run({ tiny, progress }) {
    const sizes = tiny ? TINY : { ...FULL, largeMb: Number(process.env.GRAFT_SQLITE_MB ?? FULL.largeMb) };
    if (!(sizes.largeMb >= 2)) throw new Error(`GRAFT_SQLITE_MB is ${process.env.GRAFT_SQLITE_MB}: give at least 2`);
    const packages = { library: await builtPackage(), sqlite: await ensureSqlite() };
    recordVersions(sqliteVersions(packages.sqlite));
    const folder = mkdtempSync(join(tmpdir(), 'graft-bench-'));
    try {
      installSqliteExample(folder, packages);
      const example = join(folder, 'index.mjs');
      writeFileSync(example, IMPORTS.map((name) => `export * from '${name}';\n`).join(''));
      const during = (system, measure) => Trio.during(COMMAND, { system, example }, measure);
      const rows = await during('sqlite', async (large) => {
        progress('filling');
        const allKeys = await found(large, sizes.largeMb);
        progress('joining');
        const rows = await joins(large, sizes);
        progress('restarts');
        rows.push(...(await during('sqlite', (small) => restarts(large, small, sizes))));
        progress('writes');
        return [...rows, ...(await during('map', (map) => writes(large, map, { ...sizes, allKeys })))];
      });
      return {
        rows,
        notes: [`${sizes.largeMb} MB of 100-byte values; block and memory are the highest of any member`],
      };
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
};

function askAll(trio, kind) {
  return Promise.all(trio.processes.map(({ ask }) => ask({ kind })));
}

function load(trio, order) {
  return trio.askLeader({ kind: 'load', outstanding: 256, ms: 60_000, most: Number.MAX_SAFE_INTEGER, ...order });
}

/** Starts and fills the first member. Resolves with the number of keys. */
async function found({ processes: [{ ask }] }, megabytes) {
  await ask({ kind: 'start' });
  const keys = megabytes > 0 ? await ask({ kind: 'fill', bytes: megabytes * 1e6 }) : 0;
  await ask({ kind: 'compact' });
  return keys;
}

/** Adds the other members, one at a time. */
async function grow(trio) {
  const joined = [];
  for (const { ask } of trio.processes.slice(1)) {
    const begunMs = performance.now();
    await ask({ kind: 'start' });
    joined.push({ restores: await ask({ kind: 'untilVoter' }), ms: performance.now() - begunMs });
  }
  return joined;
}

/** One client writes without a pause meanwhile. */
async function joins(trio, { keys }) {
  const [{ term }] = await askAll(trio, 'usage');
  let isGrowing = true;
  const write = async () => {
    while (isGrowing) await trio.processes[0].ask({ kind: 'load', outstanding: 1, ms: 100, most: 1_000, keys });
  };
  const [joined] = await Promise.all([grow(trio).finally(() => (isGrowing = false)), write()]);
  if (joined.some(({ restores }) => restores === 0)) throw new Error('a member has joined without a snapshot');
  const usages = await askAll(trio, 'usage');
  const highest = (field) => Math.max(...usages.map((usage) => usage[field]));
  return [
    { figure: 'joining: until the third member votes and reads', value: joined[1].ms, unit: 'ms' },
    { figure: 'joining: elections', value: highest('term') - term, unit: '', samples: 2, aim: { atMost: 0 } },
    { figure: 'joining: longest block', value: highest('blockMs'), unit: 'ms' },
    { figure: 'joining: peak memory', value: highest('peakBytes') / 1e6, unit: 'MB' },
  ];
}

/** Kills all members. start() is timed on its own too, since loading Node.js and the election would hide a difference. */
async function restarts(large, small, { smallMb, keys, turns, loggedWrites }) {
  await found(small, smallMb);
  await grow(small);
  // A start reads the log, so both get the same writes after their last checkpoint.
  for (const trio of [large, small]) {
    await askAll(trio, 'compact');
    await load(trio, { keys, most: loggedWrites });
  }
  const samples = await inTurns([large, small], turns, async (trio) => {
    await trio.startAgain();
    const begunMs = performance.now();
    const startMs = median(await askAll(trio, 'start'));
    await askAll(trio, 'commit');
    return [startMs, performance.now() - begunMs];
  });
  return ['Replica.start()', 'until every member has written'].map((name, at) => {
    const [value, reference] = samples.map((each) => median(each.map((times) => times[at])));
    const beside = { name: `with ${smallMb} MB`, value: reference };
    return { figure: `restart: ${name}`, value, unit: 'ms', samples: turns, aim: { atMost: 2 * reference }, beside };
  });
}

/** A transaction writes every page that it has touched, so the rate depends on how scattered the keys are. */
async function writes(large, map, { keys, allKeys, turns, loadMs }) {
  await found(map, 0);
  await grow(map);
  const rates = async (trios, order) =>
    (await inTurns(trios, turns, (trio) => load(trio, { ms: loadMs, ...order }))).map(median);
  const row = (name, value) => ({ figure: `256 outstanding writes: ${name}`, value, unit: 'a second', samples: turns });
  // Warms up the compiler.
  await rates([large, map], { keys });
  const rows = [];
  for (const isRandom of [false, true]) {
    const [value, reference] = await rates([large, map], { keys, isRandom });
    const name = `${keys.toLocaleString('en-US')} keys ${isRandom ? 'at random' : 'in order'}`;
    rows.push({ ...row(name, value), aim: { atLeast: reference / 2 }, beside: { name: 'the map', value: reference } });
  }
  // The map cannot hold that many keys in this heap.
  const [scattered] = await rates([large], { keys: allKeys, isRandom: true });
  return [...rows, row('all keys at random', scattered)];
}
