/** The HTTP driver (`graft-election/http`). Nodes know each other's addresses and talk directly, without a broker. */

export type { ChannelCounts } from './channel/channel-link.js';
export type { CredentialOptions, HttpTlsOptions } from './credentials/options.js';
export { HttpInquirer, type HttpInquirerOptions } from './http-inquirer.js';
export { HttpRpcDriver, type HttpTransportCounts } from './http-rpc-driver.js';
export type { HttpDriverOptions, HttpListenOptions } from './options.js';
export type { Rejection } from './receiving/rejections.js';
export type { HttpHandler } from './receiving/request-handler.js';
export type { PeerCounts } from './sending/peer-link.js';
