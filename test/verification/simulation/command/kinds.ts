import { allSometimes } from '../../../../src/testing/nodes/coverage.js';
import { Trace } from '../../../../src/testing/nodes/events.js';
import { describePlan, describeSchedule } from '../../../../src/testing/nodes/plan.js';
import {
  describeFailure,
  digestOf,
  digestOfTrace,
  runWorld,
  shrink,
  shrinkRun,
} from '../../../../src/testing/nodes/scenario.js';
import { describePoolPlan, describePoolSchedule } from '../../../../src/testing/pools/plan.js';
import { BUGS } from '../bugs/bugs.js';
import { POOL_BUGS } from '../bugs/pool-bugs.js';
import { allPoolSometimes } from '../pools/coverage.js';
import { describePoolFailure, runPoolWorld, shrinkPoolWorld } from '../pools/scenario.js';
import { PoolTrace } from '../pools/trace.js';
import { REPLICA_BUGS } from '../replica-bugs/replica-bugs.js';
import { describeReplicaPlan, describeReplicaSchedule } from '../replicas/replica-plan.js';
import { describeReplicaFailure, runReplicaWorld } from '../replicas/run-replica-world.js';
import { type KindName, type WorldKind, worldKind } from './world-kind.js';

/** Every kind of worlds that the command runs. */
export const KINDS: Readonly<Record<KindName, WorldKind>> = {
  nodes: worldKind({
    command: 'npm run simulate --',
    bugs: BUGS,
    harmOf: ({ harm }) => harm,
    async count(seed) {
      const sometimes = allSometimes();
      return [await runWorld(seed, { hearers: sometimes }), sometimes];
    },
    run: (seed, part, write) => runWorld(seed, { ...part, hearers: write === undefined ? [] : [new Trace(write)] }),
    shrink,
    digest: (seed) => digestOf(seed),
    describe: describePlan,
    describeSchedule,
    describeFailure,
  }),
  pools: worldKind({
    command: 'npm run simulate -- --pools',
    bugs: POOL_BUGS,
    harmOf: () => 'none',
    async count(seed) {
      const sometimes = allPoolSometimes();
      return [await runPoolWorld(seed, { hearers: sometimes }), sometimes];
    },
    run: (seed, part, write) =>
      runPoolWorld(seed, { ...part, hearers: write === undefined ? [] : [new PoolTrace(write)] }),
    shrink: shrinkPoolWorld,
    digest: (seed) => digestOfTrace((write) => runPoolWorld(seed, { hearers: [new PoolTrace(write)] })),
    describe: describePoolPlan,
    describeSchedule: describePoolSchedule,
    describeFailure: describePoolFailure,
  }),
  replicas: worldKind({
    command: 'npm run simulate -- --replicas',
    bugs: REPLICA_BUGS,
    harmOf: () => 'none',
    async count(seed) {
      const report = await runReplicaWorld(seed);
      return [report, report.sometimes];
    },
    run: (seed, part, write) => runReplicaWorld(seed, { ...part, write }),
    shrink: (seed, part) =>
      shrinkRun((keep) => runReplicaWorld(seed, { ...part, ...(keep !== undefined && { keep }) }), part.keep),
    digest: (seed) => digestOfTrace((write) => runReplicaWorld(seed, { write })),
    describe: describeReplicaPlan,
    describeSchedule: describeReplicaSchedule,
    describeFailure: describeReplicaFailure,
  }),
};
