import { type Import, mentions, type SourceFile } from './source-file.ts';
import { moduleVariables, mutableConstants, mutableStatics, unusedResults } from './statements.ts';

export interface Rule {
  readonly claim: string;
  /** The files that the rule applies to. */
  readonly binds: (path: string) => boolean;
  /** Describes each violation in `file`. */
  readonly breaches: (file: SourceFile) => readonly string[];
  /** Made-up files that violate the rule, which shows that the check can fail. */
  readonly mutants: readonly { readonly path: string; readonly text: string }[];
  /** A file that comes close and breaks nothing. */
  readonly innocent: { readonly path: string; readonly text: string };
}

/**
 * The only files that may start a timer (docs/internals/election.md, section 2): the node's clock, limits on how long IO may take, the pulse by
 * which a main thread shows that it lives, and what the command line waits for.
 */
const TIMER_OWNERS = [
  ...['src/runtime/clock.ts', 'src/runtime/clock.ts', 'src/runtime/timeouts.ts', 'src/runtime/timeouts.ts'],
  'src/thread/user/main-thread-side.ts',
  'src/cli/run/guard/watchdog.ts',
  'src/kv/client/kv-clock.ts',
  // It runs in a browser, which is not served src/runtime.
  'src/cli/dashboard/page/connection.ts',
];

/** What src may import that is not its own and not Node's: the two dependencies of package.json. */
const PACKAGES = ['eventemitter3', 'protobufjs/minimal.js'];

/** Which files import a client package that may be installed: by its own name, since bundlers follow nothing else. */
const IMPORTS_OF_CLIENTS: ReadonlyMap<string, readonly string[]> = new Map([
  ['src/transport/nats/own-connection/import-client.ts', ['nats', '@nats-io/transport-node']],
  ['src/transport/http/import-undici.ts', ['undici']],
  ['src/transport/grpc/import-grpc.ts', ['@grpc/grpc-js']],
  ['src/pool/buckets/postgres/import-pg.ts', ['pg']],
  ['src/schedule/cron.ts', ['croner']],
  ['src/schedule/cron-dialects.ts', ['croner']],
  ['src/schedule/skipped-hour.ts', ['croner']],
]);

const BUNDLED_WITH_THE_PAGE = ['src/cli/text/time-text.ts', 'src/cli/dashboard/page-protocol.ts'];

const GLOBAL_TIMER_USERS = ['systemClock', 'TimeLimit', 'Attempt', 'pause', 'setImmediate', 'queueMicrotask'];

const IMPURE = [
  ...['Date', 'performance', 'Math.random', 'crypto', 'setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'],
  ...['Promise', 'async', 'await', 'process', 'globalThis', 'console', 'require'],
];

const isGenerated = (path: string) => path.includes('.pb.');
const inSource = (path: string) => path.startsWith('src/') && !isGenerated(path);
const inFolder = (folder: string) => (path: string) => path.startsWith(`${folder}/`) && !isGenerated(path);
/** What runs in production, as opposed to what users' tests run, and to the demonstration, which elects in memory. */
const isLibrary = (path: string) => inSource(path) && !inFolder('src/testing')(path) && !inFolder('src/cli/demo')(path);

const isPure = (path: string) => /^src\/(?:base|\w+\/core)\//.test(path);
const isCodec = (path: string) => /^src\/(?:\w+\/)?wire\//.test(path);
const isStorage = (path: string) => /^src\/(?:\w+\/)?storage\//.test(path);
const CORE_CLASSES = ['Elector', 'Replicator', 'RaftGroup', 'VoterRules', 'MemberRules'];
const isUserSide = ({ path }: SourceFile) => inFolder('src/thread/user')(path);

function importing(file: SourceFile, isForbidden: (imported: Import) => boolean): readonly string[] {
  return file.imports.filter(isForbidden).map(({ target, names }) => `imports ${names.join(', ')} from ${target}`);
}

function mentioning(file: SourceFile, words: readonly string[]): readonly string[] {
  return mentions(file)
    .filter((word) => words.includes(word))
    .map((word) => `mentions ${word}`);
}

/** The files that a process or a worker thread begins with. What they make belongs to that process alone. */
const PROCESS_STARTS = ['src/thread/worker/main.ts', 'src/cli/run/guard/guard.ts', 'src/sqlite/pragma-worker.ts'];

