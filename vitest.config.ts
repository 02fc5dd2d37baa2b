import { dirname, join, resolve, sep } from 'node:path';
import { defineConfig, type Plugin } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { compiledLibrary } from './scripts/build/compiled-library.mjs';
import { repetitions } from './scripts/check/repetitions.mjs';
import { commitId } from './test/support/commit.js';
import { runsReleaseChecks } from './test/support/rounds.js';
import { SHORT_LIVED } from './test/support/short-lived.js';

/** `quick`, `named` or `all`, from scripts/test.mjs. Undefined when vitest is started directly, as in watch mode. */
const mode = process.env['GRAFT_TESTS'];

/** Real servers, processes and pages. Most of their time is waiting, so several files run at a time. */
const overRealServers = [
  'test/bench/command-line.test.ts',
  'test/verification/chaos/command-line.test.ts',
  'test/verification/chaos/link.test.ts',
  'test/verification/chaos/nats-network.test.ts',
  'test/verification/chaos/register.test.ts',
  'test/cli/flags/{secrets,wrong-values}.test.ts',
  'test/cli/kv/open-peers.test.ts',
  'test/kv/server/{https,revocation,tokens}.test.ts',
  'test/cli/backup/files.test.ts',
  'test/cli/live/**/*.test.ts',
  'test/cli/commands/hosts.test.ts',
  'test/cli/commands/init.test.ts',
  'test/cli/commands/members.test.ts',
  'test/client/accounts.test.ts',
  'test/client/http.test.ts',
  'test/client/nats.test.ts',
  'test/compatibility/**/*.test.ts',
  'test/demo/**/*.test.ts',
  'test/deploy/kubernetes/pools.test.ts',
  'test/deploy/systemd/command-line.test.ts',
  'test/docs/backup-program.test.ts',
  'test/docs/cli.test.ts',
  'test/docs/client.test.ts',
  'test/docs/dashboard.test.ts',
  'test/docs/examples.test.ts',
  'test/docs/pools.test.ts',
  'test/docs/readme.test.ts',
  'test/docs/recipes/leader-work.test.ts',
  'test/docs/replica.test.ts',
  'test/docs/simulation.test.ts',
  'test/transport/grpc/**/*.test.ts',
  'test/transport/http/**/*.test.ts',
  'test/transport/nats/**/*.test.ts',
  'test/transport/peers/**/*.test.ts',
  'test/pool/buckets/jetstream/**/*.test.ts',
  'test/election/node/go-graft/nats.test.ts',
  'test/pool/nats/**/*.test.ts',
  'test/replica/nats/**/*.test.ts',
  'test/cli/run/process-tree.test.ts',
  'test/kv/client/{client,lost-responses,write-ids}.test.ts',
  'test/host/recovery-files.test.ts',
  'test/replica/integrity/files.test.ts',
];
/** Real clocks decide these: somebody was blocked or stopped for so long. Few files at a time, so that none starves another. */
const onRealTime = ['test/verification/processes/**/*.test.ts', 'test/thread/**/*.test.ts'];
/**
 * These run only with `--all` or `--coverage`, or when their path is given. They take whole clusters through faults and
 * operations, start many processes, or test a development tool.
 */
