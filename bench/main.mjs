// `npm run bench`: the benchmarks, by name or all of them; `npm run bench -- --help` says more.
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { builtPackage } from '../scripts/build/built-package.mjs';
import { ensureDependencies } from '../scripts/install/ensure-dependencies.mjs';
import { libraryIn } from './library.mjs';
import { machine } from './machine.mjs';
import { meetsAim, setUp, table } from './report.mjs';
import { defaultFiles, saveRun } from './results.mjs';
import { commonVersions, withVersions } from './versions.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));

const USAGE = `npm run bench -- [NAME ...] [options]

Runs the benchmarks NAME, or all, prints a table for each and writes all figures as JSON. Both name the release,
the commit, the machine and the versions of the software that was used.

  --list            the benchmarks, and what each measures
  --tiny            as little as shows that they run: the figures mean nothing
  --seed N          where everything random comes from (default 1)
  --json FILE       where the figures go (default: a new file in .cache/bench/runs, and .cache/bench/latest.json)
  --compare FILE    the JSON of an earlier run, to compare with
  --beside FOLDER   the dist/ of another build, for the benchmarks "pairs", "idle", "kv", "routine" and "slow-writes"
  --help

For the benchmark "pairs":
  --case NAME       only this case; may be repeated: elections, idle-start, idle, commits

For the benchmark "kv":
  --case NAME       only this case; may be repeated: node, node-https, node-names, node-small, node-large, node-fetch,
                    kill, freeze, rates, watchers, crowd, locks

For the benchmark "routine":
  --case NAME       only this case; may be repeated: election, pool, map, sqlite, tenants, kv, run

For the benchmark "groups":
  --case NAME       only this case; may be repeated: create, idle, restart, busy, read, cold, new, kill, down, spread, used
  --groups N        how many groups (default 3000); also for "placement" (default 900)
  --without-peers   leaves out dragonboat and the separate replicas
  --profile FOLDER  writes a CPU profile of each host for each case there

Exit codes: 0 all ran; 1 one failed; 2 wrong usage. An aim that is missed is printed, and is no failure.`;

async function main() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      list: { type: 'boolean' },
      tiny: { type: 'boolean', default: false },
      seed: { type: 'string', default: '1' },
      json: { type: 'string' },
      compare: { type: 'string' },
      beside: { type: 'string' },
      case: { type: 'string', multiple: true },
      groups: { type: 'string' },
      'without-peers': { type: 'boolean' },
      profile: { type: 'string' },
      help: { type: 'boolean' },
    },
  });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  ensureDependencies();
  const { BENCHMARKS } = await import('./suite.mjs');
  if (values.list) {
    for (const { name, about } of BENCHMARKS) console.log(`${name.padEnd(20)} ${about}`);
    return 0;
  }
  const seed = Number(values.seed);
  if (!Number.isSafeInteger(seed)) throw new TypeError(`--seed is ${values.seed}: give a whole number`);
  const unknown = positionals.filter((name) => !BENCHMARKS.some((benchmark) => benchmark.name === name));
  if (unknown.length > 0) throw new TypeError(`there is no benchmark ${unknown.join(', ')}: see --list`);
  const chosen = BENCHMARKS.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
  return await runAll(chosen, {
    seed,
    tiny: values.tiny,
    beside: values.beside && resolve(values.beside),
    ...(await caseOptions(values, chosen)),
    files:
      values.json === undefined
        ? defaultFiles(join(project, '.cache/bench'), [...positionals, ...(values.case ?? [])])
        : [resolve(values.json)],
    kept: values.compare === undefined ? {} : readKept(values.compare),
  });
}

async function caseOptions({ case: cases, groups, 'without-peers': withoutPeers, profile }, chosen) {
  const { GROUP_CASES } = await import('./groups.mjs');
  const { KV_CASES } = await import('./kv.mjs');
  const { PAIR_CASES } = await import('./pairs.mjs');
  const { ROUTINE_CASES } = await import('./routine.mjs');
  const casesOf = { groups: GROUP_CASES, kv: KV_CASES, pairs: PAIR_CASES, routine: ROUTINE_CASES };
  const known = chosen.flatMap(({ name }) => casesOf[name] ?? []);
  const unknown = cases?.find((name) => known.length > 0 && !known.includes(name));
  if (unknown !== undefined) throw new TypeError(`--case is ${unknown}: give one of ${known.join(', ')}`);
  const count = groups === undefined ? undefined : Number(groups);
  if (count !== undefined && !(Number.isInteger(count) && count >= 12 && count <= 18_000)) {
    throw new TypeError(`--groups is ${groups}: give a whole number from 12 to 18000`);
  }
  return { cases, groups: count, withoutPeers, profiles: profile && resolve(profile) };
}

async function runAll(benchmarks, { files, kept, ...options }) {
  const { seed, tiny } = options;
  const library = libraryIn(join(await builtPackage(), 'dist'));
  const facts = machine();
  const common = await commonVersions(options.beside);
  const results = {};
  const save = () => saveRun(files, { machine: facts, args: process.argv.slice(2), seed, tiny, results });
  let failures = 0;
  for (const { name, about, run } of benchmarks) {
    console.log(`\n${name}: ${about}`);
    try {
      const { result, versions } = await withVersions(common, () => run({ ...options, library, progress }));
      const { rows, notes = [] } = result;
      progress();
      results[name] = { rows, notes, versions };
      console.log(table(rows, kept[name]?.rows));
      for (const note of notes) console.log(note);
      console.log(setUp(facts, versions));
    } catch (error) {
      progress();
      failures += 1;
      console.error(error);
    }
    // After each benchmark, so that an interrupted run keeps what it has measured.
    save();
  }
  const missed = Object.values(results).flatMap(({ rows }) => rows.filter((row) => meetsAim(row) === false));
  console.log(`\n${files.join('\n')}\n${missed.length} aims missed, ${failures} benchmarks failed`);
  return failures === 0 ? 0 : 1;
}

function readKept(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8')).results;
  } catch (error) {
    if (error.code === 'ENOENT')
      throw new TypeError(`--compare is ${file}, which does not exist: give the JSON of a run`);
    throw error;
  }
}

/** Shows the progress of a long benchmark on a terminal. */
function progress(text = '') {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
}

try {
  process.exitCode = await main();
} catch (error) {
  console.error(error instanceof TypeError ? `${error.message}\n\n${USAGE}` : error);
  process.exitCode = error instanceof TypeError ? 2 : 1;
}
