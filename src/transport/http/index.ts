/**
 * The HTTP driver (`graft-election/http`). Nodes know each other's addresses and talk directly, without a broker.
 *
 * @packageDocumentation
 */

export type { CredentialOptions, HttpTlsOptions } from '../peers/credentials.ts';
export type { HttpListenOptions } from '../peers/options.ts';
export type { ChannelCounts, PeerCounts } from '../peers/queues.ts';
export { HttpInquirer, type HttpInquirerOptions } from './http-inquirer.ts';
export { HttpRpcDriver, type HttpTransportCounts } from './http-rpc-driver.ts';
export type { HttpDriverOptions } from './options.ts';
export type { Rejection } from './protocol.ts';
export type { HttpHandler } from './server.ts';