const expensive = [
  'test/bench/command-line.test.ts',
  'test/cli/commands/{hosts,members}.test.ts',
  'test/cli/live/{commands,exclusive,first-process,launchers,trigger}.test.ts',
  'test/cli/{backup/files,flags/wrong-values}.test.ts',
  'test/client/{accounts,nats}.test.ts',
  'test/compatibility/{stored-data-pools,stored-data-replicas}.test.ts',
  'test/demo/demo.test.ts',
  'test/deploy/kubernetes/{pools,rollout}.test.ts',
  'test/docs/{backup-program,cli,client,dashboard,examples,pools,programs,replica}.test.ts',
  'test/docs/recipes/key-locks.test.ts',
  'test/election/core/{stories/gone-peers,worlds}.test.ts',
  'test/election/storage/{crash,disk-faults}.test.ts',
  'test/host/{backup-gaps,bounds,call-bursts,call-routing,existing-cluster,rationing}.test.ts',
  'test/host/{calls,group-backups,hazards,host-recovery,machine-versions,memory,mutants}.test.ts',
  'test/host/{operations,placement}/*.test.ts',
  'test/host/{recovery-files,slow-disks,snapshot-permits,traffic,unreadable-copies,unwell-hosts}.test.ts',
  'test/host/storage/crashes.test.ts',
  'test/kv/{client/write-ids,server/https,server/tokens}.test.ts',
  'test/map/{calls/key-updates,clock-steps}.test.ts',
  'test/package/ensure.test.ts',
  'test/pool/buckets/jetstream/{command-line,missed-claims,refusals,routing,schedule-controls,shards,tenants}.test.ts',
  'test/pool/core/{foreign-worlds,jetstream/{many-elections,shares,worlds},mutants/shares,rules/many-shards}.test.ts',
  'test/pool/member/{balance,running-work,slow-work}.test.ts',
  'test/pool/storage/kills.test.ts',
  'test/replica/integrity/{files,foreign-files,repair,vanished}.test.ts',
  'test/replica/members/{distance,existing-cluster,failed-disks,neighbours,replaced-directories,simulated-faults}.test.ts',
  'test/replica/nats/{message-size,snapshot-barriers,subscriptions}.test.ts',
  'test/replica/persistent/{groups,shared-paths}.test.ts',
  'test/replica/recovery/{same-id,stored-hold,woken-follower,working-cluster}.test.ts',
  'test/replica/{comparison,slow-joins,slow-link,snapshot-window}.test.ts',
  'test/replica/{persistent/managed,recovery/succession}.test.ts',
  'test/runtime/corrected-clock.test.ts',
  'test/schedule/{careless-jobs,dates}.test.ts',
  'test/storage/lock/lock-race.test.ts',
  'test/support/{quiet-warnings,stop-leftovers,wall-clock}.test.ts',
  'test/testing/{linearizability,nodes/world,pools/world}.test.ts',
  'test/testing/{replicas/*,nodes/faults,nodes/healed}.test.ts',
  'test/thread/{end,grpc,hooks,node,renewed-credentials}.test.ts',
  'test/transport/grpc/{mistakes,streams}.test.ts',
  'test/transport/http/{grpc-peer,hostile,peer-gone,peers,renewal}.test.ts',
  'test/transport/nats/{delivery,exit,outage,own-connection,slow-names,transient-failures}.test.ts',
  'test/transport/peers/{certificate-usage,election,links,peer-gone,unreachable}.test.ts',
  'test/transport/replica-suite.test.ts',
  'test/transport/suite.test.ts',
  'test/verification/processes/replicas/kills.test.ts',
  'test/verification/processes/{handover,outage,pause}.test.ts',
  'test/verification/simulation/bugs/caught.test.ts',
  'test/verification/simulation/{balance,hosts,lifetimes,overload,pools,replicas,unwell}/**/*.test.ts',
  'test/verification/simulation/{connectivity,timings,weather}.test.ts',
  'test/verification/{chaos,fuzz,model,*-model,replica-worlds}/**/*.test.ts',
  'test/wire/agreement.test.ts',
  'test/{host,replica}/disk-space.test.ts',
];
/** These run only with `--all` too. The processes of one file use more than half a core, so few files run at a time. */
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
/** These run the listings and examples of the manual. With `--all`, they also run those of the last release (test/docs/pages.ts). */
const releasedManual = [
  'test/docs/{backup-program,cli,client,examples,pools,programs,readme,replica}.test.ts',
  'test/docs/{grpc,kv}.long.test.ts',
  'test/docs/recipes/preferred-leader.test.ts',
  'test/deploy/kubernetes/service.long.test.ts',
  'test/sqlite/sqlite.long.test.ts',
  'test/transport/{examples/drivers,http/example}.long.test.ts',
];
/** These need Go: `npm run test:interop`. */
const withGo = 'test/verification/interop/**';
/** Trial runs of benchmarks and development tools, searches for mutants, and fault matrices. `--ci` leaves them out. */
const releaseOnly = [
  'test/bench/{command-line,every-benchmark.long}.test.ts',
  'test/demo/*.long.test.ts',
  'test/kv/client/write-ids-matrix.long.test.ts',
  'test/package/prepare.long.test.ts',
  'test/verification/chaos/faults.long.test.ts',
  'test/verification/fuzz/canaries.long.test.ts',
  'test/verification/model/{replay,state-key,symmetry}.long.test.ts',
  'test/verification/replica-model/members.long.test.ts',
  'test/verification/simulation/{bugs/caught,command/cli.long}.test.ts',
];

