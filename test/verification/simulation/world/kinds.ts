import { describePoolFailure } from '../../../../src/testing/pools/describe-pool-failure.js';
import { describePoolPlan, describePoolSchedule } from '../../../../src/testing/pools/plan/describe-pool-plan.js';
import { allPoolSometimes } from '../../../../src/testing/pools/pool-sometimes.js';
import { PoolTrace } from '../../../../src/testing/pools/pool-trace.js';
import { runPoolWorld } from '../../../../src/testing/pools/run-pool-world.js';
import { shrinkPoolWorld } from '../../../../src/testing/pools/shrink-pool-world.js';
import { digestOf, digestOfTrace } from '../../../../src/testing/simulation/digest.js';
import { describePlan, describeSchedule } from '../../../../src/testing/simulation/plan/describe-plan.js';
import { describeFailure } from '../../../../src/testing/simulation/report.js';
import { runWorld } from '../../../../src/testing/simulation/run-world.js';
import { shrink, shrinkRun } from '../../../../src/testing/simulation/shrink.js';
import { allSometimes } from '../../../../src/testing/simulation/sometimes/index.js';
import { Trace } from '../../../../src/testing/simulation/trace.js';
import { BUGS } from '../bugs/bugs.js';
import { POOL_BUGS } from '../bugs/pool-bugs.js';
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
