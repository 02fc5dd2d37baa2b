/**
 * The gRPC driver (`graft-election/grpc`). Nodes know each other's addresses and talk directly, without a broker.
 *
 * @packageDocumentation
 */

export type { CredentialOptions, HttpTlsOptions } from '../peers/credentials.js';
export type { HttpListenOptions } from '../peers/options.js';
export type { ChannelCounts, PeerCounts } from '../peers/queues.js';
export { GrpcInquirer, type GrpcInquirerOptions } from './grpc-inquirer.js';
export { type GrpcDriverOptions, GrpcRpcDriver, type GrpcTransportCounts } from './grpc-rpc-driver.js';
export type { GrpcLike, GrpcServerLike } from './import-grpc.js';
export type { GrpcRejection } from './protocol.js';
