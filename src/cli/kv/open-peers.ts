import { stat } from 'node:fs/promises';
import { readCredentialFile } from '../../transport/credential-files.js';
import { NatsRpcDriver } from '../../transport/nats/index.js';
import { parseServers } from '../../transport/nats/own-connection/server-address.js';
import type { RpcDriver } from '../../transport/rpc-driver.js';
import type { CommandCall } from '../command.js';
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
  const guard = ['token-file', 'client-ca'].find((name) => flags.text(name) !== undefined);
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
  const { auth_required: needsLogin, tls_verify: needsCertificate } = Object(rpc.serverInfo);
  // With no_auth_user, some servers announce that they need a login and admit clients without one.
  if (needsCertificate === true || (needsLogin === true && (await hasLogin(call).catch(() => true)))) return undefined;
  return warning(
    'the NATS server needs no login, so anybody who reaches it',
    `Allow graft.${flags.required('cluster')}.> only to a user of the nodes (docs/reference/nats.md, permissions)`,
  );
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
