// `graft dashboard` polls a source and offers a snapshot to every open page:
//
//   ClusterSource, PoolSource   poll, and keep the history in an Observation or a PoolObservation
//   DashboardServer             serves the assets and the snapshots; RequestGuard rejects other sites
//   page/                       runs in the browser, and renders the snapshots of page-protocol.ts

import { GraftError } from '../../base/errors.ts';
import type { ClusterClient } from '../../client/index.ts';
import type { PoolOverview } from '../../pool/client/pool-overview.ts';
import { isShardOf } from '../../pool/client/spread-overview.ts';
import { parseGivenElection } from '../../pool/core/shard-names.ts';
import { pause } from '../../runtime/timeouts.ts';
import { isLoopback } from '../../transport/peers/addresses.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT } from '../exit.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import { type Flags, type FlagValues, INTERVAL_FLAG, parseListenAddress, readIntervalFlag } from '../flags/flags.ts';
import { minPollIntervalMs, POOL_CLIENT_FLAGS, PoolQuery } from '../flags/pool-flags.ts';
import { readAssets } from './assets.ts';
import { DashboardServer } from './dashboard-server.ts';
import { Observation, PollTimeout } from './observation.ts';
import type { PoolSnapshot, Snapshot } from './page-protocol.ts';
import { PoolObservation } from './pool-observation.ts';
import { parseAllowedNames } from './request-guard.ts';

const DEFAULT_LISTEN = '127.0.0.1:7480';
const CLUSTER_TIMEOUT_MS = 1_000;
/** How late a snapshot may be, beyond the length of a round, before the page marks itself as stale. */
const STALE_AFTER_MS = 2_000;

const PAGE_FLAGS = {
  listen: { value: 'HOST:PORT', help: 'address to serve on; port 0 picks a free port', default: DEFAULT_LISTEN },
  'allow-host': { value: 'NAMES', isList: true, help: 'host names to accept, besides localhost and IP addresses' },
  interval: INTERVAL_FLAG,
} as const satisfies Flags;

export const dashboardCommand: Command = {
  summary: 'shows the live status in a browser',
  usage: '--cluster NAME [--listen HOST:PORT] [options]',
  details: [
    "Serves a live page of the cluster: the nodes with their roles and terms, the leader's lease, links without heartbeats,",
    'past leaders and all changes. The page loads nothing from other sites. The command does not vote or count toward a',
    'quorum. It prints its URL (with --json as {"url"}) and serves until Ctrl-C.',
    '',
    'It listens on localhost unless --listen says otherwise. There is no authentication: anyone who can reach it sees the',
    'cluster. With --allow-step-down the page can make the leader hand over, if the leader allows that too.',
  ],
  examples: [
    'graft dashboard --cluster reports                             # then open http://127.0.0.1:7480/',
    'graft dashboard -c reports --listen 0 --allow-step-down       # picks a free port and prints it',
    'ssh -t -L 7480:127.0.0.1:7480 n1 graft dashboard -c reports   # on another machine, through ssh',
    'graft dashboard -c reports --listen 0.0.0.0:7480 --allow-host ops.example.org',
  ],
  flags: [
    {
      title: 'The page',
      flags: { ...PAGE_FLAGS, 'allow-step-down': { help: 'let the page make the leader hand over' } },
    },
    ...clusterClientFlags(CLUSTER_TIMEOUT_MS),
  ],
  exits: ['unreachable'],
  async run(call) {
    const { flags, signal } = call;
    const page = readPageFlags(flags);
    const limitMs = flags.durationMs('timeout') ?? CLUSTER_TIMEOUT_MS;
    await using client = await openClient(call);
    const isPatient = flags.durationMs('timeout') !== undefined;
    const source = new ClusterSource(client, new PollTimeout(limitMs, { isPatient }));
    await source.poll(signal);
    const stepDownClient = flags.switch('allow-step-down') ? client : undefined;
    return await serve(
      source,
      { ...page, kind: 'cluster', name: flags.required('cluster'), limitMs, stepDownClient },
      call,
    );
  },
};

export const poolDashboardCommand: Command = {
  summary: 'shows the live status of a pool in a browser',
  usage: '--pool NAME [--listen HOST:PORT] [options]',
  details: [
    "Serves a live, read-only page of the pool: each member's shards, shard moves, the voters, and which of them lag.",
    'It prints its URL (with --json as {"url"}) and serves until Ctrl-C.',
    '',
    'It listens on localhost unless --listen says otherwise. There is no authentication.',
  ],
  examples: [
    'graft dashboard --pool orders    # then open http://127.0.0.1:7480/',
    'graft dashboard --pool orders --jetstream',
  ],
  flags: [{ title: 'The page', flags: PAGE_FLAGS }, ...POOL_CLIENT_FLAGS],
  exits: ['unreachable'],
  async run(call) {
    const page = readPageFlags(call.flags);
    await using query = await PoolQuery.open(call);
    const source = new PoolSource(query, await query.overview(call.signal));
    const findLeader = (election: string) => source.findLeader(election);
    return await serve(source, { ...page, kind: 'pool', name: query.pool, limitMs: query.limitMs, findLeader }, call);
  },
};

