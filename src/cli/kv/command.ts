import type { GraftError } from '../../base/errors.js';
import { NodeMetrics } from '../../metrics/index.js';
import { Replica } from '../../replica/index.js';
import { pause, TimeLimit } from '../../runtime/timeouts.js';
import type { Command, CommandCall } from '../command.js';
import { EXIT, exitCodeOf, UsageError } from '../exit.js';
import { transportFlags } from '../flags/cluster-flags.js';
import { type Flags, type FlagValues, parseListenAddress } from '../flags/flags.js';
import { type StatusReply, serveHealth } from '../http/status-server.js';
import { terminalLogger } from '../output/terminal-logger.js';
import { createDriver } from '../run/command.js';
import { NODE_FLAGS, readTimingFlags, SERVING_FLAGS, TIMING_FLAGS } from '../run/run-flags.js';
import { type KvCommand, KvMachine, type KvReplica, type KvResult } from './kv-machine.js';
import { KvAccess, KvServer } from './kv-server.js';

const REPLICA_FLAGS = {
  cluster: NODE_FLAGS.cluster,
  voters: NODE_FLAGS.voters,
  id: NODE_FLAGS.id,
  dir: { value: 'DIR', help: 'directory for its log: its own, on a local disk, and kept over restarts' },
  priority: { value: 'N', help: 'a higher one takes over first; 1 to 255', default: '1' },
  reads: { value: 'HOW', help: 'lease; or quorum, which trusts no clock and costs a round trip', default: 'lease' },
  'allow-step-down': NODE_FLAGS['allow-step-down'],
} as const satisfies Flags;

const CLIENT_FLAGS = {
  serve: { value: 'HOST:PORT', help: 'serves the map there; a PORT alone is on 127.0.0.1' },
  'token-file': { value: 'FILE', help: 'file with the tokens of clients, one a line; needed beyond this machine' },
  http: { value: 'HOST:PORT', help: 'serves /ready, /alive, and /metrics where prom-client is installed' },
} as const satisfies Flags;

export const kvCommand: Command = {
  summary: 'serves a replicated map over HTTP',
  usage: '--cluster NAME --voters IDS --id ID --dir DIR --serve PORT [options]',
  details: [
    'Run three of them, or five. A change counts once a majority has it on disk. Ask any of them:',
    '  PUT /kv/KEY      sets a text. With If-Match: "7" only if that is its version, with If-None-Match: * only a new key',
    '  GET /kv/KEY      the newest value, and its version as ETag',
    '  DELETE /kv/KEY   removes it; takes If-Match too',
    '  GET /kv          all values, as lines of JSON; ?prefix=P for some',
    '  GET /changes     the same, and then every change',
    '',
    'At the first start all nodes have to be there. Afterwards a majority is enough. docs/guide/kv.md has the rest.',
  ].join('\n'),
  examples: [
    'graft kv -c flags --voters a,b,c --id a --dir ./a --serve 7500',
    'graft kv -c flags --voters a,b,c --id b --dir /var/lib/flags --serve 0.0.0.0:7500 --token-file tokens',
  ],
  flags: [
    { title: 'The node', flags: REPLICA_FLAGS },
    { title: 'Its clients', flags: CLIENT_FLAGS },
    { title: 'Timings, the same on every node of the cluster', flags: TIMING_FLAGS },
    ...transportFlags(SERVING_FLAGS),
  ],
  exits: ['unreachable', 'log'],
  run: serveKv,
};

// `graft kv` is made of these parts:
//
//   KvServer    takes connections. KvAccess says who may come in, and readKvRequest what is asked
//   KvRoutes    answers from the Replica, whose state is a KvMachine. A KvStream has the changes for one reader

/** Runs `graft kv` until it is asked to end, or its replica cannot go on. Returns the exit code. */
async function serveKv(call: CommandCall): Promise<number> {
  const { given, signal } = call;
  const options = readReplicaFlags(given);
  const logger = terminalLogger(call.terminal);
  const address = parseListenAddress(given.required('serve'), 'serve');
  const rpc = await createDriver(call, 'kv');
  using access = await KvAccess.open({
    ...address,
    tokenFile: given.text('token-file'),
    warn: (text) => logger.warn(text),
  });
  let started: KvReplica | undefined;
  await using health = await serveHealth(given, () => readinessOf(started));
  await using server = await KvServer.start(address, access);

  const machine = new KvMachine();
  const closed = new AbortController();
  let lastError: GraftError | undefined;
  await using replica = await Replica.start<KvCommand, KvResult, KvMachine>({
    ...{ ...options, rpc, machine, logger, signal },
    handler: {
      asyncError: (error) => {
        lastError = error;
      },
      stateChange: ({ to }) => {
        if (to === 'CLOSED') closed.abort();
      },
    },
  });
  started = replica;
  if (health?.prometheus) new NodeMetrics(health.prometheus).watch(replica.election);
  server.serve(replica, machine);
  logger.info(`graft kv ${replica.id}: serves ${server.url}/kv`);
  if (replica.election.status().replica?.counts === false) {
    logger.info(
      `graft kv ${replica.id}: its directory is new. A first start waits for all nodes, a lost disk for a leader`,
    );
  }
  const ended = AbortSignal.any([signal, closed.signal]);
  while (!ended.aborted) await pause(Number.POSITIVE_INFINITY, ended);
  // Comes before the replica closes, so that the changes under way get their answers.
  await server.close();
  return signal.aborted ? EXIT.done : exitCodeOf(lastError);
}

function readReplicaFlags(given: FlagValues) {
  const reads = given.text('reads') ?? 'lease';
  if (reads !== 'lease' && reads !== 'quorum')
    throw new UsageError(`--reads is ${JSON.stringify(reads)}: give lease or quorum`);
  return {
    cluster: { name: given.required('cluster'), voters: given.list('voters') ?? [given.required('voters')] },
    id: given.required('id'),
    directory: given.required('dir'),
    timings: readTimingFlags(given),
    priority: given.count('priority', { min: 1, max: 255 }),
    reads,
  } as const;
}

/** The milliseconds within which a ready replica has read the newest state. */
const READ_LIMIT_MS = 1_000;

/** Tells whether clients may come, and the next replica may restart: this one counts, and has the newest state. */
async function readinessOf(replica: KvReplica | undefined): Promise<StatusReply> {
  if (replica?.election.status().replica?.counts !== true) return { status: 503, text: 'does not count yet\n' };
  const late = new AbortController();
  const limit = new TimeLimit(READ_LIMIT_MS, () => late.abort());
  try {
    return await replica.read(() => ({ status: 200, text: 'ready\n' }), { signal: late.signal });
  } catch {
    return { status: 503, text: 'has no leader, or is behind\n' };
  } finally {
    limit.end();
  }
}
