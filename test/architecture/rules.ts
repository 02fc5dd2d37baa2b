import { type Import, mentions, type SourceFile } from './source-file.js';
import type { Token } from './tokens.js';

export interface Wall {
  readonly claim: string;
  /** Which files it binds; generated code is bound by walls that say so only. */
  readonly binds: (path: string) => boolean;
  /** What in `file` breaks it, in words. */
  readonly breaches: (file: SourceFile) => readonly string[];
  /** Files, made for the purpose, that break it: a wall that nothing can break holds nothing. */
  readonly twins: readonly { readonly path: string; readonly text: string }[];
  /** A file that comes close and breaks nothing. */
  readonly innocent: { readonly path: string; readonly text: string };
}

/**
 * The only files that may start a timer (docs/internals/election.md, section 2): the node's clock, limits on how long IO may take, the pulse by
 * which a main thread shows that it lives, and what the command line waits for.
 */
const TIMER_OWNERS = [
  ...['src/runtime/clock.ts', 'src/runtime/clock.ts', 'src/runtime/timeouts.ts', 'src/runtime/timeouts.ts'],
  'src/thread/user/pulse.ts',
  'src/cli/run/guard/watchdog.ts',
];

/** What src may import that is not its own and not Node's: the two dependencies of package.json. */
const PACKAGES = ['eventemitter3', 'protobufjs/minimal.js'];

/** Which files import a client package that may be installed: by its own name, since bundlers follow nothing else. */
const IMPORTS_OF_CLIENTS: ReadonlyMap<string, readonly string[]> = new Map([
  ['src/transport/nats/own-connection/import-client.ts', ['nats', '@nats-io/transport-node']],
  ['src/transport/http/import-undici.ts', ['undici']],
]);

const SERVED_WITH_THE_PAGE = ['src/cli/text/time-text.js', 'src/cli/dashboard/page-protocol.js'];

const IMPURE = [
  ...['Date', 'performance', 'Math.random', 'crypto', 'setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'],
  ...['Promise', 'async', 'await', 'process', 'globalThis', 'console', 'require'],
];

/** Comments that begin like this have a relative clause as their subject, and have to be read twice. */
const RELATIVE_WORDS = ['What', 'Who', 'Whose', 'Whom', 'Whether', 'How', 'Where'];

const isGenerated = (path: string) => path.includes('.pb.');
const inSource = (path: string) => path.startsWith('src/') && !isGenerated(path);
const inFolder = (folder: string) => (path: string) => path.startsWith(`${folder}/`) && !isGenerated(path);
/** What runs in production, as opposed to what users' tests run, and to the demonstration, which elects in memory. */
const isLibrary = (path: string) => inSource(path) && !inFolder('src/testing')(path) && !inFolder('src/cli/demo')(path);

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
const PROCESS_STARTS = ['src/thread/worker/main.ts', 'src/cli/run/guard/guard.ts'];

