import { stat } from 'node:fs/promises';
import { MAX_TIMER_MS } from '../../base/instants.js';
import type { RpcDriver } from '../../election/rpc-driver.js';
import { Attempt } from '../../runtime/timeouts.js';
import { readCredentialFile } from '../../transport/credential-files.js';
import type { NatsServerInfoLike } from '../../transport/nats/connection-like.js';
import { NatsLink, NatsRpcDriver } from '../../transport/nats/index.js';
import { parseServers } from '../../transport/nats/own-connection/server-address.js';
import { isLoopback } from '../../transport/peers/addresses.js';
import type { CommandCall } from '../command.js';
import { UsageError } from '../exit.js';
import type { FlagValues } from '../flags/flags.js';
import { natsSource } from '../flags/nats-flags.js';

const SHARED_CA =
  '--client-ca and --tlsca have the same CA, so every client can use the peer port, and with --allow-admin take backups ' +
  'and change the members. Use another CA for clients, or give all nodes --secret-file too';

/**
 * Returns a warning if clients need credentials while peers need none. A peer receives the whole map and can
 * write to it, so those credentials then protect nothing. `rpc` must be connected.
 * @param clientCa the content of `--client-ca`.
 */
export async function openPeersWarning(
  call: CommandCall,
  rpc: RpcDriver,
  clientCa: string | undefined,
): Promise<string | undefined> {
  const { flags } = call;
  const guard = guardOf(flags);
  if (guard === undefined) return undefined;
  const warning = (who: string, advice: string): string =>
    `--${guard} protects only --serve: ${who} can join as a peer, and then read and write every key. ${advice}`;
  if (!(rpc instanceof NatsRpcDriver)) {
    if (flags.text('secret-file') !== undefined) return undefined;
    const peerCaFile = flags.typed('tlsca');
    if (peerCaFile !== undefined) {
      const isShared = clientCa !== undefined && (await hasAnyOf(peerCaFile, clientCa).catch(() => false));
      return isShared ? SHARED_CA : undefined;
    }
    return warning('any program on this machine', 'Give all nodes --secret-file, or --tlscert, --tlskey and --tlsca');
  }
  if (await needsLogin(call, rpc.serverInfo)) return undefined;
  return warning('the NATS server needs no login, so anybody who reaches it', loginAdvice(flags));
}

/**
 * Call it before the replica starts, since that serves backups at once. Like the start, it waits for a server.
 * @param warn told why no server accepts.
 * @throws UsageError if clients need credentials, while anybody could take a backup through a remote NATS server.
 */
export async function refuseOpenBackups(
  call: CommandCall,
  rpc: RpcDriver,
  warn: (text: string) => void,
): Promise<void> {
  const { flags, env, signal } = call;
  const guard = guardOf(flags);
  if (guard === undefined || !flags.switch('allow-admin') || !(rpc instanceof NatsRpcDriver)) return;
  const source = await natsSource(flags, env, `graft kv ${flags.required('id')}`);
  if (parseServers(await source()).addresses.every(({ host }) => isLoopback(host))) return;
  const link = new NatsLink(source);
  const attempt = new Attempt({ limitMs: MAX_TIMER_MS, expired: () => link.timeoutError(MAX_TIMER_MS), signal });
  try {
    const { connection } = await link.acquire(attempt, ({ message }) => warn(message));
    if (await needsLogin(call, connection.info)) return;
  } finally {
    attempt.end();
    await link.release();
  }
  throw new UsageError(
    `--${guard} protects only --serve: the NATS server needs no login, so with --allow-admin anybody who reaches it ` +
      `could take a backup of every key. ${loginAdvice(flags)}`,
  );
}

/** The flag by which clients need credentials. */
function guardOf(flags: FlagValues): string | undefined {
  return ['token-file', 'client-ca'].find((name) => flags.text(name) !== undefined);
}

function loginAdvice(flags: FlagValues): string {
  return `Allow graft.${flags.required('cluster')}.> only to a user of the nodes (docs/reference/nats.md, permissions)`;
}

async function needsLogin(call: CommandCall, server: NatsServerInfoLike | undefined): Promise<boolean> {
  const { auth_required: announcesLogin, tls_verify: needsCertificate } = Object(server);
  // With no_auth_user, some servers announce that they need a login and admit clients without one.
  return needsCertificate === true || (announcesLogin === true && (await hasLogin(call).catch(() => true)));
}

/** Whether `caFile` has one of the certificates in `pem`. */
async function hasAnyOf(caFile: string, pem: string): Promise<boolean> {
  // Reading a named pipe for a second time would block.
  if (!(await stat(caFile)).isFile()) return false;
  const certificatesIn = (text: string): string[] => text.replace(/\s/g, '').match(/BEGINCERTIFICATE-+[^-]+/g) ?? [];
  const trusted = certificatesIn((await readCredentialFile('--tlsca', caFile)).text);
  return certificatesIn(pem).some((certificate) => trusted.includes(certificate));
}

async function hasLogin({ flags, env }: CommandCall): Promise<boolean> {
  const options = await (await natsSource(flags, env, 'graft kv'))();
  const { user, token, credentialsFile, nkeyFile } = options;
  if ((user ?? token ?? credentialsFile ?? nkeyFile) !== undefined) return true;
  return parseServers(options).addresses.some(({ login }) => login !== undefined);
}
