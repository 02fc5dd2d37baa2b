// Types that speak of gRPC, where @grpc/grpc-js is not installed: ours must not need its own.
import type { Inquirer } from 'graft-election/driver';
import { type GrpcDriverOptions, GrpcInquirer, GrpcRpcDriver } from 'graft-election/grpc';
import type { ReplicaOptions } from 'graft-election/replica';

export function driverAt(options: GrpcDriverOptions): ReplicaOptions<string, void>['rpc'] {
  return new GrpcRpcDriver(options);
}

export const inquirer: Inquirer = new GrpcInquirer({ endpoints: ['grpc://127.0.0.1:7400'] });