function readPageFlags(flags: FlagValues) {
  return {
    listen: parseListenAddress(flags.text('listen') ?? DEFAULT_LISTEN),
    names: parseAllowedNames(flags.list('allow-host') ?? []),
    intervalMs: readIntervalFlag(flags),
  };
}

interface PageOptions extends ReturnType<typeof readPageFlags> {
  readonly kind: 'cluster' | 'pool';
  readonly name: string;
  /** The timeout of one poll. */
  readonly limitMs: number;
  readonly stepDownClient?: ClusterClient | undefined;
  readonly findLeader?: (election: string) => Promise<string>;
}

interface DashboardSource {
  /** @throws GraftError if the cluster or pool is unreachable. */
  poll(signal: AbortSignal): Promise<void>;
  recordOutage(reason: string): void;
  snapshot(): Snapshot | PoolSnapshot;
}

/**
 * Serves the page and keeps it up to date until the process is asked to exit. `source` has been polled once already, so
 * that a wrong command line fails at once instead of showing an empty page.
 */
async function serve(source: DashboardSource, page: PageOptions, { terminal, signal }: CommandCall): Promise<number> {
  const { kind, name, listen, names, intervalMs, limitMs, stepDownClient, findLeader } = page;
  const assets = await readAssets(kind);
  const patienceMs = STALE_AFTER_MS + intervalMs + limitMs;
  await using server = await DashboardServer.start({
    cluster: name,
    listen,
    names,
    assets,
    patienceMs,
    stepDownClient,
    findLeader,
  });
  if (!isLoopback(listen.host)) {
    const also = stepDownClient === undefined ? '' : ' and can make the leader hand over';
    terminal.note(`graft: anyone who can reach ${server.url} sees the ${kind}${also}; there is no authentication`);
  }
  terminal.result({ url: server.url }, [server.url]);
  let nextMs = performance.now() + intervalMs;
  while (!signal.aborted) {
    server.publish(source.snapshot());
    await pause(Math.max(0, nextMs - performance.now()), signal);
    nextMs = performance.now() + intervalMs;
    try {
      await source.poll(signal);
    } catch (error) {
      // The first poll succeeded, so this is an outage that will end.
      if (error instanceof GraftError) source.recordOutage(error.message);
      else if (!signal.aborted) throw error;
    }
  }
  return EXIT.done;
}

class ClusterSource implements DashboardSource {
  readonly #client: ClusterClient;
  readonly #timeout: PollTimeout;
  readonly #observation = new Observation(Date.now());
  /** When the last successful poll began. */
  #polledMs = 0;

  constructor(client: ClusterClient, timeout: PollTimeout) {
    this.#client = client;
    this.#timeout = timeout;
  }

  async poll(signal: AbortSignal): Promise<void> {
    const begunMs = performance.now();
    const status = await this.#timeout.poll((limitMs) => this.#client.status({ limitMs, signal }));
    this.#observation.take(status);
    this.#polledMs = begunMs;
  }

  recordOutage(reason: string): void {
    this.#observation.recordOutage(reason, Date.now());
  }

  snapshot(): Snapshot {
    return this.#observation.snapshot(Date.now(), performance.now() - this.#polledMs);
  }
}

class PoolSource implements DashboardSource {
  readonly #query: PoolQuery;
  readonly #observation: PoolObservation;
  #overview: PoolOverview;
  #answeredMs = performance.now();

  constructor(query: PoolQuery, first: PoolOverview) {
    this.#query = query;
    this.#overview = first;
    this.#observation = new PoolObservation(first, Date.now());
  }

  async poll(signal: AbortSignal): Promise<void> {
    if (performance.now() - this.#answeredMs < minPollIntervalMs(this.#overview)) return;
    this.#overview = await this.#query.overview(signal);
    this.#answeredMs = performance.now();
    this.#observation.take(this.#overview, Date.now());
  }

  /** Voters list only some of the shards of a large pool, so they are asked. Without voters, the overview has all. */
  async findLeader(name: string): Promise<string> {
    const election = parseGivenElection(name, 'the shard');
    const { elections, servers, spreads } = this.#overview;
    if (this.#observation.snapshot.headline.tone === 'unseen') return 'the pool is unreachable: try again later';
    if (!isShardOf(spreads, election)) return `there is no ${name}`;
    const listed = elections.find((each) => each.election === election);
    const found =
      servers === undefined
        ? await this.#query.lookUp(election)
        : listed?.leader && { member: listed.leader, term: listed.term };
    return found ? `${name} was led by ${found.member}, term ${found.term}` : `${name} had no known leader`;
  }

  recordOutage(reason: string): void {
    this.#observation.recordOutage(reason, Date.now());
  }

  snapshot(): PoolSnapshot {
    return this.#observation.snapshot;
  }
}
