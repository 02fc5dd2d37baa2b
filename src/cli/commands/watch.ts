import { GraftError } from '../../base/errors.ts';
import { type ClusterClient, type ClusterStatus, changesBetween } from '../../client/index.ts';
import { overviewOf } from '../../pool/client/pool-overview.ts';
import { pause } from '../../runtime/timeouts.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT } from '../exit.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import { type FlagValues, INTERVAL_FLAG, readIntervalFlag } from '../flags/flags.ts';
import { minPollIntervalMs, POOL_CLIENT_FLAGS, PoolQuery } from '../flags/pool-flags.ts';
import type { Terminal } from '../output/terminal.ts';
import { changeText, statusLines } from '../text/cluster-text.ts';
import { PoolChanges } from '../text/pool-changes.ts';
import { overviewLines } from '../text/pool-text.ts';
import { clockTime } from '../text/time-text.ts';

/** How many recent changes the live screen shows. */
const MAX_RECENT = 12;
const CLUSTER_TIMEOUT_MS = 500;

const WATCH_FLAGS = {
  title: 'Polling',
  flags: { interval: INTERVAL_FLAG, for: { value: 'TIME', help: 'exit after this long', default: 'never' } },
} as const;

export const watchCommand: Command = {
  summary: 'shows the status live, with every change',
  usage: '--cluster NAME [options]',
  details: [
    'On a terminal, shows the cluster and its recent changes until Ctrl-C. Otherwise prints one line per change; with',
    '--json, one object per change: {"at", "change", "status"}. It polls every --interval, so it misses changes that are',
    'over sooner. It does not vote or count toward a quorum.',
  ],
  examples: [
    'graft watch --cluster reports',
    'graft watch --cluster reports --json | jq -c .change',
    'graft watch --cluster reports --for 10m > changes.txt',
  ],
  flags: [WATCH_FLAGS, ...clusterClientFlags(CLUSTER_TIMEOUT_MS)],
  exits: ['unreachable'],
  endsWithReader: true,
  async run(call) {
    const schedule = readSchedule(call.flags);
    const limitMs = call.flags.durationMs('timeout') ?? CLUSTER_TIMEOUT_MS;
    await using client = await openClient(call);
    return await watch(new ClusterSource(client, limitMs, call.terminal), schedule, call);
  },
};

export const poolWatchCommand: Command = {
  summary: 'shows the status of a pool live, with every change',
  usage: '--pool NAME [options]',
  details: [
    'On a terminal, shows the pool and its recent changes until Ctrl-C. Otherwise prints one line per change; with --json,',
    'one object per change: {"at", "change"}. It polls every --interval, so it misses changes that are over sooner.',
    'It polls the voters of a large pool less often. Without --json, many changes in one shard group become one line.',
  ],
  examples: ['graft watch --pool orders', 'graft watch --pool orders --json --for 10m > changes.txt'],
  flags: [WATCH_FLAGS, ...POOL_CLIENT_FLAGS],
  exits: ['unreachable'],
  endsWithReader: true,
  async run(call) {
    const schedule = readSchedule(call.flags);
    await using query = await PoolQuery.open(call);
    return await watch(new PoolSource(query, call.terminal), schedule, call);
  },
};

interface Schedule {
  readonly intervalMs: number;
  readonly forMs: number | undefined;
}

function readSchedule(flags: FlagValues): Schedule {
  return { intervalMs: readIntervalFlag(flags), forMs: flags.durationMs('for') };
}

/** The result of one poll. */
interface Round {
  readonly atMs: number;
  readonly statusLines: readonly string[];
  /** What changed since the previous poll, as text and as the fields for `--json`. */
  readonly changes: readonly { readonly text: string; readonly fields: object }[];
  /** The minimum time until the next poll. */
  readonly minIntervalMs?: number;
}

interface WatchSource {
  poll(signal: AbortSignal): Promise<Round>;
}

