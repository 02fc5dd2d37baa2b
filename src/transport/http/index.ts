/**
 * The HTTP driver (`graft-election/http`). Nodes know each other's addresses and talk directly, without a broker.
 *
 * @packageDocumentation
 */

export type { CredentialOptions, HttpTlsOptions } from '../peers/credentials.js';
export type { HttpListenOptions } from '../peers/options.js';
export type { ChannelCounts, PeerCounts } from '../peers/queues.js';
export { HttpInquirer, type HttpInquirerOptions } from './http-inquirer.js';
export { HttpRpcDriver, type HttpTransportCounts } from './http-rpc-driver.js';
export type { HttpDriverOptions } from './options.js';
export type { Rejection } from './protocol.js';
export type { HttpHandler } from './server.js';
