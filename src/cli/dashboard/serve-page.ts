import { isLoopback } from '../../transport/http/loopback.js';
import type { Flags, FlagValues } from '../flags/flags.js';
import { parseListenAddress } from '../flags/listen-address.js';
import type { Terminal } from '../output/terminal.js';
import { readAssets } from './assets.js';
import { DashboardServer, type DashboardServerStart } from './dashboard-server.js';
import { parseAllowedNames } from './guards/allowed-names.js';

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
