// The stages of a join and of a restore. Tracing needs the unbundled command, which starts more slowly than the published one.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { GraftCluster } from './clusters.mjs';
import { Load } from './load.mjs';

export const joinTimeline = {
  name: 'join-timeline',
  about: 'a second and a third node join graft kv, with 100 MB and 16 writers, stage by stage',
  run: ({ library, tiny }) =>
    withTracedCluster(library, async (cluster, trace) => {
      await cluster.start('a');
      await cluster.fill(tiny ? 2 : 1_000);
      const load = new Load(cluster.store, { writers: tiny ? 2 : 16, pauseMs: tiny ? 10 : 0 });
      try {
        for (const id of tiny ? ['b'] : ['b', 'c']) {
          await load.route(cluster.portsWithout());
          await load.commits(tiny ? 5 : 500);
          await trace(`from starting ${id} until it votes`, () => cluster.start(id));
        }
      } finally {
        await load.stop();
      }
    }),
};

export const restoreTimeline = {
  name: 'restore-timeline',
  about: 'a restore of graft kv with 100 MB until three voters commit, stage by stage',
  run: ({ library, tiny }) =>
    withTracedCluster(library, async (cluster, trace) => {
      await cluster.found();
      await cluster.fill(tiny ? 2 : 1_000);
      await cluster.save();
      await cluster.loseAll();
      await trace('the restore command', () => cluster.restore());
      await trace('from starting three nodes until all commit', () => cluster.startAll());
    }),
};

/** Calls `use(cluster, trace)`. Each `trace(figure, action)` adds a row, and the stages that ended during the action. */
async function withTracedCluster({ modules }, use) {
  const directory = mkdtempSync(join(tmpdir(), 'graft-stages-'));
  const file = join(directory, 'stages.jsonl');
  const tracer = new URL(`trace-stages.mjs?${new URLSearchParams({ file })}`, import.meta.url);
  const main = join(modules, 'cli/unbundled-main.js');
  const cluster = new GraftCluster({ main, nodeFlags: ['--import', tracer.href] });
  const [rows, notes] = [[], []];
  try {
    await use(cluster, async (figure, action) => {
      const startMs = Date.now();
      await action().catch((cause) => {
        throw new Error([...notes, `${figure} failed after:`, ...stagesSince(startMs, file)].join('\n'), { cause });
      });
      rows.push({ figure, value: Date.now() - startMs, unit: 'ms' });
      notes.push(`${figure}:`, ...stagesSince(startMs, file));
    });
    return { rows, notes };
  } finally {
    await cluster.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

function stagesSince(startMs, file) {
  const column = (ms) => `${ms.toFixed(0).padStart(6)} ms`;
  const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
  return lines
    .map((line) => JSON.parse(line))
    .filter(({ atMs }) => atMs >= startMs)
    .map(({ atMs, cpuMs, id, text }) => `${column(atMs - startMs)}  CPU ${column(cpuMs)}  ${id} ${text}`);
}
