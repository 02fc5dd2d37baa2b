// A TypeScript project that compiles to CommonJS gets declarations and code for every entry point.
import assert from 'node:assert/strict';
import { GraftError, type NodeOptions } from 'graft-election';
import { ClusterClient } from 'graft-election/client';
import { parseNodeId } from 'graft-election/driver';
import { HttpRpcDriver } from 'graft-election/http';
import { NodeMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';
import { ReplicatedMap } from 'graft-election/replica';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';
import { ThreadedNode } from 'graft-election/thread';

const rpc = new MockRpcDriver(new MemoryNetwork());
export const options: NodeOptions = { cluster: { name: 'typed', voters: ['a'] }, id: 'a', rpc, log: './a.json' };

assert.throws(() => parseNodeId('a b'), GraftError);
for (const exported of [ClusterClient, HttpRpcDriver, NodeMetrics, NatsRpcDriver, Pool, ReplicatedMap, ThreadedNode]) {
  assert.equal(typeof exported, 'function');
}
