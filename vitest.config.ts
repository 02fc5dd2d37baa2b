import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { repetitions } from './scripts/check/repetitions.mjs';
import { runsReleaseChecks } from './test/support/rounds.ts';
import { SHORT_LIVED } from './test/support/short-lived.ts';

/** `quick`, `named` or `all`, from scripts/test.mjs. Undefined when vitest is started directly, as in watch mode. */
const mode = process.env['GRAFT_TESTS'];

// The name of a file says how it runs. `.full` may follow `.live` or `.timed`.
/** Real servers, processes and pages. Most of their time is waiting, so several files run at a time. */
const live = 'test/**/*.live?(.full).test.ts';
/** Real clocks decide these: a process was blocked or stopped for so long. Few files at a time, so that none starves another. */
const timed = 'test/**/*.timed?(.full).test.ts';
/**
 * These run only with `--all` or `--coverage`, or when their path is given. They take whole clusters through faults and
 * operations, start many processes, or test a development tool.
 */
const full = 'test/**/*.full.test.ts';
/** These run only with `--all`. The processes of one file use more than half a core, so few files run at a time. */
const long = 'test/**/*.long.test.ts';

/** Long tests with leases or time budgets so short that another test's load would end them. They run one at a time. */
const longAlone = [
  'test/bench/*.long.test.ts',
  'test/cli/live/large-pool-dashboard.long.test.ts',
  'test/kv/server/https.long.test.ts',
  'test/election/node/real-clock.long.test.ts',
  'test/verification/chaos/faults.long.test.ts',
  'test/verification/processes/{short-lease,thread}.long.test.ts',
];
/** Long tests that only compute, in simulated time. */
const longAtAnySpeed = [
  'test/compatibility/mixed-{elections,hosts,lifetimes,schedules}.long.test.ts',
  'test/*/core/**/*.long.test.ts',
  'test/deploy/prometheus/schedules.long.test.ts',
  'test/host/{placement/*,unequal-timings}.long.test.ts',
  'test/pool/mixed-releases.long.test.ts',
  'test/replica/members/{hazards,mutants}.long.test.ts',
  'test/verification/{model,replica-model,simulation/command}/*.long.test.ts',
];
/** These run the listings and examples of the manual. For a release, they also run those of the last one (test/docs/pages.ts). */
const releasedManual = [
  'test/docs/{backup-program,cli,client,examples,pools,replica}.live.full.test.ts',
  'test/docs/{programs.full,readme.live}.test.ts',
  'test/docs/{grpc,kv}.long.test.ts',
  'test/docs/recipes/preferred-leader.test.ts',
  'test/deploy/kubernetes/service.long.test.ts',
  'test/sqlite/sqlite.long.test.ts',
  'test/transport/{examples/drivers,http/example}.long.test.ts',
];
/** These need Go: `npm run test:interop`. */
const withGo = 'test/verification/interop/**';
/**
 * `--ci` leaves these out: the slowest files, searches for mutants, and trial runs of tools. Each product and backend keeps a
 * run on real servers. CONTRIBUTING.md says which changes need them.
 */
const releaseOnly = [
  'test/bench/{command-line.live.full,every-benchmark.long}.test.ts',
  'test/cli/{commands/recovery.long,flags/wrong-values.live.full,live/trigger.live.full}.test.ts',
  'test/cli/{health,troubles}/*.long.test.ts',
  'test/cli/live/{dashboard,dashboard-{layout,operators,outages},large-pool-dashboard,pool-dashboard}.long.test.ts',
  'test/cli/live/{endings,failing-program,missing-volumes,pool,run,schedules,shards,unequal-timings,unread-output}.long.test.ts',
  'test/client/nats.live.full.test.ts',
  'test/compatibility/rolling-upgrade.long.test.ts',
  'test/demo/*.long.test.ts',
  'test/deploy/{kubernetes/{control-plane,kv,service,store},prometheus/{schedules,scrape}}.long.test.ts',
  'test/docs/{kv,laptop,membership,pm2,recovery-runbooks,rolling-restart,runbooks}.long.test.ts',
  'test/docs/recipes/{forward-to-leader,outbox-relay}.long.test.ts',
  'test/election/{node/real-clock.long,storage/crash.full}.test.ts',
  'test/host/{disk-space.full,full-heap.long,operations/overlap.full}.test.ts',
  'test/host/placement/{overlap.long,repair.full,restoring.full,spreading.full}.test.ts',
  'test/kv/client/{generated/gateways,processes,write-ids,write-ids-matrix}.long.test.ts',
  'test/kv/server/{https,nginx}.long.test.ts',
  'test/package/prepare.long.test.ts',
  'test/pool/{core/jetstream/worlds.full,orphans.long,slow-member.long}.test.ts',
  'test/pool/buckets/jetstream/{cluster,deployments,lost-schedule-records,schedule,tenants-mixed}.long.test.ts',
  'test/pool/buckets/jetstream/{routing,schedule-controls,tenants}.live.full.test.ts',
  'test/pool/buckets/postgres/{connections,database,lost-writes,schedule-groups,servers,set-up,settings,slow-rows,sweeping}.long.test.ts',
  'test/replica/{disk-space,integrity/files.live,persistent/shared-paths}.full.test.ts',
  'test/storage/files/ownership.long.test.ts',
  'test/transport/{examples/drivers,peers/replicas}.long.test.ts',
  'test/verification/chaos/{faults,hosts/hosts}.long.test.ts',
  'test/verification/fuzz/{canaries,servers}.long.test.ts',
  'test/verification/model/{replay,state-key,symmetry}.long.test.ts',
  'test/verification/processes/{crash,handover,misuse,neighbours,thread}.long.test.ts',
  'test/verification/replica-model/members.long.test.ts',
  'test/verification/simulation/{balance/seeds,bugs/caught,hosts/placement/degraded,overload/{overload,seeded},timings,unwell/recovery}.full.test.ts',
  'test/verification/simulation/command/cli.long.test.ts',
];

