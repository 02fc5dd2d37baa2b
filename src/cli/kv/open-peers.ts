import { NatsRpcDriver } from '../../transport/nats/index.js';
import { parseServers } from '../../transport/nats/own-connection/server-address.js';
import type { RpcDriver } from '../../transport/rpc-driver.js';
import type { CommandCall } from '../command.js';
import { natsSource } from '../flags/nats-flags.js';

/**
 * Returns a warning if clients need a token while peers need no credentials. A peer receives the whole map and can
 * write to it, so the tokens then protect nothing. `rpc` must be connected.
 */
export async function openPeersWarning(call: CommandCall, rpc: RpcDriver): Promise<string | undefined> {
  const { flags } = call;
  if (flags.text('token-file') === undefined) return undefined;
  const warning = (who: string, advice: string): string =>
    `--token-file protects only --serve: ${who} can join as a peer, and then read and write every key. ${advice}`;
  if (!(rpc instanceof NatsRpcDriver)) {
    if (flags.text('secret-file') !== undefined || flags.typed('tlscert') !== undefined) return undefined;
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

async function hasLogin({ flags, env }: CommandCall): Promise<boolean> {
  const options = await (await natsSource(flags, env, 'graft kv'))();
  const { user, token, credentialsFile, nkeyFile } = options;
  if ((user ?? token ?? credentialsFile ?? nkeyFile) !== undefined) return true;
  return parseServers(options).addresses.some(({ login }) => login !== undefined);
}
