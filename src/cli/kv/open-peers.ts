import { stat } from 'node:fs/promises';
import { MAX_TIMER_MS } from '../../base/instants.ts';
import type { RpcDriver } from '../../election/rpc-driver.ts';
import { certificatesIn } from '../../kv/server/client-trust.ts';
import { Attempt } from '../../runtime/timeouts.ts';
import { readCredentialFile } from '../../transport/credential-files.ts';
import type { NatsServerInfoLike } from '../../transport/nats/connection-like.ts';
import { NatsLink, NatsRpcDriver } from '../../transport/nats/index.ts';
import { parseServers } from '../../transport/nats/own-connection/server-address.ts';
import { isLoopback } from '../../transport/peers/addresses.ts';
import type { CommandCall } from '../command.ts';
import { UsageError } from '../exit.ts';
import type { FlagValues } from '../flags/flags.ts';
import { natsSource } from '../flags/nats-flags.ts';

export const SHARED_CA =
  '--client-ca and --tlsca have the same CA, so every client can use the peer port without a token, and with --allow-admin take backups ' +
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
    if (flags.typed('tlsca') !== undefined)
      return isSignedBy(await readCertificates(flags.typed('tlsca')), clientCa) ? SHARED_CA : undefined;
    return warning('any program on this machine', 'Give all nodes --secret-file, or --tlscert, --tlskey and --tlsca');
  }
  if (await needsLogin(call, rpc.serverInfo)) return undefined;
  return warning('the NATS server needs no login, so anybody who reaches it', loginAdvice(flags));
}

/**
 * Call it before the replica starts, since that serves backups at once. Like the start, it may wait for a NATS server.
 * @param clientCa the content of `--client-ca`.
 * @param warn told why no server accepts.
 * @throws UsageError as {@link refuseNatsCa}, or if clients need credentials while anybody could take a backup through a remote
 *   NATS server.
 */
export async function refuseOpenPeers(
  call: CommandCall,
  rpc: RpcDriver,
  clientCa: string | undefined,
  warn: (text: string) => void,
): Promise<void> {
  const { flags, env } = call;
  const guard = guardOf(flags);
  if (guard === undefined || !(rpc instanceof NatsRpcDriver)) return;
  const source = await natsSource(flags, env, `graft kv ${flags.required('id')}`);
  const server = () => readServerInfo(new NatsLink(source), call.signal, warn);
  await refuseNatsCa(call, clientCa, server);
  const isRemote = !parseServers(await source()).addresses.every(({ host }) => isLoopback(host));
  if (!isRemote || !flags.switch('allow-admin') || (await needsLogin(call, await server()))) return;
  throw new UsageError(
    `--${guard} protects only --serve: the NATS server needs no login, so with --allow-admin anybody who reaches it ` +
      `could take a backup of every key. ${loginAdvice(flags)}`,
  );
}

/**
 * @param server gives undefined while no server is connected.
 * @throws UsageError if a client's certificate could give it more access through the NATS server than it has as a client.
 */
export async function refuseNatsCa(
  { flags, env }: CommandCall,
  clientCa: string | undefined,
  server: () => NatsServerInfoLike | undefined | Promise<NatsServerInfoLike | undefined>,
): Promise<void> {
  if (!limitsClients(flags)) return;
  const { tls } = await (await natsSource(flags, env, 'graft kv'))();
  // A server does not say which CAs it trusts, but it trusts the one of this node's certificate.
  if (!isSignedBy(await readCertificates(Object(tls).certFile), clientCa)) return;
  const info = await server();
  const { auth_required: hasUsers, tls_verify: needsCertificate } = Object(info);
  if (info !== undefined && (hasUsers || !needsCertificate)) return;
  const state = info === undefined ? 'is not connected, and may need' : 'needs';
  throw new UsageError(
    `--client-ca has signed --tlscert, and the NATS server ${state} no login besides such a certificate, so every client could act ` +
      `as a peer. Use another CA for clients. Or: ${loginAdvice(flags)}`,
  );
}

/** Otherwise a client with a certificate may read and write every key anyway, and a peer may do no more. */
export function limitsClients(flags: FlagValues): boolean {
  return flags.text('token-file') !== undefined || flags.switch('allow-admin') || flags.switch('allow-step-down');
}

async function readServerInfo(
  link: NatsLink,
  signal: AbortSignal,
  warn: (text: string) => void,
): Promise<NatsServerInfoLike | undefined> {
  const attempt = new Attempt({ limitMs: MAX_TIMER_MS, expired: () => link.timeoutError(MAX_TIMER_MS), signal });
  try {
    return (await link.acquire(attempt, ({ message }) => warn(message))).connection.info;
  } finally {
    attempt.end();
    await link.release();
  }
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

/**
 * Whether a certificate in `ca` has signed one in `pem`. A root signs itself, so this finds one that both have, even if it was
 * renewed in one of them.
 */
export function isSignedBy(pem: string | undefined, ca: string | undefined): boolean {
  if (pem === undefined || ca === undefined) return false;
  const signers = certificatesIn(ca);
  return certificatesIn(pem).some((certificate) => signers.some(({ publicKey }) => certificate.verify(publicKey)));
}

/** Returns the content of a file, unless it cannot be read or is not a regular file. */
export async function readCertificates(file: string | undefined): Promise<string | undefined> {
  // A named pipe can be read only once.
  if (file === undefined || (await stat(file).catch(() => undefined))?.isFile() === false) return undefined;
  // The driver explains what is wrong with the file.
  return (await readCredentialFile('a certificate', file).catch(() => undefined))?.text;
}

async function hasLogin({ flags, env }: CommandCall): Promise<boolean> {
  const options = await (await natsSource(flags, env, 'graft kv'))();
  const { user, token, credentialsFile, nkeyFile } = options;
  if ((user ?? token ?? credentialsFile ?? nkeyFile) !== undefined) return true;
  return parseServers(options).addresses.some(({ login }) => login !== undefined);
}