const inNoProject = [withGo, ...(runsReleaseChecks ? [] : releaseOnly)];
const excluded = [...inNoProject, long, ...(mode === 'quick' ? expensive : []), ...repetitions(process.env)];

/** Files that take much longer than their size suggests. One that started last would leave the other workers idle. */
const slow = [
  'test/client/nats.test.ts',
  'test/cli/live/run.test.ts',
  'test/docs/examples.test.ts',
  'test/docs/programs.test.ts',
  'test/transport/http/grpc-peer.test.ts',
  'test/transport/peers/links.test.ts',
  'test/verification/processes/crash.test.ts',
  'test/verification/processes/replicas/kills.test.ts',
  'test/verification/simulation/bugs/caught.test.ts',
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

/**
 * Resolves imports of src/ to the compiled library, which child processes need anyway. Node.js loads it natively, which
 * saves transforming every file, and an indirection at each call between modules.
 * @param only limits this to some modules below src/.
 */
function useCompiledLibrary(only?: readonly string[]): Plugin {
  const source = join(import.meta.dirname, 'src') + sep;
  const { folder } = compiledLibrary();
  return {
    name: 'use-compiled-library',
    enforce: 'pre',
    resolveId(id, importer) {
      if (importer === undefined || !id.startsWith('.')) return undefined;
      const path = resolve(dirname(importer), id);
      const isCompiled = only?.some((module) => path === join(source, module)) ?? path.startsWith(source);
      return isCompiled ? join(folder, path.slice(source.length)) : undefined;
    },
  };
}
// Coverage is reported for the files that vitest transforms, so it needs src/ itself. The exceptions are the modules that
// need compiled scripts in their own folder.
const compiledModules = process.argv.includes('--coverage')
  ? ['cli/dashboard/assets.js', 'cli/run/guard/guard-process.js']
  : undefined;
const plugins = mode === undefined ? [] : [useCompiledLibrary(compiledModules)];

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

const env = { GRAFT_PROPERTY_SEED: process.env['GRAFT_PROPERTY_SEED'] ?? commitId()?.slice(0, 7) ?? '1' };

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
  // A cached helper would keep importing the compiled library of an earlier run, whose folder depends on the content of src/.
  fsModuleCache: false,
};

const computing = {
  ...common,
  env,
  // The default would leave one processor idle.
  maxWorkers: '100%',
  execArgv: v8Flags,
  // With all their seeds, some take minutes on a busy machine.
  testTimeout: 300_000,
};

const waiting = {
  ...common,
  env: { ...env, NODE_OPTIONS: `${SHORT_LIVED} ${process.env['NODE_OPTIONS'] ?? ''}` },
  testTimeout: 60_000,
};

/** They run one after the other, in this order. */
const projects = [
  {
    ...computing,
    name: 'at any speed',
    include: ['test/**/*.test.ts'],
    exclude: [...excluded, ...overRealServers, ...onRealTime],
  },
  { ...computing, name: 'long, at any speed', include: longAtAnySpeed, exclude: inNoProject },
  { ...waiting, name: 'over real servers', include: overRealServers, exclude: excluded, maxWorkers: 5 },
  { ...waiting, name: 'on real time', include: onRealTime, exclude: excluded, maxWorkers: 3 },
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
    include: releasedManual,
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
    projects: projects.map((project, groupOrder) => ({ plugins, test: { ...project, sequence: { groupOrder } } })),
  },
});
