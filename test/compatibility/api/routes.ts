import { request } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { freePort } from '../../../scripts/harness/ports.mjs';
import type { ConsumerProject } from '../consumer-project.ts';
import { captures, type Surface } from './surface.ts';

/** PUT comes first and DELETE last, so that the key of `graft kv` exists for every request. */
const METHODS = ['PUT', 'GET', 'HEAD', 'POST', 'PATCH', 'DELETE'];
/** Paths as the docs write them (`POST /stepdown`, `/ready`), and as the report does. */
const PATH_HINT = /(?:`(?:[A-Z]+ )?|^route .*, (?:\/cluster)?)(\/[a-z-]*(?:\/KEY)?)[`:]/gm;
/** No page of the docs names these, since only the dashboard's own script requests them. */
const UNDOCUMENTED_PATHS = ['/', '/leader', '/snapshot', '/step-down'];
const START_LIMIT_MS = 60_000;

interface Listener {
  readonly name: string;
  /** The flags that open the listener. */
  readonly flags: (address: string) => readonly [string, string];
  readonly prefix?: string;
  /** Health and metrics listeners ignore the method, and promise only GET. */
  readonly methods?: readonly string[];
  /** A path that answers 503, or not at all, until the listener has started. */
  readonly readyPath: string;
}

interface Service {
  readonly command: string;
  readonly args: (natsUrl: string) => readonly string[];
  readonly listeners: readonly Listener[];
}

const statusListener = (command: string, flag: string, readyPath: string): Listener => ({
  name: `graft ${command} ${flag}`,
  flags: (address) => [flag, address],
  methods: ['GET'],
  readyPath,
});

const dashboardListener = (name: string): Listener => ({
  name,
  flags: (address) => ['--listen', address],
  readyPath: '/',
});

/** Runs until the other services are done, since those of a pool need it. */
const VOTER: Service = {
  command: 'voters',
  args: (natsUrl) => [...'--id v --voters v --dir voter --initial-cluster-state new --server'.split(' '), natsUrl],
  listeners: [statusListener('voters', '--http', '/ready')],
};

/** Each cluster has a single voter, so that it needs one process. */
const SERVICES: readonly Service[] = [
  {
    command: 'run',
    args: () => '--cluster routes --voters a --id a --log a.json --allow-step-down -- sleep 600'.split(' '),
    listeners: [
      {
        name: 'HTTP driver',
        flags: (address) => ['--peers', `a=http://${address}`],
        prefix: '/cluster',
        readyPath: '/status',
      },
      statusListener('run', '--metrics', '/metrics'),
    ],
  },
  {
    command: 'run --pool',
    args: (natsUrl) => ['routes', '--election', 'job', '--server', natsUrl, '--', 'sleep', '600'],
    listeners: [statusListener('run --pool', '--metrics', '/metrics')],
  },
  {
    command: 'kv',
    args: (natsUrl) => [
      ...'--cluster kv --voters a --id a --dir kv --initial-cluster-state new --server'.split(' '),
      natsUrl,
    ],
    listeners: [
      { name: 'graft kv --serve', flags: (address) => ['--serve', address], readyPath: '/kv' },
      statusListener('kv', '--http', '/alive'),
    ],
  },
  {
    command: 'dashboard',
    args: (natsUrl) => ['--cluster', 'kv', '--allow-step-down', '--server', natsUrl],
    listeners: [dashboardListener('graft dashboard')],
  },
  {
    command: 'dashboard --pool',
    args: (natsUrl) => ['routes', '--timeout', '60s', '--server', natsUrl],
    listeners: [dashboardListener('graft dashboard --pool')],
  },
];

export interface RouteSearch {
  readonly project: ConsumerProject;
  readonly natsUrl: string;
  /** The commands and flags of this build. A listener whose flag is missing is left out. */
  readonly commands: Surface;
  readonly hints: string;
}

/** Starts every listener, and finds the paths and methods that it answers with anything but 404 and 405. */
export async function readRoutes(search: RouteSearch): Promise<Surface> {
  const paths = [...new Set([...captures(search.hints, PATH_HINT), ...UNDOCUMENTED_PATHS])].sort();
  await using voter = await startService(search, VOTER);
  const routes = await probe(voter.listeners, paths);
  for (const service of SERVICES) {
    await using started = await startService(search, service);
    routes.push(...(await probe(started.listeners, paths)));
  }
  return new Map(routes);
}

async function probe(listeners: readonly (Listener & { readonly origin: string })[], paths: readonly string[]) {
  const routes: [string, string[]][] = [];
  for (const { name, origin, prefix = '', methods = METHODS } of listeners) {
    for (const path of paths) {
      const served = await servedMethods(origin + prefix + path, methods);
      if (served.length > 0) routes.push([`route ${name}, ${prefix}${path}`, served]);
    }
  }
  return routes;
}

async function startService({ project, natsUrl, commands }: RouteSearch, service: Service) {
  const flags = commands.get(`command graft ${service.command}, flags`) ?? [];
  const offered = service.listeners.filter((listener) => flags.includes(`${listener.flags('')[0]}=`));
  if (offered.length === 0) return { listeners: [], [Symbol.asyncDispose]: async () => {} };

  for (;;) {
    const listeners = await Promise.all(
      offered.map(async (listener) => {
        const address = `127.0.0.1:${await freePort()}`;
        return { ...listener, origin: `http://${address}`, args: listener.flags(address) };
      }),
    );
    const [command = '', ...variant] = service.command.split(' ');
    const args = [command, ...listeners.flatMap((each) => each.args), ...variant, ...service.args(natsUrl)];
    const graft = project.start('graft', args);
    const isReady = async () => {
      const urls = listeners.map(({ origin, prefix = '', readyPath }) => origin + prefix + readyPath);
      return (await Promise.all(urls.map((url) => statusOf('GET', url).catch(() => 0)))).every(
        (status) => status > 0 && status !== 503,
      );
    };
    const deadline = Date.now() + START_LIMIT_MS;
    while (!graft.hasEnded() && Date.now() < deadline) {
      if (await isReady()) return { listeners, [Symbol.asyncDispose]: graft.kill };
      await setTimeout(100);
    }
    await graft.kill();
    // Another test may take a port between freePort and the start of the command.
    if (!graft.output().includes('EADDRINUSE')) throw new Error(`graft ${args.join(' ')}:\n${graft.output()}`);
  }
}

async function servedMethods(url: string, methods: readonly string[]): Promise<string[]> {
  // Most candidates are unknown to a listener, and one request is enough to tell.
  if (methods.length > 1 && (await statusOf('OPTIONS', url)) === 404) return [];
  const served = [];
  for (const method of methods) {
    if (![404, 405].includes(await statusOf(method, url))) served.push(method);
  }
  return served;
}

/** Does not wait for the body, since some routes stream for ever. */
function statusOf(method: string, url: string): Promise<number> {
  return new Promise((resolve, reject) => {
    request(url, { method, agent: false, timeout: START_LIMIT_MS }, (response) => {
      resolve(response.statusCode ?? 0);
      response.destroy();
    })
      .on('timeout', () => reject(new Error(`${method} ${url} was not answered`)))
      .on('error', (cause) => reject(new Error(`${method} ${url} failed`, { cause })))
      .end();
  });
}