export const RULES: readonly Rule[] = [
  {
    claim:
      'src/base and every core/ are pure: they import only each other, and use no clock, timer, randomness, promise or process',
    binds: isPure,
    breaches: (file) => [...mentioning(file, IMPURE), ...importing(file, ({ target }) => !isPure(target))],
    mutants: [
      ...IMPURE.map((word) => ({ path: 'src/replica/core/raft/a.ts', text: `const x = ${word};` })),
      { path: 'src/base/a.ts', text: "import { hrtime } from 'node:process';" },
      { path: 'src/pool/core/a.ts', text: "export * from 'eventemitter3';" },
      { path: 'src/schedule/core/a.ts', text: "import { systemClock } from '../../runtime/clock.ts';" },
      { path: 'src/host/core/a.ts', text: "import { Replica } from '../../replica/replica.ts';" },
    ],
    innocent: {
      path: 'src/election/core/a.ts',
      text: "/* Date */ const x = 'Promise'; // await\nconst y = x.process + `async`;",
    },
  },
  {
    claim: 'the Replicator, the membership and the rules of hosts know only the voters of an election',
    binds: (path) => /^src\/(?:replica\/core\/(?:replication|membership)|host\/core(?!\/covers))\//.test(path),
    breaches: (file) =>
      importing(file, ({ target }) => /^src\/election\/(?!core\/(?:electorate|seats)\.ts)/.test(target)),
    mutants: [
      {
        path: 'src/replica/core/replication/a.ts',
        text: "import { Elector } from '../../../election/core/elector.ts';",
      },
    ],
    innocent: { path: 'src/host/core/a.ts', text: "import type { StorageId } from '../../election/core/seats.ts';" },
  },
  {
    claim: "the cores of a host know only a replica's membership",
    binds: inFolder('src/host/core'),
    breaches: (file) => importing(file, ({ target }) => /^src\/replica\/(?!core\/membership\/)/.test(target)),
    mutants: [
      { path: 'src/host/core/a.ts', text: "import { RaftGroup } from '../../replica/core/raft/raft-group.ts';" },
    ],
    innocent: {
      path: 'src/host/core/a.ts',
      text: "import { rosterOf } from '../../replica/core/membership/roster.ts';",
    },
  },
  {
    claim: 'codecs import only pure code and other codecs',
    binds: isCodec,
    breaches: (file) =>
      importing(file, ({ target }) => target.startsWith('src/') && !isPure(target) && !isCodec(target)),
    mutants: [
      { path: 'src/pool/wire/a.ts', text: "import { systemClock } from '../../runtime/clock.ts';" },
      {
        path: 'src/replica/wire/a.ts',
        text: "import { nodeFileSystem } from '../../storage/files/node-file-system.ts';",
      },
    ],
    innocent: { path: 'src/pool/wire/a.ts', text: "import { refuse } from '../../wire/fields.ts';" },
  },
  {
    claim: 'storage imports only pure code, codecs and other storage',
    binds: isStorage,
    breaches: (file) =>
      importing(
        file,
        ({ target }) => target.startsWith('src/') && ![isPure, isCodec, isStorage].some((is) => is(target)),
      ),
    mutants: [
      { path: 'src/election/storage/a.ts', text: "import { systemClock } from '../../runtime/clock.ts';" },
      { path: 'src/host/storage/a.ts', text: "import { Replica } from '../../replica/replica.ts';" },
    ],
    innocent: { path: 'src/host/storage/a.ts', text: "import { decode } from '../../replica/wire/codec.ts';" },
  },
  {
    claim: 'only the host imports its rules',
    binds: (path) => inSource(path) && !inFolder('src/host')(path),
    breaches: (file) => importing(file, ({ target }) => /^src\/host\/core\/(?!covers\/)/.test(target)),
    mutants: [{ path: 'src/cli/a.ts', text: "import { HostCore } from '../host/core/host-core.ts';" }],
    innocent: { path: 'src/cli/a.ts', text: "import { ReplicaHost } from '../host/replica-host.ts';" },
  },
  {
    claim: 'codecs, storage, transports and the client use the types of the cores, and never run a core',
    binds: (path) =>
      /^src\/(?:(?:\w+\/)?(?:wire|storage|buckets)|transport|client|kv\/(?:protocol|client)|metrics)\//.test(path),
    breaches: (file) => importing(file, ({ names }) => names.some((name) => CORE_CLASSES.includes(name))),
    mutants: CORE_CLASSES.map((name) => ({
      path: 'src/storage/a.ts',
      text: `import { ${name} } from '../replica/core/a.ts';`,
    })),
    innocent: { path: 'src/storage/a.ts', text: "import type { LogEntry } from '../replica/core/replication/a.ts';" },
  },
  {
    claim: 'a member of a pool has no disk: it imports no files, storage or voter',
    binds: (path) => ['member', 'buckets', 'core/member'].some((folder) => inFolder(`src/pool/${folder}`)(path)),
    breaches: (file) =>
      importing(file, ({ target }) => /^(?:node:)?fs\b|^src\/(?:storage|pool\/(?:storage|voter))\//.test(target)),
    mutants: [
      { path: 'src/pool/member/a.ts', text: "import { writeFile } from 'node:fs/promises';" },
      { path: 'src/pool/member/a.ts', text: "import { Journal } from '../storage/journal.ts';" },
    ],
    innocent: { path: 'src/pool/member/a.ts', text: "import { hostname } from 'node:os';" },
  },
  {
    claim: 'src/client and src/kv/client import no particular transport',
    binds: (path) => inFolder('src/client')(path) || inFolder('src/kv/client')(path),
    breaches: (file) => importing(file, ({ target }) => /^src\/transport\/(?:nats|http|grpc)\//.test(target)),
    mutants: [{ path: 'src/client/a.ts', text: "import { NatsInquirer } from '../transport/nats/nats-inquirer.ts';" }],
    innocent: { path: 'src/client/a.ts', text: "import type { Inquirer } from '../transport/control.ts';" },
  },
  {
    claim: 'KvClient takes its timers from kv-clock.ts, so that no call hangs under fake timers',
    binds: (path) => inFolder('src/kv/client')(path) && path !== 'src/kv/client/kv-clock.ts',
    breaches: (file) => mentioning(file, GLOBAL_TIMER_USERS),
    mutants: GLOBAL_TIMER_USERS.map((word) => ({ path: 'src/kv/client/a.ts', text: `const x = ${word};` })),
    innocent: { path: 'src/kv/client/a.ts', text: 'await nextTurn(kvClock);' },
  },
  {
    claim: 'src/metrics reads statuses and diagnostics channels: it imports no product class and measures nothing',
    binds: inFolder('src/metrics'),
    breaches: (file) =>
      importing(
        file,
        ({ target, names }) =>
          names.some((name) => ['Node', 'Pool', 'Voter'].includes(name)) ||
          !/^src\/|^node:diagnostics_channel$/.test(target),
      ),
    mutants: [
      { path: 'src/metrics/a.ts', text: "import { Node } from '../election/node/node.ts';" },
      { path: 'src/metrics/a.ts', text: "import { monitorEventLoopDelay } from 'node:perf_hooks';" },
    ],
    innocent: { path: 'src/metrics/a.ts', text: "import type { NodeStatus } from '../election/node/status.ts';" },
  },
  {
    claim: 'the page of graft dashboard imports only itself and the modules that are written for browsers too',
    binds: inFolder('src/cli/dashboard/page'),
    breaches: (file) =>
      importing(
        file,
        ({ target }) => !target.startsWith('src/cli/dashboard/page/') && !BUNDLED_WITH_THE_PAGE.includes(target),
      ),
    mutants: [
      { path: 'src/cli/dashboard/page/a.ts', text: "import { pause } from '../../../transport/time-limit.ts';" },
      { path: 'src/cli/dashboard/page/a.ts', text: "import { once } from 'node:events';" },
    ],
    innocent: { path: 'src/cli/dashboard/page/a.ts', text: "import { elapsed } from '../../text/time-text.ts';" },
  },
  {
    claim: 'nothing that users run imports src/testing',
    binds: isLibrary,
    breaches: (file) => importing(file, ({ target }) => target.startsWith('src/testing/')),
    mutants: [
      { path: 'src/election/a.ts', text: "import { SimulatedClock } from '../testing/clock/simulated-clock.ts';" },
    ],
    innocent: { path: 'src/election/a.ts', text: "import type { Clock } from './loop/clock.ts';" },
  },
  {
    claim:
      'src imports itself, Node and the two dependencies only; no client of a transport or of Prometheus, no logger, not even for their types',
    binds: (path) => path.startsWith('src/'),
    breaches: (file) => {
      const allowed = [...PACKAGES, ...(IMPORTS_OF_CLIENTS.get(file.path) ?? [])];
      return importing(file, ({ target }) => !/^(?:node:|src\/)/.test(target) && !allowed.includes(target));
    },
    mutants: [
      { path: 'src/transport/nats/a.ts', text: "import { connect } from 'nats';" },
      { path: 'src/transport/nats/a.ts', text: "import type { NatsConnection } from '@nats-io/transport-node';" },
      { path: 'src/transport/nats/a.ts', text: "let client: import('nats').NatsConnection;" },
      { path: 'src/transport/http/a.ts', text: "import { Pool } from 'undici';" },
      { path: 'src/metrics/a.ts', text: "import type { Registry } from 'prom-client';" },
      { path: 'src/election/a.ts', text: "import type { Logger } from 'pino';" },
      { path: 'src/wire/a.ts', text: "import protobuf from 'protobufjs';" },
      { path: 'src/election/a.ts', text: "import { harm } from '../../test/harm.ts';" },
    ],
    innocent: { path: 'src/transport/nats/a.ts', text: "const names = ['nats']; await import(name);" },
  },
  {
    claim: 'threads are started, and spoken to, in src/thread and src/sqlite only',
    binds: (path) => inSource(path) && !inFolder('src/thread')(path) && !inFolder('src/sqlite')(path),
    breaches: (file) => [
      ...importing(
        file,
        ({ target, names }) => /^(?:node:)?worker_threads$/.test(target) && names.join() !== 'resourceLimits',
      ),
      ...mentioning(file, ['SharedArrayBuffer', 'Atomics']),
    ],
    mutants: [
      { path: 'src/election/a.ts', text: "import { Worker } from 'node:worker_threads';" },
      { path: 'src/storage/a.ts', text: 'const memory = new SharedArrayBuffer(8);' },
    ],
    innocent: { path: 'src/election/a.ts', text: "const name = 'node:worker_threads';" },
  },
  {
    claim: 'the two sides of a thread meet in src/thread/between alone: neither imports the other',
    binds: (path) => inFolder('src/thread/user')(path) || inFolder('src/thread/worker')(path),
    breaches: (file) =>
      importing(file, ({ target }) => target.startsWith(isUserSide(file) ? 'src/thread/worker/' : 'src/thread/user/')),
    mutants: [
      { path: 'src/thread/user/a.ts', text: "import { Resident } from '../worker/resident.ts';" },
      { path: 'src/thread/worker/a.ts', text: "import type { MainThreadSide } from '../user/main-thread-side.ts';" },
    ],
    innocent: { path: 'src/thread/user/a.ts', text: "new URL('../worker/main.ts', import.meta.url);" },
  },
  {
    claim: 'src/thread/between knows neither side',
    binds: inFolder('src/thread/between'),
    breaches: (file) => importing(file, ({ target }) => /^src\/thread\/(?:user|worker)\//.test(target)),
    mutants: [{ path: 'src/thread/between/a.ts', text: "import { Pulse } from '../user/pulse.ts';" }],
    innocent: { path: 'src/thread/between/a.ts', text: "import { Board } from './board.ts';" },
  },
  {
    claim: 'the library asks isError(), not instanceof: in Jest, what Node throws is no Error of the code under test',
    binds: (path) => inSource(path) && !inFolder('src/cli')(path),
    breaches: ({ tokens }) =>
      tokens
        .filter(
          ({ text }, index) => tokens[index - 1]?.text === 'instanceof' && /^(?:Aggregate|Type)?Error$/.test(text),
        )
        .map(({ text }) => `asks for instanceof ${text}`),
    mutants: [
      { path: 'src/election/a.ts', text: 'if (cause instanceof Error) throw cause;' },
      { path: 'src/transport/http/a.ts', text: 'const all = cause instanceof AggregateError;' },
    ],
    innocent: { path: 'src/election/a.ts', text: 'if (cause instanceof GraftError || isError(cause)) throw cause;' },
  },
  {
    claim: 'no code is made from strings',
    binds: (path) => path.startsWith('src/'),
    breaches: (file) => mentioning(file, ['eval', 'Function', 'globalThis.eval', 'globalThis.Function']),
    mutants: [
      { path: 'src/election/wire/graft.pb.ts', text: "new Function('return 1');" },
      { path: 'src/election/a.ts', text: "eval('1');" },
      { path: 'src/election/a.ts', text: "globalThis.eval('1');" },
    ],
    innocent: { path: 'src/election/a.ts', text: 'const f = function () { return x.eval; };' },
  },
  {
    claim: 'src keeps no state at module level: two clusters in one process share nothing',
    binds: (path) => inSource(path) && !PROCESS_STARTS.includes(path),
    breaches: ({ tokens }) => [...moduleVariables(tokens), ...mutableConstants(tokens), ...mutableStatics(tokens)],
    mutants: [
      { path: 'src/election/a.ts', text: 'let count = 0;' },
      { path: 'src/election/a.ts', text: 'export var count = 0;' },
      { path: 'src/election/a.ts', text: 'const nodes = new Map<string, Node>();' },
      { path: 'src/election/a.ts', text: 'const timers = new MergedTimers(systemClock);' },
      { path: 'src/election/a.ts', text: 'const nodes: Set<Node> = new Set();' },
      { path: 'src/election/a.ts', text: 'export const nodes: Node[] = [];' },
      { path: 'src/election/a.ts', text: "const names = ['a', 'b'];" },
      { path: 'src/election/a.ts', text: 'const cache: Record<string, Node> = {};' },
      { path: 'src/election/a.ts', text: 'class A { static count = 0; }' },
    ],
    innocent: {
      path: 'src/election/a.ts',
      text: `const names = ['a', 'b'] as const;
        const ids: readonly string[] = ['a'];
        const known: ReadonlySet<string> = new Set(ids);
        const table = { a: 1 };
        const f = (list: string[] = []) => { let count = list.length; return new Map([[count, []]]); };
        class A { static readonly limit = 1; static of() { return new A(); } #seen = new Set<string>(); }`,
    },
  },
  {
    claim: 'the library combines signals with ChildSignal, which can be detached from a long-lived signal',
    // A command may combine the signals that last as long as its process.
    binds: (path) => inSource(path) && !inFolder('src/cli')(path),
    breaches: (file) => mentioning(file, ['AbortSignal.any']),
    mutants: [{ path: 'src/pool/a.ts', text: 'await pause(100, AbortSignal.any([done, signal]));' }],
    innocent: { path: 'src/pool/a.ts', text: 'const done = new ChildSignal(signal);' },
  },
  {
    claim: 'no built-in is called only for its exception or another side effect, since bundlers drop such calls',
    binds: inSource,
    breaches: ({ tokens }) => unusedResults(tokens),
    mutants: [
      { path: 'src/election/a.ts', text: 'try { decodeURIComponent(text); return true; } catch { return false; }' },
      { path: 'src/election/a.ts', text: 'check(); if (isGiven) void JSON.parse(text);' },
      { path: 'src/election/a.ts', text: "try { new Intl.DateTimeFormat('en', { timeZone }); } catch { fail(); }" },
    ],
    innocent: {
      path: 'src/election/a.ts',
      text: '{ const url = new URL(text); Array.from(all).forEach(close); return decodeURIComponent(url.hash); }',
    },
  },
  {
    claim: `timers are started in ${TIMER_OWNERS.join(' and ')} only`,
    // The driver suite waits for drivers in real time, as whoever runs it does.
    binds: (path) => isLibrary(path) && !TIMER_OWNERS.includes(path),
    breaches: (file) => [
      ...mentioning(file, ['setTimeout', 'setInterval', 'globalThis.setTimeout', 'globalThis.setInterval']),
      ...mentioning(file, ['AbortSignal.timeout']),
      ...importing(file, ({ target }) => /^(?:node:)?timers/.test(target)),
    ],
    mutants: [
      { path: 'src/election/node/node.ts', text: 'setTimeout(tick, 100);' },
      { path: 'src/transport/nats/nats-rpc-driver.ts', text: 'const timer = setInterval(() => tick(), 100);' },
      { path: 'src/election/node/node.ts', text: 'await once(node, event, { signal: AbortSignal.timeout(100) });' },
      { path: 'src/election/node/node.ts', text: "import { setTimeout as sleep } from 'node:timers/promises';" },
    ],
    innocent: { path: 'src/election/node/node.ts', text: 'clock.setTimer(100, () => clearTimeout(timer));' },
  },
];
