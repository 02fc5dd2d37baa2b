/**
 * The gRPC driver (`graft-election/grpc`). Nodes know each other's addresses and talk directly, without a broker.
 *
 * @packageDocumentation
 */

export type { CredentialOptions, HttpTlsOptions } from '../peers/credentials.ts';
export type { HttpListenOptions } from '../peers/options.ts';
export type { ChannelCounts, PeerCounts } from '../peers/queues.ts';
export { GrpcInquirer, type GrpcInquirerOptions } from './grpc-inquirer.ts';
export { type GrpcDriverOptions, GrpcRpcDriver, type GrpcTransportCounts } from './grpc-rpc-driver.ts';
export type { GrpcLike, GrpcServerLike } from './import-grpc.ts';
export type { GrpcRejection } from './protocol.ts';
