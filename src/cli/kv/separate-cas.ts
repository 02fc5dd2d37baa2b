import type { RpcDriver } from '../../election/rpc-driver.ts';
import { NatsRpcDriver } from '../../transport/nats/index.ts';
import type { CommandCall } from '../command.ts';
import { UsageError } from '../exit.ts';
import { isSignedBy, limitsClients, readCertificates, refuseNatsCa, SHARED_CA } from './open-peers.ts';

/**
 * Rejects a CA file by which a client's certificate would give more access as a peer than it does as a client. The two files
 * are reloaded independently, so each is compared with the CAs that the other side has in use. It is also compared with the other
 * file: a new CA in both may be meant for clients, and must not open the peer port because that is reloaded first.
 */
export class SeparateCas {
  readonly #call: CommandCall;
  #clientCa: string | undefined;
  #peerCa: string | undefined;

  /** @param clientCa the content of `--client-ca`. */
  constructor(call: CommandCall, clientCa: string | undefined) {
    this.#call = call;
    this.#clientCa = clientCa;
  }

  /** @throws UsageError, unless the driver may use this content of `--tlsca` from now on. */
  async usePeerCa(peerCa: string): Promise<void> {
    // A renewal of the certificate must not fail because the other file has a rejected content.
    if (peerCa === this.#peerCa) return;
    this.#check({ peerCa, clientCa: await readCertificates(this.#call.flags.text('client-ca')) });
    this.#check({ peerCa, clientCa: this.#clientCa });
    this.#peerCa = peerCa;
  }

  /** @throws UsageError, unless the server may use this content of `--client-ca` from now on. */
  async useClientCa(clientCa: string, rpc: RpcDriver): Promise<void> {
    if (rpc instanceof NatsRpcDriver) await refuseNatsCa(this.#call, clientCa, () => rpc.serverInfo);
    else this.#check({ peerCa: await readCertificates(this.#call.flags.typed('tlsca')), clientCa });
    this.#check({ peerCa: this.#peerCa, clientCa });
    this.#clientCa = clientCa;
  }

  #check({ peerCa, clientCa }: Readonly<Record<'peerCa' | 'clientCa', string | undefined>>): void {
    const { flags } = this.#call;
    if (limitsClients(flags) && flags.text('secret-file') === undefined && isSignedBy(peerCa, clientCa))
      throw new UsageError(SHARED_CA);
  }
}
