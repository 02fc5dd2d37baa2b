import { GraftError } from '../../base/errors.js';
import type { ClusterClient } from '../../client/index.js';
import { parsePoolName } from '../../core/pool/ids.js';
import { pause } from '../../runtime/timeouts.js';
import { isLoopback } from '../../transport/peers/addresses.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit.js';
import { askingFlags, openClient } from '../flags/cluster-flags.js';
import { type Flags, type FlagValues, INTERVAL_FLAG, parseListenAddress, readIntervalFlag } from '../flags/flags.js';
import { askingPoolFlags, openPoolClient, readTimeoutFlag } from '../flags/pool-flags.js';
import type { Terminal } from '../output/terminal.js';
import { readAssets } from './assets.js';
import { DashboardServer, type DashboardServerStart } from './dashboard-server.js';
import { Observation, RoundLimit } from './observation.js';
import type { Snapshot } from './page-protocol.js';
import { PoolObservation } from './pool-observation.js';
import { parseAllowedNames } from './request-guard.js';

const DEFAULT_LISTEN = '127.0.0.1:7480';
/** The page reports silence after this many milliseconds, in addition to the length of a round. */
const PATIENCE_MS = 2_000;

export const PAGE_FLAGS = {
  listen: { value: 'HOST:PORT', help: 'address of the page; port 0 is any free port', default: DEFAULT_LISTEN },
  'allow-host': { value: 'NAMES', help: 'host names of the page, besides localhost and IP addresses' },
} as const satisfies Flags;

export function readPageFlags(given: FlagValues): Pick<DashboardServerStart, 'listen' | 'names'> {
  return {
    listen: parseListenAddress(given.text('listen') ?? DEFAULT_LISTEN),
    names: parseAllowedNames(given.list('allow-host') ?? []),
  };
}

export interface ServedPage extends Omit<DashboardServerStart, 'assets' | 'patienceMs'> {
  readonly shown: 'cluster' | 'pool';
  /** The longest time from one snapshot to the next, in milliseconds. */
  readonly roundMs: number;
}

/** Starts the server of a page, and prints its address. Warns if other machines can reach it. */
export async function servePage(
  { shown, roundMs, ...start }: ServedPage,
  terminal: Terminal,
): Promise<DashboardServer> {
  const assets = await readAssets(shown);
  const server = await DashboardServer.start({ ...start, assets, patienceMs: PATIENCE_MS + roundMs });
  if (!isLoopback(start.listen.host)) {
    const also = start.stepDownClient === undefined ? '' : ' and can make the leader hand over';
    terminal.note(`graft: everybody who can reach ${server.url} sees the ${shown}${also}; no password is asked for`);
  }
  if (terminal.json) terminal.value({ url: server.url });
  else terminal.line(server.url);
  return server;
}

const DEFAULT_TIMEOUT_MS = 1_000;

export const dashboardCommand: Command = {
  summary: 'shows the same in a browser',
  usage: '--cluster NAME [--listen HOST:PORT] [options]',
  details:
    'Serves a page that shows the cluster live: the nodes as a ring with their roles and terms, the lease of the leader, links\n' +
    'without heartbeats, former leaders, and all changes. The page loads nothing from elsewhere. It has no vote, and counts\n' +
    'toward no quorum. Prints its address, with --json as {"url"}, and serves until Ctrl-C.\n\n' +
    'Only this machine can reach it unless --listen says otherwise. It asks for no password: everybody who can reach it sees\n' +
    'the cluster. With --allow-step-down the page can make the leader hand over, if the leader allows that too.',
  examples: [
    'graft dashboard --cluster reports                             # then open http://127.0.0.1:7480/',
    'graft dashboard -c reports --listen 0 --allow-step-down       # any free port; it prints which',
    'ssh -t -L 7480:127.0.0.1:7480 n1 graft dashboard -c reports   # of another machine, through ssh',
    'graft dashboard -c reports --listen 0.0.0.0:7480 --allow-host ops.example.org',
  ],
  flags: [
    {
      title: 'The page',
      flags: {
        ...PAGE_FLAGS,
        'allow-step-down': { help: 'lets the page make the leader hand over' },
        interval: INTERVAL_FLAG,
      },
    },
    ...askingFlags(DEFAULT_TIMEOUT_MS),
  ],
  exits: ['unreachable'],
  async run(call) {
    const { given, terminal, signal } = call;
    const address = readPageFlags(given);
    const intervalMs = readIntervalFlag(given);
    const limitMs = given.durationMs('timeout') ?? DEFAULT_TIMEOUT_MS;
    const canStepDown = given.switch('allow-step-down');
    await using client = await openClient(call);
    const watcher = new Watcher({ client, intervalMs, limitMs });
    // Asks once before it serves the page, so that a wrong command line fails at once and does not show an empty page.
    const first = await watcher.look(signal);
    const page = { ...address, cluster: given.required('cluster'), stepDownClient: canStepDown ? client : undefined };
    await using server = await servePage({ ...page, shown: 'cluster', roundMs: intervalMs + limitMs }, terminal);
    server.tell(first);
    await watcher.run((snapshot) => server.tell(snapshot), signal);
    return EXIT.done;
  },
};