/** Polls `source` and prints the results until the process is asked to exit or `--for` has passed. */
async function watch(source: WatchSource, { intervalMs, forMs }: Schedule, call: CommandCall): Promise<number> {
  const { terminal } = call;
  const over = new AbortController();
  const signal = AbortSignal.any([call.signal, over.signal]);
  if (forMs !== undefined) void pause(forMs, signal).then(() => over.abort());
  const screen = new Screen(terminal);
  let hasConnected = false;
  terminal.enterScreen();
  try {
    while (!signal.aborted) {
      let nextMs = performance.now() + intervalMs;
      try {
        const round = await source.poll(signal);
        if (!signal.aborted) screen.show(round);
        hasConnected = true;
        nextMs = Math.max(nextMs, performance.now() + (round.minIntervalMs ?? 0));
      } catch (error) {
        if (signal.aborted) break;
        // The first poll has to succeed. After that, a failure is an outage that will end.
        if (!hasConnected || !(error instanceof GraftError)) throw error;
        screen.showError(error.message);
      }
      // Backpressure: if the reader has stopped, unread results would fill the memory.
      await terminal.resultsRead(signal);
      await pause(Math.max(0, nextMs - performance.now()), signal);
    }
  } finally {
    over.abort();
    terminal.leaveScreen();
  }
  return EXIT.done;
}

/** Prints each round as a live screen, as lines or as JSON. */
class Screen {
  readonly #terminal: Terminal;
  readonly #recent: string[] = [];
  #lastError = '';

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  show({ atMs, statusLines, changes }: Round): void {
    const terminal = this.#terminal;
    for (const { text, fields } of changes) {
      const line = `${clockTime(atMs)}  ${text}`;
      if (!terminal.isLive) terminal.result({ at: new Date(atMs).toISOString(), ...fields }, [line]);
      this.#recent.push(line);
    }
    this.#recent.splice(0, this.#recent.length - MAX_RECENT);
    this.#lastError = '';
    terminal.repaint([...statusLines, '', terminal.paint('dim', 'changes'), ...this.#recent]);
  }

  showError(text: string): void {
    const terminal = this.#terminal;
    if (text === this.#lastError) return;
    this.#lastError = text;
    if (terminal.isLive) terminal.repaint([terminal.paint('red', text), '', ...this.#recent]);
    else terminal.note(`graft: ${text}`);
  }
}

class ClusterSource implements WatchSource {
  readonly #client: ClusterClient;
  readonly #limitMs: number;
  readonly #terminal: Terminal;
  #previous: ClusterStatus | undefined;

  constructor(client: ClusterClient, limitMs: number, terminal: Terminal) {
    this.#client = client;
    this.#limitMs = limitMs;
    this.#terminal = terminal;
  }

  async poll(signal: AbortSignal): Promise<Round> {
    const status = await this.#client.status({ limitMs: this.#limitMs, signal });
    const changes = changesBetween(this.#previous, status).map((change) => ({
      text: changeText(change, status, this.#terminal),
      fields: { change, status },
    }));
    this.#previous = status;
    return { atMs: status.atMs, statusLines: statusLines(status, this.#terminal), changes };
  }
}

class PoolSource implements WatchSource {
  readonly #query: PoolQuery;
  readonly #terminal: Terminal;
  readonly #changes: PoolChanges;

  constructor(query: PoolQuery, terminal: Terminal) {
    this.#query = query;
    // Programs that read the JSON get every change.
    this.#changes = new PoolChanges({ summarises: !terminal.json });
    this.#terminal = terminal;
  }

  async poll(signal: AbortSignal): Promise<Round> {
    const overview = await this.#query.overview(signal).catch((error: unknown) => {
      // An outage is reported as a change, so that it also appears in the JSON output.
      if (this.#changes.hasBegun && error instanceof GraftError) return overviewOf(this.#query.pool, []);
      throw error;
    });
    const changes = this.#changes.take(overview).map((text) => ({ text, fields: { change: text } }));
    const minIntervalMs = overview.servers === undefined ? minPollIntervalMs(overview) : 0;
    return { atMs: Date.now(), statusLines: overviewLines(overview, this.#terminal), changes, minIntervalMs };
  }
}
