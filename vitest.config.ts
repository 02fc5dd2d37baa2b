import { dirname, join, resolve, sep } from 'node:path';
import { defineConfig, type Plugin } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { compiledLibrary } from './scripts/compiled-library.mjs';
import { commitId } from './test/support/commit.js';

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
  'test/cli/kv/{https,open-peers,tokens}.test.ts',
  'test/cli/backup/files.test.ts',
  'test/cli/live/**/*.test.ts',
  'test/cli/commands/hosts.test.ts',
  'test/cli/commands/members.test.ts',
  'test/client/accounts.test.ts',
  'test/client/http.test.ts',
  'test/client/nats.test.ts',
  'test/compatibility/**/*.test.ts',
  'test/demo/**/*.test.ts',
  'test/deploy/kubernetes/pools.test.ts',
  'test/deploy/systemd/command-line.test.ts',
  'test/docs/cli.test.ts',
  'test/docs/client.test.ts',
  'test/docs/dashboard.test.ts',
  'test/docs/examples.test.ts',
  'test/docs/pools.test.ts',
  'test/docs/readme.test.ts',
  'test/docs/replica.test.ts',
  'test/docs/simulation.test.ts',
  'test/transport/grpc/**/*.test.ts',
  'test/transport/http/**/*.test.ts',
  'test/transport/nats/**/*.test.ts',
  'test/transport/peers/**/*.test.ts',
  'test/pool/jetstream/**/*.test.ts',
  'test/node/go-graft/nats.test.ts',
  'test/pool/nats/**/*.test.ts',
  'test/replica/nats/**/*.test.ts',
  'test/cli/run/process-tree.test.ts',
  'test/client/kv/client.test.ts',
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
  'test/verification/chaos/{command-line,nats-network,schedule}.test.ts',
  'test/cli/live/{commands,exclusive,first-process,launchers,trigger}.test.ts',
  'test/cli/commands/{hosts,members}.test.ts',
  'test/client/{accounts,nats}.test.ts',
  'test/demo/demo.test.ts',
  'test/deploy/kubernetes/pools.test.ts',
  'test/docs/{cli,client,dashboard,examples,pools,programs,replica}.test.ts',
  'test/transport/grpc/{mistakes,streams}.test.ts',
  'test/transport/http/{grpc-peer,hostile,peer-gone,peers,renewal}.test.ts',
  'test/transport/peers/{election,links,peer-gone,unreachable}.test.ts',
  'test/transport/nats/{delivery,exit,own-connection,slow-names,transient-failures}.test.ts',
  'test/verification/fuzz/fuzz.test.ts',
  'test/pool/jetstream/{command-line,missed-claims,routing,shards,tenants}.test.ts',
  'test/verification/model/{model,reachability,symmetry}.test.ts',
  'test/verification/simulation/{balance,hosts,overload,pools,replicas}/**/*.test.ts',
  'test/verification/replica-worlds/{slow-disks,user-code,worlds}.test.ts',
  'test/host/{operations,placement}/*.test.ts',
  'test/host/{calls,group-backups,hazards,host-recovery,machine-versions,memory,mutants}.test.ts',
  'test/host/{recovery-files,slow-disks,snapshot-permits,traffic,unreadable-copies}.test.ts',
  'test/replica/integrity/{files,foreign-files,vanished}.test.ts',
  'test/replica/members/{failed-disks,replaced-directories}.test.ts',
  'test/replica/persistent/groups.test.ts',
  'test/replica/recovery/{same-id,stored-hold,woken-follower,working-cluster}.test.ts',
  'test/pool/member/balance.test.ts',
  'test/runtime/schedule/careless-jobs.test.ts',
  'test/storage/{shared/crashes,vote-file/crash}.test.ts',
  'test/wire/agreement.test.ts',
  'test/compatibility/{programs,stored-data-pools}.test.ts',
  'test/cli/{backup/files,flags/wrong-values,kv/https,kv/tokens}.test.ts',
  'test/{host,replica}/disk-space.test.ts',
  'test/testing/{replicas/*,nodes/faults,nodes/healed}.test.ts',
  'test/package/ensure.test.ts',
  'test/core/pool/{jetstream/worlds,mutants/shares,rules/many-shards}.test.ts',
  'test/storage/journal/kills.test.ts',
  'test/verification/{cover,host,pool,replica}-model/model.test.ts',
  'test/verification/processes/{handover,outage,pause,thread}.test.ts',
  'test/verification/processes/replicas/kills.test.ts',
  'test/replica/nats/{message-size,snapshot-barriers,subscriptions}.test.ts',
  'test/replica/{slow-joins,slow-link,snapshot-window}.test.ts',
  'test/transport/suite.test.ts',
  'test/verification/simulation/bugs/caught.test.ts',
  'test/verification/simulation/{connectivity,splits,timings,weather}.test.ts',
  'test/storage/{vote-file/disk-faults,lock/lock-race}.test.ts',
  'test/support/wall-clock.test.ts',
  'test/thread/{end,grpc,hooks,node,renewed-credentials}.test.ts',
  'test/host/{bounds,call-bursts,call-routing}.test.ts',
  'test/replica/{map/clock-steps,persistent/managed,recovery/succession}.test.ts',
  'test/testing/nodes/world.test.ts',
  'test/transport/replica-suite.test.ts',
  'test/verification/replica-worlds/shared-requests.test.ts',
];
/** These run only with `--all` too. The processes of one file use more than half a core, so few files run at a time. */
const long = 'test/**/*.long.test.ts';
/** Long tests with leases so short that another test's load would end them. They run one at a time. */
const longAlone = [
  'test/bench/*.long.test.ts',
  'test/cli/kv/https.long.test.ts',
  'test/node/real-clock.long.test.ts',
  'test/verification/chaos/faults.long.test.ts',
  'test/verification/processes/{short-lease,thread}.long.test.ts',
];
/** These need Go: `npm run test:interop`. */
const withGo = 'test/verification/interop/**';

