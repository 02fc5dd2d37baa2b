import {
  connect as connectV3,
  credsAuthenticator as credentialsV3,
  type ConnectionOptions as OptionsV3,
} from '@nats-io/transport-node';
import { connect as connectV2, credsAuthenticator as credentialsV2, type ConnectionOptions as OptionsV2 } from 'nats';
import type { NatsConnectionLike } from '../../../src/transport/nats/index.ts';

/** The options that both clients know. */
type Options = OptionsV2 & OptionsV3;

/** The methods that tests need and the driver does not. */
interface TestConnection extends NatsConnectionLike {
  stats(): { readonly inMsgs: number };
}

export interface NatsClient {
  readonly name: string;
  readonly connect: (options: Options) => Promise<TestConnection>;
  /** Makes an authenticator that calls `read` for the credentials at each connect. */
  readonly authenticator: (read: () => Uint8Array) => object;
}

/** Both clients fit the return type. So the compiler proves that the driver's structural type covers them. */
export const CLIENTS: readonly NatsClient[] = [
  { name: 'nats 2.x', connect: (options) => connectV2(options), authenticator: credentialsV2 },
  { name: '@nats-io/transport-node 3.x', connect: (options) => connectV3(options), authenticator: credentialsV3 },
];
