import { GraftError } from '../../base/errors.ts';
import type { RpcDriver } from '../../election/rpc-driver.ts';
import { EnvironmentDriver, type StartedOptions } from '../../replica/environment.ts';
import type { PeerChannel, PeerChannelDriver } from '../../transport/peer-channel-driver.ts';

/** A driver on which no replica starts. It only reveals the options, and so the machine, that the user's `start` has chosen. */
export class MachineProbe extends EnvironmentDriver implements RpcDriver, PeerChannelDriver {
  readonly #onOptions: (options: StartedOptions) => void;

  constructor(onOptions: (options: StartedOptions) => void) {
    super();
    this.#onOptions = onOptions;
  }

  environmentFor(options: StartedOptions): never {
    this.#onOptions(options);
    const text = 'this copy is being deleted, and start() was called only to find its database: let this error pass';
    throw new GraftError('NODE_CLOSED', text);
  }

  readonly init = async (): Promise<void> => undefined;
  readonly broadcast = (): void => undefined;
  readonly send = (): void => undefined;
  readonly openPeerChannel = (): PeerChannel => this;
  readonly longestPayload = undefined;
  readonly close = async (): Promise<void> => undefined;
}
