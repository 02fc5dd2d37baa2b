// `npm run pictures`: regenerates the documentation's pictures from real runs. They are in docs/images, and are committed.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { comparisonPlot, FROM_GO, FROM_NODE } from './pictures/comparison.mjs';
import { overloadPlot } from './pictures/overload.mjs';

const USAGE = `npm run pictures -- failover
    Starts three nodes and the dashboard, kills the leader, and takes a screenshot.

npm run pictures -- pool
    Starts three voters, ten members and the dashboard, and takes a screenshot while the last member waits for its shards.

npm run pictures -- kv|kv-node|overload [FILE]
    Plots the JSON that the benchmark of that name wrote (default .cache/bench/latest.json).
    kv plots the case "rates" of the benchmark kv, and kv-node its case "node".
    Make each plot from the same run as its figures in docs/internals/benchmarks.md.`;

const PLOTS = new Map([
  ['kv', { name: 'kv-etcd.svg', draw: (run) => comparisonPlot(run, FROM_GO) }],
  ['kv-node', { name: 'kv-node.svg', draw: (run) => comparisonPlot(run, FROM_NODE) }],
  ['overload', { name: 'overload.svg', draw: overloadPlot }],
]);

const project = join(import.meta.dirname, '..');

function save(name, content) {
  writeFileSync(join(project, 'docs/images', name), content);
  console.log(`Wrote docs/images/${name}`);
}

const [picture, ...args] = process.argv.slice(2);
try {
  if (picture === 'failover' && args.length === 0) {
    ensureDependencies();
    const { failoverScreenshot } = await import('./pictures/failover.mjs');
    save('failover.png', await failoverScreenshot());
  } else if (picture === 'pool' && args.length === 0) {
    ensureDependencies();
    const { poolScreenshot } = await import('./pictures/pool.mjs');
    save('dashboard-pool.png', await poolScreenshot());
  } else if (PLOTS.has(picture) && args.length <= 1) {
    const file = args[0] ?? join(project, '.cache/bench/latest.json');
    const { name, draw } = PLOTS.get(picture);
    save(name, draw(JSON.parse(readFileSync(file, 'utf8'))));
  } else {
    console.log(USAGE);
    process.exitCode = picture === '--help' ? 0 : 2;
  }
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
