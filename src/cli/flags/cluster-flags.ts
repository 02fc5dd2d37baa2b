import { describe } from '../../base/names.ts';
import { ClusterClient } from '../../client/index.ts';
import type { Inquirer } from '../../transport/control/inquirer.ts';
import { HttpInquirer, type HttpTlsOptions } from '../../transport/http/index.ts';
import { NatsInquirer } from '../../transport/nats/index.ts';
import { HTTP, withoutLogin } from '../../transport/peers/addresses.ts';
import type { CommandCall } from '../command.ts';
import { UsageError } from '../exit.ts';
import { durationText } from '../text/time-text.ts';
import { type Flag, type Flags, type FlagValues, readableFile } from './flags.ts';
import { NATS_FLAGS, natsSource, TLS_FLAGS } from './nats-flags.ts';
import { chooseProtocol } from './peer-protocol.ts';

const CLUSTER_FLAGS = {
  cluster: { short: 'c', value: 'NAME', env: 'GRAFT_CLUSTER', help: 'name of the cluster' },
  voters: {
    value: 'IDS',
    isList: true,
    env: 'GRAFT_VOTERS',
    help: 'comma-separated ids of all voters',
    default: 'as the nodes report',
  },
} as const satisfies Flags;

const ENDPOINTS_FLAG = {
  endpoints: {
    value: 'URLS',
    isList: true,
    env: 'GRAFT_ENDPOINTS',
    help: 'instead of --peers: URLs of some replicas, which name the others',
  },
} as const satisfies Flags;

/** The connection flags. `served` adds the flags for HTTP and gRPC that only a node has, or only a client. */
export function transportFlags(served: Flags = {}) {
  return [
    { title: 'NATS (named as in the nats CLI)', flags: NATS_FLAGS },
    { title: 'HTTP or gRPC, instead of NATS', flags: { ...HTTP_FLAGS, ...served } },
    { title: 'TLS, for any transport; the variables apply to NATS only', flags: TLS_FLAGS },
  ] as const;
}

/** The flags of a command that queries a cluster. Each command has its own default timeout. */
export function clusterClientFlags(limitMs: number, help = 'how long to wait for responses') {
  const timeout: Flag = { value: 'TIME', help, default: durationText(limitMs) };
  const flags = { ...CLUSTER_FLAGS, timeout };
  return [{ title: 'The cluster', flags }, ...transportFlags(ENDPOINTS_FLAG)] as const;
}

/** Creates a client for the cluster named on the command line. */
export async function openClient(call: CommandCall): Promise<ClusterClient> {
  const cluster = call.flags.required('cluster');
  const inquirer = await createInquirer(call);
  return new ClusterClient({ cluster, voters: call.flags.list('voters'), inquirer });
}

async function createInquirer({ flags, env }: CommandCall): Promise<Inquirer> {
  const endpoints = flags.list('endpoints');
  const http = await readHttpFlags(flags, 'endpoints');
  if (http === undefined) return new NatsInquirer(await natsSource(flags, env, 'graft'));
  const { prefix, ...options } = { ...http, endpoints };
  if (chooseProtocol(flags, http.peers) === HTTP) return new HttpInquirer({ ...options, prefix });
  const { GrpcInquirer } = await import('../../transport/grpc/index.ts');
  return new GrpcInquirer(options);
}

export const HTTP_FLAGS = {
  peers: {
    value: 'ID=URL,...',
    isList: true,
    env: 'GRAFT_PEERS',
    help: 'URLs of all nodes: http://, https://, grpc:// or grpcs://',
  },
  prefix: { value: 'PATH', help: 'path prefix of the routes over HTTP', default: '/cluster' },
  'secret-file': { value: 'FILE', help: 'file with the secret that all nodes share' },
} as const satisfies Flags;

/** Holds paths rather than contents, because the files may be rotated while a command runs. */
interface HttpFlagValues {
  readonly peers: Readonly<Record<string, string>> | undefined;
  readonly prefix: string;
  readonly secretFile: string | undefined;
  readonly tls: HttpTlsOptions | undefined;
}

/** Reads the flags for HTTP and gRPC. Returns `undefined` unless `--peers` or the flag `alternative` rules out NATS. */
export async function readHttpFlags(flags: FlagValues, alternative = 'peers'): Promise<HttpFlagValues | undefined> {
  const peers = flags.list('peers');
  const selector = peers === undefined ? alternative : 'peers';
  if (flags.text(selector) === undefined) {
    flags.refuse(
      Object.keys(HTTP_FLAGS),
      'is for HTTP or gRPC, and this command uses NATS: give --peers too, or leave it out',
    );
    return undefined;
  }
  flags.refuse(
    Object.keys(NATS_FLAGS),
    `is for NATS, but ${flags.source(selector)} selects HTTP or gRPC: leave out or unset one of them`,
  );
  const pairs = (peers ?? []).map((peer) => {
    const [, id, url] = /^([^=:@]+)=(.+)$/.exec(peer) ?? [];
    if (id === undefined || url === undefined)
      throw new UsageError(`--peers has ${describe(withoutLogin(peer))}: give ID=URL`);
    return [id.trim(), url.trim()] as const;
  });
  const [twice] = pairs.find(([id], index) => pairs.findIndex(([other]) => other === id) !== index) ?? [];
  if (twice !== undefined)
    throw new UsageError(`${flags.source('peers')} names ${describe(twice)} twice: give each id once`);
  return {
    peers: peers && Object.fromEntries(pairs),
    prefix: flags.text('prefix') ?? '/cluster',
    secretFile: await readableFile('secret-file', flags.text('secret-file')),
    tls: await readTlsFlags(flags),
  };
}

/** Ignores the environment variables, which may have been set for NATS. */
async function readTlsFlags(flags: FlagValues): Promise<HttpTlsOptions | undefined> {
  const [certFile, keyFile, caFile] = await Promise.all(
    ['tlscert', 'tlskey', 'tlsca'].map((flag) => readableFile(flag, flags.typed(flag))),
  );
  if (certFile === undefined && keyFile === undefined && caFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined || caFile === undefined) {
    throw new UsageError('--tlscert, --tlskey and --tlsca belong together with --peers: give all three, or none');
  }
  return { certFile, keyFile, caFile };
}
