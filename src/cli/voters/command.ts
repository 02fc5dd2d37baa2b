import type { GraftError } from '../../base/errors.ts';
import { PoolMetrics } from '../../metrics/index.ts';
import { DEFAULT_VOTER_OPTIONS } from '../../pool/core/options.ts';
import { Voter } from '../../pool/index.ts';
import { pause } from '../../runtime/timeouts.ts';
import type { Command } from '../command.ts';
import { EXIT, exitCodeOf } from '../exit.ts';
import type { Flags } from '../flags/flags.ts';
import { AWAITS_CLUSTER_TEXT, INITIAL_STATE_FLAG, readInitialStateFlag } from '../flags/initial-state-flag.ts';
import { createPoolDriver, POOL_TRANSPORT_FLAGS } from '../flags/pool-flags.ts';
import { type StatusReply, serveHealth } from '../http/status-server.ts';
import { terminalLogger } from '../output/terminal-logger.ts';
import { durationText } from '../text/time-text.ts';

/**
 * The polling interval during a first start. The first message waits this long, since the others may be starting too.
 */
const POLL_MS = 1_000;

const VOTER_FLAGS = {
  id: { value: 'ID', help: 'id of this voter, one of the voters' },
  voters: {
    value: 'IDS',
    isList: true,
    env: 'GRAFT_VOTERS',
    help: 'comma-separated ids of all voters, the same on each; read at the first start only',
  },
  dir: { value: 'DIR', help: 'data directory: not shared, on a local disk, and kept across restarts' },
  ...INITIAL_STATE_FLAG,
  replace: { help: 'rejoin with an empty directory, after losing the old one or moving to a new machine' },
  add: { help: 'join an existing set of voters as an additional one' },
  promise: {
    value: 'TIME',
    help: 'length of a lease grant, and so the failover time; the same on each voter',
    default: durationText(DEFAULT_VOTER_OPTIONS.promiseMs),
  },
  http: {
    value: 'HOST:PORT',
    help: 'serve /ready (voting and in step), /alive and, with a Prometheus client, /metrics',
  },
} as const satisfies Flags;

export const votersCommand: Command = {
  summary: 'runs one of the voters that elect the leaders of all pools',
  usage: '--id ID --voters IDS --dir DIR [options]',
  details: [
    'Run three or five voters on different machines, shared by all services. The instances of the services are the',
    'ones that lead, and need neither a disk nor a stable name: see graft run --pool --help.',
    '',
    'For the first start, run graft init DIR once for each voter, and start all of them, so that they can record the set',
    'together. After that a majority is enough. A voter that has lost its directory is rejected by the others',
    'and exits with code 7. With --replace it rejoins, provided that a majority of the voters is running without it.',
    '',
    'SIGTERM stops it with code 0. Restart one voter at a time: it votes again after --promise.',
  ],
  examples: [
    'graft voters --id v1 --voters v1,v2,v3 --dir /var/lib/graft',
    'graft voters --id v2 --voters v1,v2,v3 --dir ./v2 --server nats://n1:4222 --creds voters.creds',
    'graft voters --id v3 --voters v1,v2,v3 --dir /new --replace    # v3 has lost its disk, or its machine',
    'graft voters --id v4 --voters v1,v2,v3,v4 --dir ./v4 --add     # a fourth voter',
  ],
  flags: [{ title: 'The voter', flags: VOTER_FLAGS }, ...POOL_TRANSPORT_FLAGS],
  exits: ['unreachable', 'log'],
  async run(call) {
    const { flags, terminal, signal } = call;
    const id = flags.required('id');
    const over = new AbortController();
    let exitCode: number = EXIT.done;
    const options = {
      id,
      voters: flags.list('voters') ?? [flags.required('voters')],
      directory: flags.required('dir'),
      initialClusterState: readInitialStateFlag(flags),
      replace: flags.switch('replace'),
      add: flags.switch('add'),
      promiseMs: flags.durationMs('promise'),
    };
    const promiseMs = options.promiseMs ?? DEFAULT_VOTER_OPTIONS.promiseMs;
    let started: Voter | undefined;
    await using health = await serveHealth(flags, () => readinessOf(started, promiseMs));
    await using voter = await Voter.start({
      ...options,
      rpc: await createPoolDriver(call, `graft voter ${id}`),
      logger: terminalLogger(terminal),
      signal,
    });
    voter.on('asyncError', (error) => {
      // An exception in its core closes the voter. It survives other internal errors.
      const hasCrashed = error.code === 'INTERNAL' && !voter.status().votes;
      if (!FATAL.has(error.code) && !hasCrashed) return;
      exitCode = exitCodeOf(error);
      over.abort();
    });
    started = voter;
    if (health?.prometheus) new PoolMetrics(health.prometheus).watchVoter(voter);
    const ended = AbortSignal.any([signal, over.signal]);
    await reportWaiting(voter, ended, (text) => terminalLogger(terminal).info(`graft voter ${id}: ${text}`));
    await pause(Number.POSITIVE_INFINITY, ended);
    return exitCode;
  },
};

/** After these errors the voter can no longer contribute to a quorum, so the command exits. */
const FATAL: ReadonlySet<GraftError['code']> = new Set(['VOTER_DISK_LOST', 'VOTER_REPLACED', 'DRIVER_CLOSED']);

/** An ordinary join waits for a moment too, and resetting the voters would harm it. */
const SUGGEST_RESET_AFTER_MS = 10_000;

/** Logs which voters a first start is waiting for, whenever they change. Resolves when the wait is over. */
async function reportWaiting(voter: Voter, ended: AbortSignal, log: (text: string) => void): Promise<void> {
  let reported = '';
  for (let waitedMs = 0; !ended.aborted && voter.status().list === undefined; waitedMs += POLL_MS) {
    await pause(POLL_MS, ended);
    const { list, waitsFor, membership, awaitsCluster } = voter.status();
    if (ended.aborted || list !== undefined || awaitsCluster || waitsFor.length === 0) continue;
    const names = waitsFor.join(', ');
    const advice =
      waitedMs < SUGGEST_RESET_AFTER_MS ? '' : '. If they are lost for good, see graft voters begin-anew --help';
    const text =
      membership === 'joining'
        ? `is joining, and waits for ${names}: a majority of the voters must be running${advice}`
        : `the first start waits for ${names}: all voters must be running once; after that a majority is enough`;
    if (text !== reported) log(text);
    reported = text;
  }
}

/**
 * A voter is ready, and the next one may restart, once it has been granting leases to all leaders for the length of one
 * grant (rule P10, replacing voters).
 */
function readinessOf(voter: Voter | undefined, promiseMs: number): StatusReply {
  const { inStepMs = 0, awaitsCluster } = voter?.status() ?? {};
  if (awaitsCluster) return { status: 503, text: AWAITS_CLUSTER_TEXT };
  if (inStepMs >= promiseMs) return { status: 200, text: 'ready\n' };
  return { status: 503, text: 'not yet in step with all leaders\n' };
}
