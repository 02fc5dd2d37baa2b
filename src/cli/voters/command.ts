import type { GraftError } from '../../base/errors.js';
import { DEFAULT_VOTER_OPTIONS } from '../../core/pool/options.js';
import { PoolMetrics } from '../../metrics/index.js';
import { Voter } from '../../pool/index.js';
import { pause } from '../../runtime/timeouts.js';
import type { Command } from '../command.js';
import { EXIT, exitCodeOf } from '../exit.js';
import type { Flags } from '../flags/flags.js';
import { createPoolDriver, POOL_TRANSPORT_FLAGS } from '../flags/pool-flags.js';
import { type StatusReply, serveHealth } from '../http/status-server.js';
import { terminalLogger } from '../output/terminal-logger.js';
import { durationText } from '../text/time-text.js';

/**
 * Milliseconds between two looks at a first start that waits for other voters. The first message comes after this time,
 * since the others may just be starting.
 */
const LOOK_EVERY_MS = 1_000;

const VOTER_FLAGS = {
  id: { value: 'ID', help: 'id of this voter, one of the voters' },
  voters: {
    value: 'IDS',
    env: 'GRAFT_VOTERS',
    help: 'ids of all voters, with commas between; the same for each. Read at the first start only',
  },
  dir: { value: 'DIR', help: 'directory for its votes: its own, on a local disk, and kept over restarts' },
  replace: { help: 'takes its seat again with an empty directory: the old one is lost for good, or moves here' },
  add: { help: 'joins voters that have begun without it, as a further one' },
  promise: {
    value: 'TIME',
    help: 'time until a dead leader is replaced; the same for each voter',
    default: durationText(DEFAULT_VOTER_OPTIONS.promiseMs),
  },
  http: {
    value: 'HOST:PORT',
    help: 'serves /ready (it votes, and is in step), /alive, and /metrics where prom-client is installed',
  },
} as const satisfies Flags;

export const votersCommand: Command = {
  summary: 'runs one of the few voters that elect in all pools',
  usage: '--id ID --voters IDS --dir DIR [options]',
  details: [
    'Run three of them, or five, on different machines, once for all services. The copies of the services lead, and need',
    'neither a disk nor a name: see graft run --pool --help.',
    '',
    'At the first start all voters have to be there, each with an empty directory. They write down the list of voters, and',
    'begin together. Afterwards a majority is enough. A voter that has lost its directory is refused by the others, and ends',
    'with code 7. With --replace it takes its seat again, if a majority of the voters is there without it.',
    '',
    'SIGTERM ends it, with code 0. Restart one at a time: it votes again after --promise.',
  ].join('\n'),
  examples: [
    'graft voters --id v1 --voters v1,v2,v3 --dir /var/lib/graft',
    'graft voters --id v2 --voters v1,v2,v3 --dir ./v2 --server nats://n1:4222 --creds voters.creds',
    'graft voters --id v3 --voters v1,v2,v3 --dir /new --replace    # v3 has lost its disk, or its machine',
    'graft voters --id v4 --voters v1,v2,v3,v4 --dir ./v4 --add     # a fourth one',
  ],
  flags: [{ title: 'The voter', flags: VOTER_FLAGS }, ...POOL_TRANSPORT_FLAGS],
  exits: ['unreachable', 'log'],
  async run(call) {
    const { given, terminal, signal } = call;
    const id = given.required('id');
    const over = new AbortController();
    let exitCode: number = EXIT.done;
    const options = {
      id,
      voters: given.list('voters') ?? [given.required('voters')],
      directory: given.required('dir'),
      replace: given.switch('replace'),
      add: given.switch('add'),
      promiseMs: given.durationMs('promise'),
    };
    const promiseMs = options.promiseMs ?? DEFAULT_VOTER_OPTIONS.promiseMs;
    let started: Voter | undefined;
    await using health = await serveHealth(given, () => readinessOf(started, promiseMs));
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

/** The errors that end a voter: after these, nothing that it does would count. */
const FATAL: ReadonlySet<GraftError['code']> = new Set(['VOTER_DISK_LOST', 'VOTER_REPLACED', 'DRIVER_CLOSED']);

/** Tells which voters a first start waits for, each time that they change. Resolves when it waits no longer. */
async function reportWaiting(voter: Voter, ended: AbortSignal, say: (text: string) => void): Promise<void> {
  let reported = '';
  while (!ended.aborted && voter.status().list === undefined) {
    await pause(LOOK_EVERY_MS, ended);
    const { list, waitsFor, membership } = voter.status();
    const names = waitsFor.join(', ');
    if (ended.aborted || list !== undefined || names === reported) continue;
    reported = names;
    if (names === '') continue;
    say(
      membership === 'joining'
        ? `takes its seat, and waits for ${names}: a majority of the voters has to be there. If they are lost for good, see ` +
            'graft voters begin-anew --help'
        : `the first start waits for ${names}: every voter has to be there once, and afterwards a majority is enough`,
    );
  }
}

/**
 * A voter is ready, and the next one may restart, once it has been granting leases to all leaders for the length of one
 * grant (rule P10, replacing voters).
 */
function readinessOf(voter: Voter | undefined, promiseMs: number): StatusReply {
  if ((voter?.status().inStepMs ?? 0) >= promiseMs) return { status: 200, text: 'ready\n' };
  return { status: 503, text: 'not yet in step with all leaders\n' };
}
