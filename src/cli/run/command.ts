import { MAX_TIMER_MS } from '../../base/instants.js';
import { MAX_FIRST_TERM } from '../../core/election/options.js';
import { Node } from '../../index.js';
import { NodeMetrics, type Watched } from '../../metrics/index.js';
import { HttpRpcDriver } from '../../transport/http/index.js';
import { NatsRpcDriver } from '../../transport/nats/index.js';
import type { Command, CommandCall } from '../command.js';
import { UsageError } from '../exit.js';
import { readHttpFlags, transportFlags } from '../flags/cluster-flags.js';
import { type FlagValues, parseListenAddress } from '../flags/flags.js';
import { natsSource } from '../flags/nats-flags.js';
import { serveMetrics } from '../http/status-server.js';
import { findProgram } from './find-program.js';
import type { Margins } from './guard/watchdog.js';
import { type JoinOptions, ProgramRun } from './program-run.js';
import {
  NODE_FLAGS,
  PROGRAM_FLAGS,
  readMarginFlags,
  readTimingFlags,
  SERVING_FLAGS,
  TIMING_FLAGS,
} from './run-flags.js';
import { RunLog } from './run-log.js';
import type { Participant } from './supervisor.js';

export const runCommand: Command = {
  summary: 'runs a program while, and only while, this node leads',
  usage: '--cluster NAME --voters IDS --id ID --log FILE [options] -- PROGRAM [ARGS]',
  details: [
    'Run it on every node, with the same --voters and its own --id and --log. One node leads and runs PROGRAM. The',
    'environment of PROGRAM has GRAFT_TERM (the fencing token: send it with every write), GRAFT_NODE_ID and GRAFT_CLUSTER.',
    '',
    'When leadership ends, PROGRAM ends before another node can lead:',
    '  planned         SIGTERM or SIGINT to graft run, or graft step-down: PROGRAM gets SIGTERM, and SIGKILL after --grace.',
    '                  Then another node leads. A second SIGTERM to graft run kills PROGRAM at once.',
    '  lease runs out  for example without a network: SIGTERM when --warn-before of the lease is left, and SIGKILL when',
    '                  --kill-before is. A guard process does this even if graft run is stopped, blocked or killed.',
    '  otherwise       for example when the log cannot be written: SIGKILL at once.',
    'SIGKILL goes to the whole process group of PROGRAM. docs/reference/cli.md has the limits of all this.',
    '',
    'When PROGRAM ends by itself, --on-exit decides:',
    '  restart    start it again after 100 ms, then after twice as long each time, 30 s at most; a run of 10 s resets this',
    '  stay       after a success, run nothing until the next term; after a failure, restart',
    '  step-down  let another node lead, after the same pauses',
    '  exit       end graft run with the exit code of PROGRAM',
    'After five failures in a row, each within 10 s, another node leads and runs PROGRAM.',
  ].join('\n'),
  examples: [
    'graft run -c reports --voters a,b,c --id a --log /var/lib/reports/graft.json -- node worker.js',
    'graft run -c reports --voters a,b,c --id b --log ./b.json --server nats://n1:4222 --creds b.creds -- ./worker --fast',
    'graft run -c reports --voters a,b,c --id c --log ./c.json --election-timeout-min 2s --heartbeat-interval 200ms -- ./w',
  ],
  flags: [
    { title: 'The node', flags: NODE_FLAGS },
    { title: 'The program', flags: PROGRAM_FLAGS },
    { title: 'Timings, the same on every node of the cluster', flags: TIMING_FLAGS },
    ...transportFlags(SERVING_FLAGS),
  ],
  exits: ['unreachable', 'log'],
  takesProgram: true,
  ownsSignals: true,
  async run(call, words) {
    const program = await findProgram(words, call.env);
    const { given, terminal } = call;
    // Checked before anything is opened.
    const margins = readMarginFlags(given, readTimingFlags(given));
    const log = new RunLog(terminal, given.required('id'));
    const run = new ProgramRun(call, program, log);
    await using server = await serveMetrics(given);
    const metrics = server?.prometheus && new NodeMetrics(server.prometheus);
    return await run.toEnd((options) => joinCluster(call, { ...options, log, margins, metrics }));
  },
};

interface Joining extends JoinOptions {
  readonly log: RunLog;
  readonly margins: Margins;
  readonly metrics: { watch(node: Watched): unknown } | undefined;
}

async function joinCluster(call: CommandCall, { log, margins, metrics, ...how }: Joining): Promise<Participant> {
  const { given } = call;
  const cluster = readClusterFlags(given);
  const node = await Node.start({
    ...how,
    cluster,
    id: given.required('id'),
    log: given.required('log'),
    timings: readTimingFlags(given),
    priority: given.count('priority', { min: 0, max: 255 }),
    firstTerm: given.count('first-term', { min: 1, max: MAX_FIRST_TERM }),
    rpc: await createDriver(call, 'run'),
    handler: { asyncError: ({ code, message }) => log.note({ what: 'error', code, message }) },
  });
  metrics?.watch(node);
  node.on('leaderChange', ({ leader, term }) => log.note({ what: 'leader', leader, term }));
  return {
    electionOf: () => ({
      env: { GRAFT_NODE_ID: node.id, GRAFT_CLUSTER: cluster.name },
      margins: () => margins,
      leaseLeftMs: () => node.status().leaseLeftMs,
      onDeposed: (callback) => node.on('deposed', callback),
      stepDown: () => node.stepDown(),
    }),
    lead: (work, options) => node.lead(work, options),
    close: () => node.close(),
  };
}

function readClusterFlags(given: FlagValues) {
  const name = given.required('cluster');
  const voters = given.list('voters');
  const size = given.count('size', { min: 1, max: 255 });
  if (voters !== undefined && size !== undefined) throw new UsageError('--voters and --size exclude each other');
  if (voters !== undefined) return { name, voters: [...voters] };
  if (size !== undefined) return { name, size };
  throw new UsageError('--voters IDS is missing (or --size N)');
}

/** Makes the driver of a node. A NATS server shows `command` in the name of the connection. */
export async function createDriver(
  { given, env }: CommandCall,
  command: string,
): Promise<HttpRpcDriver | NatsRpcDriver> {
  const http = await readHttpFlags(given);
  const allowStepDown = given.switch('allow-step-down');
  const listenText = given.text('listen');
  if (http !== undefined) {
    const listen = listenText === undefined ? {} : parseListenAddress(listenText);
    return new HttpRpcDriver({ ...http, listen, allowStepDown });
  }
  if (listenText !== undefined) throw new UsageError('--listen is for nodes over HTTP: give --peers too');
  const source = await natsSource(given, env, `graft ${command} ${given.required('id')}`);
  // Waits for a first connection without an end, as it does for a lost one.
  return new NatsRpcDriver(source, { allowStepDown, initTimeoutMs: MAX_TIMER_MS });
}
