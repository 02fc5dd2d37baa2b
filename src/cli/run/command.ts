import { MAX_FIRST_TERM } from '../../election/core/options.ts';
import { ElectorShell } from '../../election/node/elector-shell.ts';
import { Node } from '../../election/node/node.ts';
import { NodeMetrics, type Watched } from '../../metrics/index.ts';
import type { Command, CommandCall } from '../command.ts';
import { UsageError } from '../exit.ts';
import { transportFlags } from '../flags/cluster-flags.ts';
import type { FlagValues } from '../flags/flags.ts';
import { createDriver, NODE_FLAGS, readTimingFlags, SERVING_FLAGS, TIMING_FLAGS } from '../flags/node-flags.ts';
import { serveMetrics } from '../http/status-server.ts';
import { findProgram } from './find-program.ts';
import type { Margins } from './guard/watchdog.ts';
import { type JoinOptions, ProgramRun } from './program-run.ts';
import { fitMargins, PROGRAM_FLAGS, readMarginFlags } from './run-flags.ts';
import { RunLog } from './run-log.ts';
import { readScheduleFlags, SCHEDULE_DETAILS, SCHEDULE_FLAGS } from './schedule-flags.ts';
import type { Participant } from './supervisor.ts';

export const runCommand: Command = {
  summary: 'runs a program only while this node is the leader',
  usage: '--cluster NAME --voters IDS --id ID --log FILE [options] -- PROGRAM [ARGS]',
  details: [
    'Run it on every node, with the same --voters and its own --id and --log. The leader runs PROGRAM, with',
    'GRAFT_TERM (the fencing token: send it with every write), GRAFT_NODE_ID and GRAFT_CLUSTER in its environment.',
    '',
    'When leadership ends, PROGRAM is stopped before another node can lead:',
    '  planned        SIGTERM or SIGINT to graft run, or graft step-down: PROGRAM gets SIGTERM, and SIGKILL after --grace.',
    '                 Then another node takes over. Another signal, 0.5 s or more later, kills PROGRAM at once.',
    '  lease expires  for example in a partition: SIGTERM when --warn-before of the lease is left, and SIGKILL at',
    '                 --kill-before. A guard process does this even if graft run is stopped, blocked or killed.',
    '  otherwise      for example when the log cannot be written: SIGKILL at once.',
    'This includes the processes that PROGRAM starts, but not daemons or containers. docs/reference/cli.md describes',
    'the limits of these guarantees.',
    '',
    'When PROGRAM exits by itself, --on-exit decides:',
    '  restart    restart it with the same token and a backoff from 100 ms to 30 s; a run of 10 s resets the backoff',
    '  stay       after a success, run nothing until the next term; after a failure, restart',
    '  step-down  hand over to another node, after the same backoff',
    '  exit       exit graft run with the exit code of PROGRAM',
    'After five failures in a row, each within 10 s, another node takes over and runs PROGRAM.',
    '',
    ...SCHEDULE_DETAILS,
  ],
  examples: [
    'graft run -c reports --voters a,b,c --id a --log /var/lib/reports/graft.vote -- node worker.js',
    'graft run -c reports --voters a,b,c --id b --log ./b.vote --server nats://n1:4222 --creds b.creds -- ./worker --fast',
    'graft run -c reports --voters a,b,c --id c --log ./c.vote --election-timeout-min 2s --heartbeat-interval 200ms -- ./w',
  ],
  flags: [
    { title: 'The node', flags: NODE_FLAGS },
    { title: 'The program', flags: PROGRAM_FLAGS },
    { title: 'A schedule', flags: SCHEDULE_FLAGS },
    { title: 'Timings', flags: TIMING_FLAGS },
    ...transportFlags(SERVING_FLAGS),
  ],
  exits: ['unreachable', 'log'],
  takesProgram: true,
  ownsSignals: true,
  async run(call, words) {
    const program = await findProgram(words, call.env);
    const { flags, terminal } = call;
    // Checked before anything is opened.
    const margins = readMarginFlags(flags, readTimingFlags(flags));
    const log = new RunLog(terminal, flags.required('id'));
    const run = new ProgramRun(call, program, log, await readScheduleFlags(flags));
    await using server = await serveMetrics(flags);
    const metrics = server?.prometheus && new NodeMetrics(server.prometheus);
    return await run.toEnd((options) => joinCluster(call, { ...options, log, margins, metrics }));
  },
};

interface ClusterJoinOptions extends JoinOptions {
  readonly log: RunLog;
  readonly margins: Margins;
  readonly metrics: { watch(node: Watched): unknown } | undefined;
}

async function joinCluster(
  call: CommandCall,
  { log, margins, metrics, ...options }: ClusterJoinOptions,
): Promise<Participant> {
  const { flags } = call;
  const cluster = readClusterFlags(flags);
  const shell = await ElectorShell.start({
    ...options,
    cluster,
    id: flags.required('id'),
    log: flags.required('log'),
    timings: readTimingFlags(flags),
    priority: flags.count('priority', { min: 0, max: 255 }),
    firstTerm: flags.count('first-term', { min: 1, max: MAX_FIRST_TERM }),
    rpc: await createDriver(call, 'run'),
    logger: log.logger,
  });
  const node = Node.over(shell);
  const { elector } = shell;
  const configuredMs = elector.settings.leaseMs;
  metrics?.watch(node);
  node.on('leaderChange', ({ leader, term }) => log.note({ what: 'leader', leader, term }));
  return {
    electionOf: () => ({
      env: { GRAFT_NODE_ID: node.id, GRAFT_CLUSTER: cluster.name },
      margins: () => fitMargins(margins, { configuredMs, currentMs: elector.heartbeats?.leaseMs ?? configuredMs }),
      leaseLeftMs: () => node.status().leaseLeftMs,
      onDeposed: (callback) => node.on('deposed', callback),
      stepDown: () => node.stepDown(),
    }),
    lead: (work, options) => node.lead(work, options),
    schedule: ({ cron, options }, job) => node.schedule(cluster.name, cron, job, options),
    close: () => node.close(),
  };
}

function readClusterFlags(flags: FlagValues) {
  const name = flags.required('cluster');
  const voters = flags.list('voters');
  const size = flags.count('size', { min: 1, max: 255 });
  if (voters !== undefined && size !== undefined) throw new UsageError('--voters and --size are mutually exclusive');
  if (voters !== undefined) return { name, voters: [...voters] };
  if (size !== undefined) return { name, size };
  throw new UsageError('--voters IDS is missing (or --size N)');
}
