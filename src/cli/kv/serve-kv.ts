import type { GraftError } from '../../base/errors.js';
import { Replica } from '../../replica/replica.js';
import { pause } from '../../runtime/timeouts.js';
import type { CommandCall } from '../command.js';
import { createDriver } from '../commands/run.js';
import { EXIT } from '../exit-codes.js';
import { exitCodeOf, UsageError } from '../failure.js';
import type { FlagValues } from '../flags/flags.js';
import { parseListenAddress } from '../flags/listen-address.js';
import { terminalLogger } from '../pool/terminal-logger.js';
import { readTimingFlags } from '../run/run-flags.js';
import { KvAccess } from './kv-access.js';
import { KvHealth } from './kv-health.js';
import { type KvCommand, KvMachine, type KvResult } from './kv-machine.js';
import { KvServer } from './kv-server.js';

// `graft kv` is made of these parts:
//
//   KvServer    takes connections. KvAccess says who may come in, and readKvRequest what is asked
//   KvRoutes    answers from the Replica, whose state is a KvMachine. A KvStream has the changes for one reader
//   KvHealth    serves /alive, /ready and /metrics, at a port of its own

/** Runs `graft kv` until it is asked to end, or its replica cannot go on. Returns the exit code. */
export async function serveKv(call: CommandCall): Promise<number> {
  const { given, signal } = call;
  const options = readReplicaFlags(given);
  const logger = terminalLogger(call.terminal);
  const address = parseListenAddress(given.required('serve'), 'serve');
  const http = given.text('http');
  const rpc = await createDriver(call, 'kv');
  using access = await KvAccess.open({
    ...address,
    tokenFile: given.text('token-file'),
    warn: (text) => logger.warn(text),
  });
  using health = http === undefined ? undefined : await KvHealth.start(parseListenAddress(http, 'http'));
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
  health?.show(replica);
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
