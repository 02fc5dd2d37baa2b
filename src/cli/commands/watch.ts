import { GraftError } from '../../base/errors.js';
import { type ClusterStatus, changesBetween } from '../../client/index.js';
import { parsePoolName } from '../../core/pool/ids.js';
import { overviewOf, type PoolOverview } from '../../pool/client/pool-overview.js';
import { pause } from '../../runtime/timeouts.js';
import type { Command, CommandCall } from '../command.js';
import { EXIT } from '../exit.js';
import { askingFlags, openClient } from '../flags/cluster-flags.js';
import { INTERVAL_FLAG, readIntervalFlag } from '../flags/flags.js';
import { askingPoolFlags, openPoolClient, readTimeoutFlag } from '../flags/pool-flags.js';
import { changeText, statusLines } from '../text/cluster-text.js';
import { overviewLines } from '../text/pool-text.js';
import { clockTime } from '../text/time-text.js';

/** The number of recent changes on the live screen. */
const RECENT = 12;
const DEFAULT_TIMEOUT_MS = 500;

export const watchCommand: Command = {
  summary: 'shows the same as status, live, and all changes',
  usage: '--cluster NAME [options]',
  details:
    'On a terminal, the cluster and its recent changes, until Ctrl-C. Elsewhere one line for each change; with --json one\n' +
    'object for each: {"at", "change", "status"}. It asks every --interval, so it misses changes that are\n' +
    'over sooner. It has no vote, and counts toward no quorum.',
  examples: [
    'graft watch --cluster reports',
    'graft watch --cluster reports --json | jq -c .change',
    'graft watch --cluster reports --for 10m > changes.txt',
  ],
  flags: [
    {
      title: 'What is shown',
      flags: {
        interval: INTERVAL_FLAG,
        for: { value: 'TIME', help: 'ends after this', default: 'never' },
      },
    },
    ...askingFlags(DEFAULT_TIMEOUT_MS),
  ],
  exits: ['unreachable'],
  endsWithReader: true,
  async run(call) {
    const intervalMs = readIntervalFlag(call.given);
    const limitMs = call.given.durationMs('timeout') ?? DEFAULT_TIMEOUT_MS;
    const forMs = call.given.durationMs('for');
    await using client = await openClient(call);
    const over = new AbortController();
    const signal = AbortSignal.any([call.signal, over.signal]);
    if (forMs !== undefined) void pause(forMs, signal).then(() => over.abort());
    const screen = new Screen(call);
    call.terminal.enterScreen();
    try {
      while (!signal.aborted) {
        try {
          for await (const status of client.watch({ intervalMs, limitMs, signal })) {
            screen.take(status);
            // Waits for a reader that has stopped. Otherwise unread results would fill the memory.
            await call.terminal.resultsRead(signal);
          }
        } catch (error) {
          // The connection worked before, so the server will come back. The first connection has to succeed.
          if (!screen.hasSeen || !(error instanceof GraftError)) throw error;
          screen.complain(error.message);
          await pause(intervalMs, signal);
        }
      }
    } finally {
      over.abort();
      call.terminal.leaveScreen();
    }
    return EXIT.done;
  },
};

/** Prints the results of all rounds: a live screen, lines or JSON. */
class Screen {
  readonly #call: CommandCall;
  readonly #recent: string[] = [];
  #before: ClusterStatus | undefined;
  #complaint = '';

  constructor(call: CommandCall) {
    this.#call = call;
  }

  get hasSeen(): boolean {
    return this.#before !== undefined;
  }

