// `npm run demo`: three nodes elect a leader and lose it in four ways; then diskless instances elect one in a pool. It
// runs in a fresh clone, so it imports only Node's own modules until the dependencies are installed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ClusterView } from './demo/cluster-view.mjs';
import { runConsole } from './demo/console.mjs';
import { ProcessPool } from './demo/pool/process-pool.mjs';
import { tellPoolStory } from './demo/pool/story.mjs';
import { ProcessCluster } from './demo/process-cluster.mjs';
import { Screen } from './demo/screen.mjs';
import { tellStory } from './demo/story.mjs';
import { cacheModules } from './harness/compile-cache.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { ensureNatsServer } from './install/ensure-nats-server.mjs';

const USAGE = `npm run demo [-- options]

  --interactive, -i   kill, stop, continue and restart the members yourself
  --memory            an in-memory network within one process instead of a nats-server and three processes
  --help, -h          show this help

NO_COLOR=1 turns colours off. GRAFT_NATS_SERVER=/path/to/nats-server says which server to start.
Exit code: 0 when everything happened that is shown, 1 when something did not.`;

const SIGNAL_EXIT_CODES = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 };

process.exitCode = await main();

async function main() {
  const options = readOptions();
  if (options === undefined) return 2;
  if (options.help) {
    console.log(USAGE);
    return 0;
  }

  ensureDependencies();
  cacheModules();
  const { MemoryCluster } = await import('./demo/memory-cluster.mjs');
  const { MemoryPool } = await import('./demo/pool/memory-pool.mjs');
  const screen = new Screen(process.stdout);
  const [view, poolView] = [new ClusterView(), new ClusterView()];
  const directory = mkdtempSync(join(tmpdir(), 'graft-demo-'));
  const cleanUp = () => rmSync(directory, { recursive: true, force: true });
  // An uncaught error must leave nothing behind either. The harness has killed the processes by then.
  process.once('exit', cleanUp);
  let interruptedBy;
  for (const signal of Object.keys(SIGNAL_EXIT_CODES)) {
    process.on(signal, () => {
      interruptedBy ??= signal;
      for (const each of [view, poolView]) each.fail(new Error(`interrupted by ${signal}`));
    });
  }

  const running = [];
  const run = (cluster) => {
    running.push(cluster);
    return cluster;
  };
  try {
    const setup = { directory, ...(await findServer(options)) };
    const [Cluster, Pool] = setup.server === undefined ? [MemoryCluster, MemoryPool] : [ProcessCluster, ProcessPool];
    const cluster = run(new Cluster({ ...setup, report: (report) => view.take(report) }));
    if (options.interactive) {
      await runConsole({ cluster, view, screen });
    } else {
      await tellStory({ cluster, view, screen });
      await cluster.close();
      const pool = run(new Pool({ ...setup, report: (report) => poolView.take(report) }));
      await tellPoolStory({ pool, view: poolView, screen });
      screen.line(screen.style('green', 'Everything happened as shown.'));
    }
    return view.violation === undefined && poolView.violation === undefined ? 0 : 1;
  } catch (error) {
    screen.showLive(() => undefined);
    screen.drain();
    console.error(interruptedBy === undefined ? `The demo FAILED: ${error.message}` : `The demo was ${error.message}.`);
    return SIGNAL_EXIT_CODES[interruptedBy] ?? 1;
  } finally {
    screen.close();
    for (const cluster of running) await cluster.close();
    cleanUp();
  }
}

function readOptions() {
  try {
    return parseArgs({
      options: {
        interactive: { type: 'boolean', short: 'i', default: false },
        memory: { type: 'boolean', default: false },
        help: { type: 'boolean', short: 'h', default: false },
      },
    }).values;
  } catch (error) {
    console.error(`${error.message}\n\n${USAGE}`);
    return undefined;
  }
}

/** The nats-server to start, or why there is none. */
async function findServer({ memory }) {
  if (memory) return { why: '--memory was given' };
  try {
    return { server: await ensureNatsServer() };
  } catch (error) {
    return { why: error.message };
  }
}