export const WALLS: readonly Wall[] = [
  {
    claim: 'src/base imports nothing but itself',
    binds: inFolder('src/base'),
    breaches: (file) => importing(file, ({ target }) => !target.startsWith('src/base/')),
    twins: [
      { path: 'src/protocol/a.ts', text: "import { hrtime } from 'node:process';" },
      { path: 'src/protocol/a.ts', text: "import type { Lease } from '../election/leader/lease.js';" },
    ],
    innocent: { path: 'src/protocol/a.ts', text: "import { x } from './x.js';" },
  },
  {
    claim: 'src/core/election imports nothing but itself and src/base',
    binds: inFolder('src/core/election'),
    breaches: (file) => importing(file, ({ target }) => !/^src\/(?:protocol|election)\//.test(target)),
    twins: [
      { path: 'src/election/a.ts', text: "import { hrtime } from 'node:process';" },
      { path: 'src/election/a.ts', text: "import type { TermLog } from '../storage/term-log.js';" },
      { path: 'src/election/a.ts', text: "export * from 'eventemitter3';" },
      { path: 'src/election/a.ts', text: "type Log = import('../storage/term-log.js').TermLog;" },
    ],
    innocent: { path: 'src/election/a.ts', text: "import { x } from './x.js'; // import { y } from 'node:fs';" },
  },
  {
    claim:
      'src/base and src/core/election know no clock, timer, randomness, promise or process: the same inputs give the same effects',
    binds: (path) => inFolder('src/base')(path) || inFolder('src/core/election')(path),
    breaches: (file) => mentioning(file, IMPURE),
    twins: IMPURE.map((word) => ({ path: 'src/election/a.ts', text: `const x = ${word};` })),
    innocent: {
      path: 'src/election/a.ts',
      text: "/* Date */ const x = 'Promise'; // await\nconst y = x.process + `async`;",
    },
  },
  {
    claim:
      'src/core/pool imports nothing but itself and src/base, and of src/core/election no state: it has rules of its own',
    binds: inFolder('src/core/pool'),
    breaches: (file) =>
      importing(
        file,
        ({ target }) =>
          !/^src\/(?:pool\/core|protocol)\/|^src\/election\/(?:quorum|options|leader\/lease)\.js$/.test(target),
      ),
    twins: [
      { path: 'src/pool/core/a.ts', text: "import { readFile } from 'node:fs/promises';" },
      { path: 'src/pool/core/a.ts', text: "import type { Clock } from '../../node/loop/clock.js';" },
      { path: 'src/pool/core/a.ts', text: "import type { Pool } from '../pool.js';" },
      { path: 'src/pool/core/a.ts', text: "import { Elector } from '../../election/elector.js';" },
    ],
    innocent: { path: 'src/pool/core/a.ts', text: "import type { NodeId } from '../../protocol/names.js';" },
  },
  {
    claim: 'src/core/pool knows no clock, timer, randomness, promise or process either',
    binds: inFolder('src/core/pool'),
    breaches: (file) => mentioning(file, IMPURE),
    twins: IMPURE.map((word) => ({ path: 'src/pool/core/a.ts', text: `const x = ${word};` })),
    innocent: { path: 'src/pool/core/a.ts', text: "/* a Promise */ const x = 'Date';" },
  },
  {
    claim:
      'src/wire/pool turns messages into bytes, and src/storage/journal writes them down: neither knows a transport',
    binds: (path) => inFolder('src/wire/pool')(path) || inFolder('src/storage/journal')(path),
    breaches: (file) =>
      importing(
        file,
        ({ target }) =>
          !/^(?:node:|src\/(?:protocol\/(?:cause|errors|names|messages)|pool\/(?:core|wire|journal)|drivers\/wire|storage)\b)/.test(
            target,
          ) || /^src\/pool\/core\/(?:voter\/voter|member\/member)-rules\.js$/.test(target),
      ),
    twins: [
      {
        path: 'src/pool/wire/a.ts',
        text: "import { NatsChannel } from '../../drivers/nats/channels/nats-channel.js';",
      },
      { path: 'src/pool/journal/a.ts', text: "import { VoterRules } from '../core/voter/voter-rules.js';" },
      { path: 'src/pool/journal/a.ts', text: "import { systemClock } from '../../node/loop/clock.js';" },
    ],
    innocent: { path: 'src/pool/journal/a.ts', text: "import type { JournalRecord } from '../core/voter/journal.js';" },
  },
  {
    claim: 'src/storage/segments keeps a log on the disk: it knows no transport, no clock and no election',
    binds: inFolder('src/storage/segments'),
    breaches: (file) =>
      importing(
        file,
        ({ target }) =>
          !/^(?:node:|src\/(?:protocol\/(?:cause|errors|names|messages)|replica\/(?:log|wire)|drivers\/wire|storage)\b)/.test(
            target,
          ),
      ),
    twins: [
      { path: 'src/replica/log/a.ts', text: "import { systemClock } from '../../node/loop/clock.js';" },
      { path: 'src/replica/log/a.ts', text: "import { Elector } from '../../election/elector.js';" },
    ],
    innocent: { path: 'src/replica/log/a.ts', text: "import { BatchFile } from '../../storage/batch-file.js';" },
  },
  {
    claim: 'a member of a pool has no disk: it imports no files, no log and no journal',
    binds: (path) =>
      ['src/pool/member', 'src/core/pool/member', 'src/pool/transport'].some((each) => inFolder(each)(path)),
    breaches: (file) =>
      importing(file, ({ target }) => /^(?:node:)?fs\b|^src\/(?:storage|pool\/journal|pool\/voter)\//.test(target)),
    twins: [
      { path: 'src/pool/member/a.ts', text: "import { writeFile } from 'node:fs/promises';" },
      { path: 'src/pool/member/a.ts', text: "import { DirectoryJournal } from '../journal/directory-journal.js';" },
      { path: 'src/pool/core/member/a.ts', text: "import type { TermLog } from '../../../storage/term-log.js';" },
    ],
    innocent: { path: 'src/pool/member/a.ts', text: "import { hostname } from 'node:os';" },
  },
  {
    claim:
      'src/core/replication imports nothing but itself, src/base, the voters of an election and the words of a log',
    binds: inFolder('src/core/replication'),
    breaches: (file) =>
      importing(
        file,
        ({ target }) =>
          !/^src\/(?:replica\/core|protocol)\/|^src\/(?:election\/electorate|replica\/log\/log-storage)\.js$/.test(
            target,
          ),
      ),
    twins: [
      { path: 'src/replica/core/a.ts', text: "import { readFile } from 'node:fs/promises';" },
      { path: 'src/replica/core/a.ts', text: "import { Elector } from '../../election/elector.js';" },
      { path: 'src/replica/core/a.ts', text: "import { SegmentedLog } from '../log/segmented-log.js';" },
    ],
    innocent: { path: 'src/replica/core/a.ts', text: "import type { LogEntry } from '../log/log-storage.js';" },
  },
  {
    claim: 'src/core/replication knows no clock, timer, randomness, promise or process either',
    binds: inFolder('src/core/replication'),
    breaches: (file) => mentioning(file, IMPURE),
    twins: IMPURE.map((word) => ({ path: 'src/replica/core/a.ts', text: `const x = ${word};` })),
    innocent: { path: 'src/replica/core/a.ts', text: "/* a Promise */ const x = 'Date';" },
  },
  {
    claim: 'nodes, logs and drivers know no pools: whoever elects without one loads none',
    // The metrics know the status of voters and members, as the wall around them says.
    binds: (path) =>
      isLibrary(path) && !['src/pool', 'src/cli', 'src/metrics'].some((folder) => inFolder(folder)(path)),
    breaches: (file) => importing(file, ({ target }) => target.startsWith('src/pool/')),
    twins: [
      { path: 'src/node/a.ts', text: "import { Pool } from '../pool/member/pool.js';" },
      { path: 'src/index.ts', text: "export { Voter } from './pool/index.js';" },
    ],
    innocent: { path: 'src/drivers/nats/a.ts', text: "import type { ChannelContext } from '../channel-driver.js';" },
  },
  {
    claim: 'nodes, logs and drivers know no replicas: whoever elects without a replicated log loads none of it',
    binds: (path) => isLibrary(path) && !inFolder('src/replica')(path) && !inFolder('src/cli')(path),
    breaches: (file) => importing(file, ({ target }) => target.startsWith('src/replica/')),
    twins: [
      { path: 'src/node/a.ts', text: "import { Replicator } from '../replica/core/replicator.js';" },
      { path: 'src/index.ts', text: "export { Replica } from './replica/index.js';" },
    ],
    innocent: { path: 'src/node/a.ts', text: "import type { Elector } from '../election/elector.js';" },
  },
  {
    claim:
      'src/core/tuning reckons with what it is given: it imports itself, the protocol and the election, and knows no clock',
    binds: inFolder('src/core/tuning'),
    breaches: (file) => [
      ...importing(file, ({ target }) => !/^src\/(?:protocol|election|timings)\//.test(target)),
      ...mentioning(file, IMPURE),
    ],
    twins: [
      { path: 'src/timings/a.ts', text: "import type { NodeStatus } from '../node/health/status.js';" },
      { path: 'src/timings/a.ts', text: "import { monitorEventLoopDelay } from 'node:perf_hooks';" },
      { path: 'src/timings/a.ts', text: 'const now = performance.now();' },
    ],
    innocent: { path: 'src/timings/a.ts', text: "import { leaseDurationMs } from '../election/leader/lease.js';" },
  },
  {
    claim: 'src/storage knows no roles and no messages: of the protocol it takes terms, ids and errors',
    binds: inFolder('src/storage'),
    breaches: (file) =>
      importing(file, ({ target, names }) => {
        if (target === 'src/base/messages.js') return names.length === 0 || names.some((name) => name !== 'Term');
        return !/^(?:node:|src\/storage\/|src\/protocol\/(?:cause|errors|names)\.js$)/.test(target);
      }),
    twins: [
      { path: 'src/storage/a.ts', text: "import type { Role } from '../protocol/roles.js';" },
      { path: 'src/storage/a.ts', text: "import type { Message, Term } from '../protocol/messages.js';" },
      { path: 'src/storage/a.ts', text: "import * as messages from '../protocol/messages.js';" },
      { path: 'src/storage/a.ts', text: "import { Node } from '../node/node.js';" },
    ],
    innocent: { path: 'src/storage/a.ts', text: "import type { Term } from '../protocol/messages.js';" },
  },
  {
    claim: 'src/transport carries messages: it never imports the node, the log or the elector',
    binds: inFolder('src/transport'),
    breaches: (file) =>
      importing(file, ({ target }) => /^src\/(?:node|storage|testing)\/|^src\/election\/elector/.test(target)),
    twins: [
      { path: 'src/drivers/nats/a.ts', text: "import { systemClock } from '../../node/loop/clock.js';" },
      { path: 'src/drivers/a.ts', text: "import type { TermLog } from '../storage/term-log.js';" },
      { path: 'src/drivers/wire/a.ts', text: "import { Elector } from '../../election/elector.js';" },
      { path: 'src/drivers/a.ts', text: "export * from '../testing/network/memory-network.js';" },
    ],
    innocent: { path: 'src/drivers/a.ts', text: "import type { Message } from '../protocol/messages.js';" },
  },
  {
    claim: 'src/client asks nodes and is none: it never imports the node, the log, the elector or a transport',
    binds: inFolder('src/client'),
    breaches: (file) =>
      importing(file, ({ target }) =>
        /^src\/(?:node|storage|testing|drivers\/(?:nats|http))\/|^src\/election\/elector/.test(target),
      ),
    twins: [
      { path: 'src/client/a.ts', text: "import { Node } from '../node/node.js';" },
      { path: 'src/client/a.ts', text: "import { NatsInquirer } from '../drivers/nats/nats-inquirer.js';" },
    ],
    innocent: { path: 'src/client/a.ts', text: "import type { Inquirer } from '../drivers/control/inquirer.js';" },
  },
  {
    claim:
      'src/metrics knows a node, a voter and a member by their status and by what it publishes, and by nothing else',
    binds: inFolder('src/metrics'),
    breaches: (file) =>
      importing(
        file,
        ({ target }) =>
          !/^(?:src\/metrics\/|src\/protocol\/(?:errors|vote-refusal|roles|work-state)\.js$|src\/node\/(?:health\/status|events\/trace-events)\.js$|src\/pool\/(?:core|member)\/status\.js$)/.test(
            target,
          ) && target !== 'node:diagnostics_channel',
      ),
    twins: [
      { path: 'src/metrics/a.ts', text: "import { Node } from '../node/node.js';" },
      { path: 'src/metrics/a.ts', text: "import { Elector } from '../election/elector.js';" },
      { path: 'src/metrics/a.ts', text: "import * as prom from 'prom-client';" },
      { path: 'src/metrics/a.ts', text: "import { monitorEventLoopDelay } from 'node:perf_hooks';" },
    ],
    innocent: { path: 'src/metrics/a.ts', text: "import type { NodeStatus } from '../node/health/status.js';" },
  },
  {
    claim: 'the command line stands on the library, and nothing in the library on it',
    binds: (path) => inSource(path) && !inFolder('src/cli')(path),
    breaches: (file) => importing(file, ({ target }) => target.startsWith('src/cli/')),
    twins: [{ path: 'src/client/a.ts', text: "import { elapsed } from '../cli/text/time-text.js';" }],
    innocent: { path: 'src/client/a.ts', text: "const name = '../cli/text/time-text.js';" },
  },
  {
    claim:
      'the page of graft dashboard imports itself and what its server serves with it: a browser finds nothing else',
    binds: inFolder('src/cli/dashboard/page'),
    breaches: (file) =>
      importing(
        file,
        ({ target }) => !target.startsWith('src/cli/dashboard/page/') && !SERVED_WITH_THE_PAGE.includes(target),
      ),
    twins: [
      { path: 'src/cli/dashboard/page/a.ts', text: "import { pause } from '../../../drivers/time-limit.js';" },
      { path: 'src/cli/dashboard/page/a.ts', text: "import { once } from 'node:events';" },
    ],
    innocent: { path: 'src/cli/dashboard/page/a.ts', text: "import { elapsed } from '../../text/time-text.js';" },
  },
  {
    claim: 'nothing that users run imports src/testing',
    binds: isLibrary,
    breaches: (file) => importing(file, ({ target }) => target.startsWith('src/testing/')),
    twins: [{ path: 'src/node/a.ts', text: "import { SimulatedClock } from '../testing/clock/simulated-clock.js';" }],
    innocent: { path: 'src/node/a.ts', text: "import type { Clock } from './loop/clock.js';" },
  },
  {
    claim:
      'src imports itself, Node and the two dependencies only; no client of a transport or of Prometheus, no logger, not even for their types',
    binds: (path) => path.startsWith('src/'),
    breaches: (file) => {
      const allowed = [...PACKAGES, ...(IMPORTS_OF_CLIENTS.get(file.path) ?? [])];
      return importing(file, ({ target }) => !/^(?:node:|src\/)/.test(target) && !allowed.includes(target));
    },
    twins: [
      { path: 'src/drivers/nats/a.ts', text: "import { connect } from 'nats';" },
      { path: 'src/drivers/nats/a.ts', text: "import type { NatsConnection } from '@nats-io/transport-node';" },
      { path: 'src/drivers/nats/a.ts', text: "let client: import('nats').NatsConnection;" },
      { path: 'src/drivers/http/a.ts', text: "import { Pool } from 'undici';" },
      { path: 'src/metrics/a.ts', text: "import type { Registry } from 'prom-client';" },
      { path: 'src/node/a.ts', text: "import type { Logger } from 'pino';" },
      { path: 'src/drivers/wire/a.ts', text: "import protobuf from 'protobufjs';" },
      { path: 'src/node/a.ts', text: "import { harm } from '../../test/harm.js';" },
    ],
    innocent: { path: 'src/drivers/nats/a.ts', text: "const names = ['nats']; await import(name);" },
  },
  {
    claim: 'nothing but src/thread imports src/thread: who starts no thread loads and bundles no worker',
    binds: (path) => inSource(path) && !inFolder('src/thread')(path),
    breaches: (file) => importing(file, ({ target }) => target.startsWith('src/thread/')),
    twins: [
      { path: 'src/index.ts', text: "export { ThreadedNode } from './thread/index.js';" },
      { path: 'src/node/a.ts', text: "const { ThreadedNode } = await import('../thread/index.js');" },
    ],
    innocent: { path: 'src/node/a.ts', text: "import { host } from './host.js'; // see '../thread/index.js'" },
  },
  {
    claim: 'threads are started, and spoken to, in src/thread only',
    binds: (path) => inSource(path) && !inFolder('src/thread')(path),
    breaches: (file) => [
      ...importing(file, ({ target }) => /^(?:node:)?worker_threads$/.test(target)),
      ...mentioning(file, ['SharedArrayBuffer', 'Atomics']),
    ],
    twins: [
      { path: 'src/node/a.ts', text: "import { Worker } from 'node:worker_threads';" },
      { path: 'src/storage/a.ts', text: 'const memory = new SharedArrayBuffer(8);' },
    ],
    innocent: { path: 'src/node/a.ts', text: "const name = 'node:worker_threads';" },
  },
  {
    claim: 'the two sides of a thread meet in src/thread/between alone: neither imports the other',
    binds: (path) => inFolder('src/thread/user')(path) || inFolder('src/thread/worker')(path),
    breaches: (file) =>
      importing(file, ({ target }) => target.startsWith(isUserSide(file) ? 'src/thread/worker/' : 'src/thread/user/')),
    twins: [
      { path: 'src/thread/user/a.ts', text: "import { Resident } from '../worker/resident.js';" },
      { path: 'src/thread/worker/a.ts', text: "import type { MainThreadSide } from '../user/main-thread-side.js';" },
    ],
    innocent: { path: 'src/thread/user/a.ts', text: "new URL('../worker/main.js', import.meta.url);" },
  },
  {
    claim: 'src/thread/between knows neither side',
    binds: inFolder('src/thread/between'),
    breaches: (file) => importing(file, ({ target }) => /^src\/thread\/(?:user|worker)\//.test(target)),
    twins: [{ path: 'src/thread/between/a.ts', text: "import { Pulse } from '../user/pulse.js';" }],
    innocent: { path: 'src/thread/between/a.ts', text: "import { Board } from './board.js';" },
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
    twins: [
      { path: 'src/node/a.ts', text: 'if (cause instanceof Error) throw cause;' },
      { path: 'src/drivers/http/a.ts', text: 'const all = cause instanceof AggregateError;' },
    ],
    innocent: { path: 'src/node/a.ts', text: 'if (cause instanceof GraftError || isError(cause)) throw cause;' },
  },
  {
    claim: `comments begin with a verb or with the noun that they are about, never with ${RELATIVE_WORDS.join(', ')}`,
    binds: inSource,
    breaches: ({ comments }) =>
      comments
        .filter((comment) => RELATIVE_WORDS.includes(/^\w+/.exec(comment)?.[0] ?? ''))
        .map((comment) => `has the comment "${comment.slice(0, 60)}"`),
    twins: [
      { path: 'src/node/a.ts', text: '/** What the node knows. */' },
      { path: 'src/node/a.ts', text: 'const a = 1; // How late it was.' },
      { path: 'src/node/a.ts', text: '/**\n * Whether it leads.\n */' },
    ],
    innocent: {
      path: 'src/node/a.ts',
      text: "// Tells what it knows, and\n// How it came to that.\nconst a = '// What';",
    },
  },
  {
    claim: 'no code is made from strings',
    binds: (path) => path.startsWith('src/'),
    breaches: (file) => mentioning(file, ['eval', 'Function', 'globalThis.eval', 'globalThis.Function']),
    twins: [
      { path: 'src/wire/election/graft.pb.ts', text: "new Function('return 1');" },
      { path: 'src/node/a.ts', text: "eval('1');" },
      { path: 'src/node/a.ts', text: "globalThis.eval('1');" },
    ],
    innocent: { path: 'src/node/a.ts', text: 'const f = function () { return x.eval; };' },
  },
  {
    claim: 'src keeps no state at module level: two clusters in one process share nothing',
    binds: (path) => inSource(path) && !PROCESS_STARTS.includes(path),
    breaches: ({ tokens }) => [...moduleVariables(tokens), ...mutableConstants(tokens), ...mutableStatics(tokens)],
    twins: [
      { path: 'src/node/a.ts', text: 'let count = 0;' },
      { path: 'src/node/a.ts', text: 'export var count = 0;' },
      { path: 'src/node/a.ts', text: 'const nodes = new Map<string, Node>();' },
      { path: 'src/node/a.ts', text: 'const timers = new MergedTimers(systemClock);' },
      { path: 'src/node/a.ts', text: 'const nodes: Set<Node> = new Set();' },
      { path: 'src/node/a.ts', text: 'export const nodes: Node[] = [];' },
      { path: 'src/node/a.ts', text: "const names = ['a', 'b'];" },
      { path: 'src/node/a.ts', text: 'const cache: Record<string, Node> = {};' },
      { path: 'src/node/a.ts', text: 'class A { static count = 0; }' },
    ],
    innocent: {
      path: 'src/node/a.ts',
      text: `const names = ['a', 'b'] as const;
        const ids: readonly string[] = ['a'];
        const known: ReadonlySet<string> = new Set(ids);
        const table = { a: 1 };
        const f = (list: string[] = []) => { let count = list.length; return new Map([[count, []]]); };
        class A { static readonly limit = 1; static of() { return new A(); } #seen = new Set<string>(); }`,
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
    twins: [
      { path: 'src/node/node.ts', text: 'setTimeout(tick, 100);' },
      { path: 'src/transport/nats/nats-rpc-driver.ts', text: 'const timer = setInterval(() => tick(), 100);' },
      { path: 'src/node/node.ts', text: 'await once(node, event, { signal: AbortSignal.timeout(100) });' },
      { path: 'src/node/node.ts', text: "import { setTimeout as sleep } from 'node:timers/promises';" },
    ],
    innocent: { path: 'src/node/node.ts', text: 'clock.setTimer(100, () => clearTimeout(timer));' },
  },
];

function moduleVariables(tokens: readonly Token[]): readonly string[] {
  return tokens
    .filter(({ kind, text, depth }) => depth === 0 && kind === 'word' && (text === 'let' || text === 'var'))
    .map(({ text }) => `a module-level ${text}`);
}

/**
 * Finds constants that hold something to change: an object of a class, an array or an empty object, unless the type or
 * `as const` forbids it.
 */
function mutableConstants(tokens: readonly Token[]): readonly string[] {
  return tokens.flatMap(({ kind, text, depth }, index) => {
    if (depth !== 0 || kind !== 'word' || text !== 'const') return [];
    const name = tokens[index + 1]?.text;
    const assigned = tokens.findIndex((token, at) => at > index && token.depth === 0 && token.text === '=');
    const annotation = tokens.slice(index + 2, assigned).map((token) => token.text);
    if (assigned === -1 || annotation.some((word) => /^(?:readonly|Readonly\w*)$/.test(word))) return [];
    const [first, second] = [tokens[assigned + 1], tokens[assigned + 2]];
    const isInstance = first?.text === 'new' && second?.text !== 'URL';
    const isEmptyObject = first?.text === '{' && second?.text === '}';
    const isArray = first?.text === '[' && first.kind === 'mark';
    if (!isInstance && !isEmptyObject && !(isArray && !isAsConst(tokens, assigned + 1))) return [];
    return [`a module-level constant to fill: ${name}`];
  });
}

function isAsConst(tokens: readonly Token[], opening: number): boolean {
  const depth = tokens[opening]?.depth;
  const closing = tokens.findIndex((token, at) => at > opening && token.depth === depth);
  return tokens[closing + 1]?.text === 'as' && tokens[closing + 2]?.text === 'const';
}

function mutableStatics(tokens: readonly Token[]): readonly string[] {
  return tokens.flatMap(({ kind, text }, index) => {
    if (kind !== 'word' || text !== 'static') return [];
    const end = tokens.findIndex((token, at) => at > index && ['=', '(', '{', ';'].includes(token.text));
    const declaration = tokens.slice(index + 1, end).map((token) => token.text);
    const isField = tokens[end]?.text === '=' || tokens[end]?.text === ';';
    return isField && !declaration.includes('readonly') ? [`a static field to write: ${declaration[0]}`] : [];
  });
}