const excluded = [withGo, long, ...(mode === 'quick' ? expensive : [])];

/** Files that take much longer than their size suggests. One that started last would leave the other workers idle. */
const slow = [
  'test/client/nats.test.ts',
  'test/cli/live/run.test.ts',
  'test/compatibility/programs.test.ts',
  'test/docs/examples.test.ts',
  'test/docs/programs.test.ts',
  'test/transport/http/grpc-peer.test.ts',
  'test/transport/peers/links.test.ts',
  'test/verification/processes/crash.test.ts',
  'test/verification/processes/replicas/kills.test.ts',
  'test/verification/simulation/bugs/caught.test.ts',
  'test/core/replication/random-worlds.test.ts',
  'test/compatibility/rolling-upgrade.long.test.ts',
  'test/pool/jetstream/cluster.long.test.ts',
  'test/compatibility/api.long.test.ts',
  'test/cli/health/alerts.long.test.ts',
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
 * @param prefix limits this to the paths below src/ that begin with it.
 */
function useCompiledLibrary(prefix: string): Plugin {
  const source = join(import.meta.dirname, 'src') + sep;
  const { folder } = compiledLibrary();
  return {
    name: 'use-compiled-library',
    enforce: 'pre',
    resolveId(id, importer) {
      if (importer === undefined || !id.startsWith('.')) return undefined;
      const path = resolve(dirname(importer), id);
      return path.startsWith(source + prefix) ? join(folder, path.slice(source.length)) : undefined;
    },
  };
}
// Coverage is reported for the files that vitest transforms, so it needs src/ itself. The exception is the module that
// reads the dashboard's compiled scripts from its own folder.
const compiledPrefix = process.argv.includes('--coverage') ? join('cli', 'dashboard', 'assets.js') : '';
const plugins = mode === undefined ? [] : [useCompiledLibrary(compiledPrefix)];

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
  // Each file invalidates optimized code, so the most expensive compiler waits longer. Node.js 20 lacks this flag.
  ...(Number.parseInt(process.versions.node, 10) >= 24 ? ['--invocation-count-for-turbofan=30000'] : []),
];

const common = {
  testTimeout: 60_000,
  hookTimeout: 60_000,
  setupFiles: ['test/support/end-on-sigterm.ts'],
};

/** For the projects that have property tests. */
const seeded = {
  ...common,
  env: { GRAFT_PROPERTY_SEED: process.env['GRAFT_PROPERTY_SEED'] ?? commitId()?.slice(0, 7) ?? '1' },
  setupFiles: [...common.setupFiles, 'test/support/property-seed.ts'],
};

// With `isolate: false` files share the modules that are loaded: to load them anew costs more than most files do.
export default defineConfig({
  test: {
    sequence: { sequencer: SlowFirst },
    coverage: { include: ['src/**/*.ts'], reporter: ['text-summary', 'html', 'lcovonly'], reportOnFailure: true },
    projects: [
      {
        plugins,
        test: {
          ...seeded,
          name: 'at any speed',
          include: ['test/**/*.test.ts'],
          exclude: [...excluded, ...overRealServers, ...onRealTime],
          sequence: { groupOrder: 0 },
          // They compute all the time. The default would leave one processor idle.
          maxWorkers: '100%',
          execArgv: v8Flags,
          // With all their seeds, some take minutes on a busy machine.
          testTimeout: 300_000,
          isolate: false,
        },
      },
      {
        plugins,
        test: {
          ...seeded,
          name: 'over real servers',
          include: overRealServers,
          exclude: excluded,
          sequence: { groupOrder: 1 },
          maxWorkers: 5,
          isolate: false,
        },
      },
      {
        plugins,
        test: {
          ...common,
          name: 'on real time',
          include: onRealTime,
          exclude: excluded,
          sequence: { groupOrder: 2 },
          maxWorkers: 3,
        },
      },
      {
        plugins,
        test: {
          ...common,
          name: 'long',
          include: [long],
          exclude: [withGo, ...longAlone],
          sequence: { groupOrder: 3 },
          maxWorkers: 3,
        },
      },
      {
        plugins,
        test: { ...common, name: 'long, alone', include: longAlone, sequence: { groupOrder: 4 }, maxWorkers: 1 },
      },
    ],
  },
});
