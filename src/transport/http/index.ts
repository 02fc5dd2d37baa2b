/** The HTTP driver (`graft-election/http`). Nodes know each other's addresses and talk directly, without a broker. */

export type { CredentialOptions, HttpTlsOptions } from '../peers/credentials.js';
export type { ChannelCounts } from './channel-link.js';
export { HttpInquirer, type HttpInquirerOptions } from './http-inquirer.js';
export { HttpRpcDriver, type HttpTransportCounts } from './http-rpc-driver.js';
export type { HttpDriverOptions, HttpListenOptions } from './options.js';
export type { PeerCounts } from './peer-link.js';
export type { Rejection } from './protocol.js';
export type { HttpHandler } from './server.js';
