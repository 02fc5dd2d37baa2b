// A TypeScript project that compiles to CommonJS gets the entry point and the exports that this release added.
import assert from 'node:assert/strict';
import { GrpcInquirer, GrpcRpcDriver } from 'graft-election/grpc';
import { forceNewCluster, ReplicaHost, restoreSnapshot } from 'graft-election/replica';

for (const exported of [GrpcInquirer, GrpcRpcDriver, ReplicaHost, forceNewCluster, restoreSnapshot]) {
  assert.equal(typeof exported, 'function');
}
