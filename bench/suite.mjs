import { backup } from './backup.mjs';
import { balance } from './balance.mjs';
import { blocks } from './blocks.mjs';
import { capacity } from './capacity.mjs';
import { failover3, failover5, failoverFast } from './failover.mjs';
import { groups } from './groups.mjs';
import { idle } from './idle.mjs';
import { jetstream } from './jetstream.mjs';
import { kv } from './kv.mjs';
import { membership } from './membership.mjs';
import { overload } from './overload.mjs';
import { pairs } from './pairs.mjs';
import { placement } from './placement.mjs';
import { coldStart, handover, rollingRestart } from './planned.mjs';
import { pool } from './pool.mjs';
import { poolCrowd } from './pool-crowd.mjs';
import { postgres } from './postgres.mjs';
import { replicaPairs, replicaRestart, replicas } from './replicas.mjs';
import { routine } from './routine.mjs';
import { schedules } from './schedules.mjs';
import { shards } from './shards.mjs';
import { size } from './size.mjs';
import { slowWrites } from './slow-writes.mjs';
import { sqlite } from './sqlite.mjs';
import { steady } from './steady.mjs';
import { thread } from './thread.mjs';
import { grpc, snapshot, transports } from './transports.mjs';

/** All benchmarks, in the order in which they run. */
export const BENCHMARKS = [
  failover3,
  failover5,
  failoverFast,
  slowWrites,
  steady,
  handover,
  coldStart,
  rollingRestart,
  transports,
  grpc,
  snapshot,
  thread,
  pool,
  poolCrowd,
  jetstream,
  postgres,
  schedules,
  shards,
  balance,
  kv,
  replicas,
  replicaPairs,
  replicaRestart,
  groups,
  placement,
  capacity,
  membership,
  backup,
  size,
  sqlite,
  overload,
  pairs,
  idle,
  blocks,
  routine,
];
