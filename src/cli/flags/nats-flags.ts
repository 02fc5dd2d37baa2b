import { access, constants } from 'node:fs/promises';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { warnIgnored, warnIgnoredOnce } from '../../runtime/warnings.js';
import type { NatsConnectOptions } from '../../transport/nats/index.js';
import { parseApiPrefix } from '../../transport/nats/jetstream/jetstream-api.js';
import { checkSource, tolerantOptions } from '../../transport/nats/options.js';
import { UsageError } from '../exit.js';
import type { Flags, FlagValues } from './flags.js';
import { type ContextFile, findNatsContext, type NatsContext, readNatsContext } from './nats-context.js';

/**
 * The TLS options. They and their variables have the names that the `nats` command line uses. The variables count only
 * for NATS.
 */
export const TLS_FLAGS = {
  tlscert: { value: 'FILE', env: 'NATS_CERT', help: 'certificate, PEM' },
  tlskey: { value: 'FILE', env: 'NATS_KEY', help: 'its key, PEM' },
  tlsca: { value: 'FILE', env: 'NATS_CA', help: 'authority that signed their certificates, PEM' },
} as const satisfies Flags;

/** The NATS options. They and their variables have the names that the `nats` command line uses. */
export const NATS_FLAGS = {
  server: {
    short: 's',
    value: 'URL',
    env: 'NATS_URL',
    help: 'servers, with commas between',
    default: '127.0.0.1:4222',
  },
  user: { value: 'USER', env: 'NATS_USER', help: 'user, or token where there is no password' },
  password: { value: 'PASSWORD', env: 'NATS_PASSWORD', help: 'password; safer in the variable' },
  token: { value: 'TOKEN', env: 'NATS_TOKEN', help: 'token; safer in the variable' },
  creds: { value: 'FILE', env: 'NATS_CREDS', help: "a user's credentials (JWT and seed)" },
  nkey: { value: 'FILE', env: 'NATS_NKEY', help: "a user's nkey seed" },
  context: { value: 'NAME', env: 'NATS_CONTEXT', help: 'a context of the nats command line' },
} as const satisfies Flags;

/**
 * Reads how to connect to NATS. The command line and the environment override the context. The context is the one in
 * `--context`; or, if neither a context nor a server is given, the one that was chosen with `nats context select`. With
 * a server it is not used, since its credentials are for other servers.
 *
 * @param name the name of the connection on the server.
 * @returns a function that is called before every dial. It reads the context's file anew, and the files named there are
 *   read anew too, so that renewed credentials count. It always uses the same context.
 * @throws UsageError; GraftError `INVALID_OPTION` for options that contradict each other, so that nobody connects with
 *   them.
 */
export async function natsSource(
  given: FlagValues,
  env: NodeJS.ProcessEnv,
  name: string,
): Promise<() => Promise<NatsConnectOptions>> {
  const file = await findContext(given, env);
  const warn = warnIgnoredOnce();
  const read = async (): Promise<NatsConnectOptions> => {
    const context = file === undefined ? {} : await readNatsContext(file, env);
    return tolerantOptions({ ...optionsFrom(given, context), name }, warn);
  };
  const options = await read();
  checkSource(options);
  await checkFiles(options);
  return read;
}

/**
 * Reads the prefix of the JetStream API from `--js-domain` or `--js-api-prefix`. The same fields of a context only get a
 * warning. Release 03c27d7 ignored them, so applying them could move an upgraded member to a second bucket, where it
 * would lead beside the members that are not upgraded yet.
 * @throws UsageError; GraftError `INVALID_OPTION`.
 */
export async function jetstreamApiPrefix(given: FlagValues, env: NodeJS.ProcessEnv): Promise<string> {
  const [domain, prefix] = [given.text('js-domain'), given.text('js-api-prefix')];
  const file = (domain ?? prefix) === undefined ? await findContext(given, env) : undefined;
  const context = file === undefined ? {} : await readNatsContext(file, env);
  for (const [field, flag] of CONTEXT_JETSTREAM_FLAGS) {
    if (context[field] === undefined) continue;
    const text = `the nats context has ${field} ${describe(context[field])}: to use it, give ${flag} to every member`;
    warnIgnored(new GraftError('INVALID_OPTION', text));
  }
  return parseApiPrefix({ name: '--js-domain', value: domain }, { name: '--js-api-prefix', value: prefix });
}

const CONTEXT_JETSTREAM_FLAGS = [
  ['jetstream_domain', '--js-domain'],
  ['jetstream_api_prefix', '--js-api-prefix'],
] as const;

async function findContext(given: FlagValues, env: NodeJS.ProcessEnv): Promise<ContextFile | undefined> {
  const named = given.text('context');
  const mayUseSelected = given.text('server') === undefined;
  return named !== undefined || mayUseSelected ? await findNatsContext(named, env) : undefined;
}

function optionsFrom(given: FlagValues, context: NatsContext): NatsConnectOptions {
  const text = (flag: keyof typeof NATS_FLAGS | keyof typeof TLS_FLAGS, field: keyof NatsContext) =>
    given.text(flag) ?? context[field];
  const servers = text('server', 'url') ?? 'nats://127.0.0.1:4222';
  const [user, password] = [text('user', 'user'), text('password', 'password')];
  const token = text('token', 'token') ?? (password === undefined ? user : undefined);
  // Only one of them signs in. Those on the command line override those in the context.
  const keys = given.text('creds') ?? given.text('nkey');
  const credentialsFile = given.text('creds') ?? (keys === undefined ? context.creds : undefined);
  const nkeyFile = given.text('nkey') ?? context.nkey;
  const [certFile, keyFile, caFile] = [text('tlscert', 'cert'), text('tlskey', 'key'), text('tlsca', 'ca')];
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw new UsageError('--tlscert and --tlskey belong together: give both, or neither');
  }
  return {
    servers,
    ...(user !== undefined && password !== undefined && { user, pass: password }),
    ...(token !== undefined && { token }),
    ...(credentialsFile !== undefined && { credentialsFile }),
    ...(credentialsFile === undefined && nkeyFile !== undefined && { nkeyFile }),
    ...((certFile ?? caFile) !== undefined && { tls: { certFile, keyFile, caFile } }),
  };
}

/**
 * Checks at the start that all files exist: one that is missing now has a misspelt name. Later, a file may be missing
 * for a moment while it is replaced.
 */
async function checkFiles({ credentialsFile, nkeyFile, tls }: NatsConnectOptions): Promise<void> {
  const { certFile, keyFile, caFile }: TlsFiles = Object(tls);
  const files = { creds: credentialsFile, nkey: nkeyFile, tlscert: certFile, tlskey: keyFile, tlsca: caFile };
  for (const [flag, file] of Object.entries(files)) {
    if (file === undefined) continue;
    await access(file, constants.R_OK).catch((cause: Error) => {
      throw new UsageError(`--${flag} cannot be read: ${cause.message}`);
    });
  }
}

interface TlsFiles {
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly caFile?: string;
}
