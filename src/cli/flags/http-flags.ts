import { access, constants } from 'node:fs/promises';
import type { HttpTlsOptions } from '../../transport/http/credentials/options.js';
import { UsageError } from '../failure.js';
import type { Flags, FlagValues } from './flags.js';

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