const inNoProject = [withGo, ...(runsReleaseChecks ? [] : releaseOnly)];
const excluded = [...inNoProject, long, ...(mode === 'quick' ? [full] : []), ...repetitions(process.env)];

/** Files that take much longer than their size suggests. One that started last would leave the other workers idle. */
const slow = [
  'test/client/nats.live.full.test.ts',
  'test/cli/live/run.live.test.ts',
  'test/docs/examples.live.full.test.ts',
  'test/docs/programs.full.test.ts',
  'test/transport/http/grpc-peer.live.full.test.ts',
  'test/transport/peers/links.live.full.test.ts',
  'test/verification/processes/crash.timed.test.ts',
  'test/verification/processes/replicas/kills.timed.full.test.ts',
  'test/verification/simulation/bugs/caught.full.test.ts',
  'test/replica/core/replication/random-worlds.test.ts',
  'test/compatibility/rolling-upgrade.long.test.ts',
  'test/pool/buckets/jetstream/cluster.long.test.ts',
  'test/compatibility/api.long.test.ts',
  'test/docs/recovery-runbooks.long.test.ts',
  'test/sqlite/sqlite.long.test.ts',
];

/** Starts the slow files first in their projects. In a fresh checkout, vitest has only the files' sizes to go by. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => (slow.some((path) => moduleId.endsWith(path)) ? 0 : 1);
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other));
  }
}

/** Settings of V8 that save processor time in the tests that only compute. */
const v8Flags = [
  // Simulations allocate many short-lived objects, and a larger heap is collected less often.
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
  '--single-threaded-gc',
  // Long simulations gain from fast property access for events, which have two dozen shapes. With few seeds, compiling
  // inlined code costs more processor time than it saves.
  mode === 'all' ? '--max-valid-polymorphic-map-count=24' : '--no-turbo-inlining',
  // Each file invalidates optimized code, so the most expensive compiler waits longer.
  '--invocation-count-for-turbofan=30000',
];

/** A passing test gets a line of its own only if it is slow enough to belong in a long file. */
const slowTestThreshold = 10_000;

const common = {
  slowTestThreshold,
  hookTimeout: 60_000,
  // Under emulation, concurrent clusters would starve each other. vitest's own flag does not reach the projects.
  maxConcurrency: Number(process.env['GRAFT_CONCURRENT_TESTS'] ?? 5),
  setupFiles: ['test/support/stop-leftovers.ts', 'test/support/property-seed.ts', 'test/support/quiet-warnings.ts'],
  // Files share the modules that are loaded, since loading them again costs more than most files do.
  isolate: false,
  // Node.js loads the tests and the sources itself, which saves transforming every file, and an indirection at each call.
  experimental: { viteModuleRunner: false, nodeLoader: false },
};

const computing = {
  ...common,
  // The default would leave one processor idle.
  maxWorkers: '100%',
  execArgv: [...v8Flags, '--import', './test/verification/model/open-names.ts'],
  // With all their seeds, some take minutes on a busy machine.
  testTimeout: 300_000,
};

const waiting = {
  ...common,
  env: { NODE_OPTIONS: `${SHORT_LIVED} ${process.env['NODE_OPTIONS'] ?? ''}` },
  testTimeout: 60_000,
};

/** They run one after the other, in this order. */
const projects = [
  {
    ...computing,
    name: 'at any speed',
    include: ['test/**/*.test.ts'],
    exclude: [...excluded, live, timed],
  },
  { ...computing, name: 'long, at any speed', include: longAtAnySpeed, exclude: inNoProject },
  { ...waiting, name: 'over real servers', include: [live], exclude: excluded, maxWorkers: 5 },
  { ...waiting, name: 'on real time', include: [timed], exclude: excluded, maxWorkers: 3 },
  {
    ...waiting,
    name: 'long',
    include: [long],
    exclude: [...inNoProject, ...longAtAnySpeed, ...longAlone],
    maxWorkers: 3,
  },
  {
    ...waiting,
    name: 'long, released manual',
    env: { ...waiting.env, GRAFT_MANUAL: 'released' },
    include: runsReleaseChecks ? releasedManual : [],
    maxWorkers: 3,
  },
  { ...waiting, name: 'long, alone', include: longAlone, exclude: inNoProject, maxWorkers: 1 },
];

export default defineConfig({
  test: {
    globalSetup: 'test/support/spare-workers.ts',
    sequence: { sequencer: SlowFirst },
    slowTestThreshold,
    coverage: { include: ['src/**/*.ts'], reporter: ['text-summary', 'html', 'lcovonly'], reportOnFailure: true },
    projects: projects.map((project, groupOrder) => ({ test: { ...project, sequence: { groupOrder } } })),
  },
});
