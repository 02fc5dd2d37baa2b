import { access, constants } from 'node:fs/promises';
import { ClusterClient } from '../../client/index.js';
import { HttpInquirer, type HttpTlsOptions } from '../../transport/http/index.js';
import { NatsInquirer } from '../../transport/nats/index.js';
import type { CommandCall } from '../command.js';
import { UsageError } from '../exit.js';
import { durationText } from '../text/time-text.js';
import type { Flag, Flags, FlagValues } from './flags.js';
import { NATS_FLAGS, natsSource, TLS_FLAGS } from './nats-flags.js';

/** The options that name the cluster to ask. */
export const CLUSTER_FLAGS = {
  cluster: { short: 'c', value: 'NAME', env: 'GRAFT_CLUSTER', help: "the cluster's name" },
  voters: {
    value: 'IDS',
    env: 'GRAFT_VOTERS',
    help: 'ids of all voters, with commas between',
    default: 'as the nodes report',
  },
} as const satisfies Flags;

/** The options for the connection. `served` adds those that only a node has over HTTP. */
export function transportFlags(served: Flags = {}) {
  return [
    { title: 'NATS, as the nats command line calls it', flags: NATS_FLAGS },
    { title: 'Or HTTP', flags: { ...HTTP_FLAGS, ...served } },
    { title: 'TLS, for NATS or HTTP; the variables count for NATS only', flags: TLS_FLAGS },
  ] as const;
}

/** The options of a command that asks a cluster. Each command has its own time limit. */
export function askingFlags(limitMs: number, help = 'how long an answer may take') {
  const timeout: Flag = { value: 'TIME', help, default: durationText(limitMs) };
  const flags = { ...CLUSTER_FLAGS, timeout };
  return [{ title: 'The cluster', flags }, ...transportFlags()] as const;
}

/** Makes a client for the cluster on the command line. */
export async function openClient({ given, env }: CommandCall): Promise<ClusterClient> {
  const cluster = given.required('cluster');
  const http = await readHttpFlags(given);
  const inquirer =
    http === undefined ? new NatsInquirer(await natsSource(given, env, 'graft')) : new HttpInquirer(http);
  return new ClusterClient({ cluster, voters: given.list('voters'), inquirer });
}

/** The options for HTTP in place of NATS. */
export const HTTP_FLAGS = {
  peers: { value: 'ID=URL,...', env: 'GRAFT_PEERS', help: 'the address of every node: HTTP instead of NATS' },
  prefix: { value: 'PATH', help: 'path below which the routes are', default: '/cluster' },
  'secret-file': { value: 'FILE', help: 'file with the secret that all nodes share' },
} as const satisfies Flags;

/** The values of the HTTP options. Files are named and not read, since they may be replaced while a command runs. */
export interface HttpFlagValues {
  readonly peers: Readonly<Record<string, string>>;
  readonly prefix: string;
  readonly secretFile: string | undefined;
  readonly tls: HttpTlsOptions | undefined;
}

/**
 * Reads the HTTP options.
 * @returns `undefined` without `--peers`.
 * @throws UsageError.
 */
export async function readHttpFlags(given: FlagValues): Promise<HttpFlagValues | undefined> {
  const peers = given.list('peers');
  if (peers === undefined) return undefined;
  const pairs = peers.map((peer) => {
    const [, id, url] = /^([^=]+)=(.+)$/.exec(peer) ?? [];
    if (id === undefined || url === undefined) throw new UsageError(`--peers has ${JSON.stringify(peer)}: give ID=URL`);
    return [id, url] as const;
  });
  return {
    peers: Object.fromEntries(pairs),
    prefix: given.text('prefix') ?? '/cluster',
    secretFile: await readable('secret-file', given.text('secret-file')),
    tls: await readTlsFlags(given),
  };
}

/** Reads the TLS options. Environment variables are ignored: they may have been set for NATS. */
async function readTlsFlags(given: FlagValues): Promise<HttpTlsOptions | undefined> {
  const [certFile, keyFile, caFile] = await Promise.all(
    ['tlscert', 'tlskey', 'tlsca'].map((flag) => readable(flag, given.typed(flag))),
  );
  if (certFile === undefined && keyFile === undefined && caFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined || caFile === undefined) {
    throw new UsageError('--tlscert, --tlskey and --tlsca belong together with --peers: give all three, or none');
  }
  return { certFile, keyFile, caFile };
}

/**
 * @returns `file`, if there is one.
 * @throws UsageError with the option's name when the file cannot be read.
 */
async function readable(flag: string, file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  await access(file, constants.R_OK).catch((cause: Error) => {
    throw new UsageError(`--${flag} cannot be read: ${cause.message}`);
  });
  return file;
}