  take(status: ClusterStatus): void {
    const { terminal } = this.#call;
    const at = new Date(status.atMs).toISOString();
    for (const change of changesBetween(this.#before, status)) {
      const line = `${clockTime(status.atMs)}  ${changeText(change, status, terminal)}`;
      if (terminal.json) terminal.value({ at, change, status });
      else if (!terminal.isLive) terminal.line(line);
      this.#recent.push(line);
    }
    this.#recent.splice(0, this.#recent.length - RECENT);
    this.#before = status;
    this.#complaint = '';
    terminal.repaint([...statusLines(status, terminal), '', terminal.paint('dim', 'changes'), ...this.#recent]);
  }

  complain(text: string): void {
    const { terminal } = this.#call;
    if (text === this.#complaint) return;
    this.#complaint = text;
    if (terminal.isLive) terminal.repaint([terminal.paint('red', text), '', ...this.#recent]);
    else terminal.note(`graft: ${text}`);
  }
}

export const poolWatchCommand: Command = {
  summary: 'shows the same as status --pool, live, and all changes',
  usage: '--pool NAME [options]',
  details:
    'On a terminal, the pool and its recent changes, until Ctrl-C. Elsewhere one line for each change; with --json one\n' +
    'object for each: {"at", "change"}. It asks every --interval, so it misses changes that are over sooner.',
  examples: ['graft watch --pool orders', 'graft watch --pool orders --json --for 10m > changes.txt'],
  flags: [
    {
      title: 'What is shown',
      flags: { interval: INTERVAL_FLAG, for: { value: 'TIME', help: 'ends after this', default: 'never' } },
    },
    ...askingPoolFlags(),
  ],
  exits: ['unreachable'],
  endsWithReader: true,
  async run(call) {
    const { given, terminal } = call;
    const pool = parsePoolName(given.required('pool'));
    const [intervalMs, limitMs, forMs] = [readIntervalFlag(given), readTimeoutFlag(given), given.durationMs('for')];
    await using poolClient = await openPoolClient(call, pool);
    const over = new AbortController();
    const signal = AbortSignal.any([call.signal, over.signal]);
    if (forMs !== undefined) void pause(forMs, signal).then(() => over.abort());
    const screen = new PoolScreen(call);
    terminal.enterScreen();
    try {
      while (!signal.aborted) {
        const overview = await poolClient.overview(pool, { timeoutMs: limitMs, signal }).catch((error: unknown) => {
          // Somebody has answered before, so there will be answers again. The first question has to succeed.
          if (signal.aborted || (screen.hasSeen && error instanceof GraftError)) return overviewOf(pool, []);
          throw error;
        });
        if (!signal.aborted) screen.take(overview);
        await terminal.resultsRead(signal);
        await pause(intervalMs, signal);
      }
    } finally {
      over.abort();
      terminal.leaveScreen();
    }
    return EXIT.done;
  },
};

/** Prints the results of all rounds: a live screen, lines or JSON. */
class PoolScreen {
  readonly #call: CommandCall;
  readonly #recent: string[] = [];
  #before: ReadonlySet<string> | undefined;

  constructor(call: CommandCall) {
    this.#call = call;
  }

  get hasSeen(): boolean {
    return this.#before !== undefined;
  }

  take(overview: PoolOverview): void {
    const { terminal } = this.#call;
    const nowMs = Date.now();
    const facts = factsOf(overview);
    for (const change of facts.filter((fact) => this.#before?.has(fact) !== true)) {
      const line = `${clockTime(nowMs)}  ${change}`;
      if (terminal.json) terminal.value({ at: new Date(nowMs).toISOString(), change });
      else if (!terminal.isLive) terminal.line(line);
      this.#recent.push(line);
    }
    this.#recent.splice(0, this.#recent.length - RECENT);
    this.#before = new Set(facts);
    terminal.repaint([...overviewLines(overview, terminal), '', terminal.paint('dim', 'changes'), ...this.#recent]);
  }
}

/** Lists the state of the pool in sentences. A sentence that was not in the last round is a change. */
function factsOf({ elections, voters, servers, missing, troubles }: PoolOverview): readonly string[] {
  if (voters.length === 0 && servers === undefined) return ['no voter answers'];
  return [
    ...elections.map(({ election, leader, term }) => `${leader ?? 'nobody'} leads ${election}, term ${term}`),
    ...missing.map((name) => `${servers === undefined ? 'voter' : 'server'} ${name} does not answer`),
    ...troubles.map((text) => `! ${text}`),
  ];
}