export const poolDashboardCommand: Command = {
  summary: 'shows the same as status --pool in a browser',
  usage: '--pool NAME [--listen HOST:PORT] [options]',
  details:
    'Serves a page that shows the pool live: the shards of each member, their moves, the voters, and what is not in step.\n' +
    'The page only watches. Prints its address, with --json as {"url"}, and serves until Ctrl-C.\n\n' +
    'Only this machine can reach it unless --listen says otherwise. It asks for no password.',
  examples: [
    'graft dashboard --pool orders    # then open http://127.0.0.1:7480/',
    'graft dashboard --pool orders --jetstream',
  ],
  flags: [{ title: 'The page', flags: { ...PAGE_FLAGS, interval: INTERVAL_FLAG } }, ...askingPoolFlags()],
  exits: ['unreachable'],
  async run(call) {
    const { given, terminal, signal } = call;
    const pool = parsePoolName(given.required('pool'));
    const page = { ...readPageFlags(given), cluster: pool, stepDownClient: undefined };
    const [intervalMs, limitMs] = [readIntervalFlag(given), readTimeoutFlag(given)];
    await using poolClient = await openPoolClient(call, pool);
    const look = () => poolClient.overview(pool, { timeoutMs: limitMs, signal });
    // Asks once before it serves the page, so that a wrong command line fails at once and does not show an empty page.
    const observation = new PoolObservation(await look(), Date.now());
    await using server = await servePage({ ...page, shown: 'pool', roundMs: intervalMs + limitMs }, terminal);
    while (!signal.aborted) {
      server.tell(observation.snapshot);
      await pause(intervalMs, signal);
      try {
        observation.take(await look(), Date.now());
      } catch (error) {
        // Somebody has answered before, so there will be answers again.
        if (error instanceof GraftError) observation.lose(error.message, Date.now());
        else if (!signal.aborted) throw error;
      }
    }
    return EXIT.done;
  },
};

export interface WatcherStart {
  readonly client: ClusterClient;
  /** Milliseconds from one round to the next. */
  readonly intervalMs: number;
  /** Milliseconds that an answer may take. */
  readonly limitMs: number;
}

/** Asks the cluster again and again, and makes snapshots of the results. */
export class Watcher {
  readonly #client: ClusterClient;
  readonly #intervalMs: number;
  readonly #limit: RoundLimit;
  readonly #observation: Observation;

  constructor({ client, intervalMs, limitMs }: WatcherStart) {
    this.#client = client;
    this.#intervalMs = intervalMs;
    this.#limit = new RoundLimit(limitMs);
    this.#observation = new Observation(Date.now());
  }

  /**
   * Asks once.
   * @throws GraftError when nobody can be asked.
   */
  async look(signal: AbortSignal): Promise<Snapshot> {
    const askedMs = performance.now();
    const status = await this.#client.status({ limitMs: this.#limit.ms, signal });
    this.#limit.learn(status);
    this.#observation.take(status);
    return this.#observation.snapshot(Date.now(), performance.now() - askedMs);
  }

  /** Asks again and again until `signal` aborts. */
  async run(tell: (snapshot: Snapshot) => void, signal: AbortSignal): Promise<void> {
    let seenMs = performance.now();
    while (!signal.aborted) {
      const begunMs = performance.now();
      try {
        tell(await this.look(signal));
        seenMs = begunMs;
      } catch (error) {
        if (signal.aborted) return;
        // The server was there before, so it will come back.
        if (!(error instanceof GraftError)) throw error;
        this.#observation.lose(error.message, Date.now());
        tell(this.#observation.snapshot(Date.now(), performance.now() - seenMs));
      }
      await pause(Math.max(0, begunMs + this.#intervalMs - performance.now()), signal);
    }
  }
}
