import { GraftError } from '../../base/errors.js';
import { parseElectionName } from '../../core/pool/ids.js';
import { MAX_SHARDS } from '../../core/pool/shards.js';
import type { LoggerLike } from '../../index.js';
import { PoolMetrics } from '../../metrics/index.js';
import { Pool } from '../../pool/index.js';
import { DEFAULT_PROMISE_MS, type KeeperOptions } from '../../pool/member/keeper.js';
import { defaultMemberName } from '../../pool/member/options.js';
import type { Command, CommandCall } from '../command.js';
import { UsageError } from '../exit.js';
import type { Flags, FlagValues } from '../flags/flags.js';
import {
  createBucketDriver,
  createPoolDriver,
  JETSTREAM_FLAGS,
  POOL_FLAGS,
  POOL_TRANSPORT_FLAGS,
} from '../flags/pool-flags.js';
import { serveMetrics } from '../http/status-server.js';
import { durationText } from '../text/time-text.js';
import { findProgram } from './find-program.js';
import type { Margins } from './guard/watchdog.js';
import { ProgramRun } from './program-run.js';
import { defaultMargins, marginsOnJetstream, NODE_FLAGS, PROGRAM_FLAGS } from './run-flags.js';
import { RunLog } from './run-log.js';
import type { Participant } from './supervisor.js';

const MEMBER_FLAGS = {
  ...POOL_FLAGS,
  election: { value: 'NAME', help: 'the election; a pool may have many' },
  shards: { value: 'N', help: 'leads a fair share of N shards, and runs PROGRAM for each of them' },
  member: {
    value: 'NAME',
    help: 'name of this copy, for people',
    default: "the host's name, and the process id",
  },
} as const satisfies Flags;

const PROMISE_FLAG = {
  promise: {
    value: 'TIME',
    help: 'time until a dead leader is replaced, on JetStream',
    default: durationText(DEFAULT_PROMISE_MS),
  },
} as const satisfies Flags;

export const poolRunCommand: Command = {
  summary: 'runs a program while, and only while, this copy leads',
  usage: '--pool NAME (--election NAME | --shards N) [options] -- PROGRAM [ARGS]',
  details: [
    'Run it in any number of copies, all with the same command line: no ids, no list of voters, no disk. One of them',
    'leads, and runs PROGRAM, with GRAFT_TERM (the fencing token: send it with every write), GRAFT_POOL, GRAFT_ELECTION',
    'and GRAFT_MEMBER in its environment.',
    '',
    'With --shards 30, each copy leads a fair share of 30 shards. It runs PROGRAM once for each of them, with GRAFT_SHARD',
    '(from 0 to 29) in its environment. Each shard has its own GRAFT_TERM. --election names the shards, if a pool has several',
    'groups of them.',
    '',
    'The voters of graft voters elect. With --jetstream nobody has to: the NATS servers keep the votes.',
    '',
    'PROGRAM is started and ended as by graft run without --pool: see graft run --help. When the lease is not',
    'prolonged, it gets SIGTERM when 40 % of it is left, and SIGKILL when 20 % is; with --jetstream, when 15 % and 10 % are.',
  ].join('\n'),
  examples: [
    'graft run --pool orders --election nightly -- node worker.js',
    'graft run --pool orders --election nightly --jetstream -- node worker.js',
    'graft run --pool orders --shards 30 -- ./worker',
    'graft run --pool orders --election nightly --on-exit exit --server nats://n1:4222 --creds orders.creds -- ./report',
  ],
  flags: [
    { title: 'The copy', flags: MEMBER_FLAGS },
    { title: 'Without voters', flags: { ...JETSTREAM_FLAGS, ...PROMISE_FLAG } },
    { title: 'The program', flags: { 'on-exit': PROGRAM_FLAGS['on-exit'], grace: PROGRAM_FLAGS.grace } },
    { title: 'Metrics', flags: { metrics: NODE_FLAGS.metrics } },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['unreachable'],
  takesProgram: true,
  ownsSignals: true,
  async run(call, words) {
    const program = await findProgram(words, call.env);
    const { given, terminal } = call;
    const [name, wanted] = [given.required('pool'), readWanted(given)];
    const member = given.text('member') ?? defaultMemberName();
    const log = new RunLog(terminal, member);
    const run = new ProgramRun(call, program, log);
    await using server = await serveMetrics(given);
    const metrics = server?.prometheus && new PoolMetrics(server.prometheus);
    return await run.toEnd(async (how) => {
      const keeper = await keeperOf(call, `graft run ${name}/${member}`);
      const pool = await Pool.join({ ...how, ...keeper, name, member, logger: loggerTo(log) });
      metrics?.watchMember(pool);
      const marginsOf = given.switch('jetstream') ? marginsOnJetstream : defaultMargins;
      return participantOf({ pool, wanted, log, marginsOf });
    });
  },
};

/** Returns the options that say who keeps the votes. */
async function keeperOf(call: CommandCall, connection: string): Promise<KeeperOptions> {
  const { given } = call;
  const [bucket, promiseMs] = [given.text('bucket'), given.durationMs('promise')];
  if (given.switch('jetstream')) return { jetstream: await createBucketDriver(call, connection), bucket, promiseMs };
  const unused = ['bucket', 'promise', 'js-domain', 'js-api-prefix'].find((flag) => given.text(flag) !== undefined);
  if (unused !== undefined) throw new UsageError(`--${unused} is for pools on JetStream: give --jetstream too`);
  return { rpc: await createPoolDriver(call, connection) };
}

/** The elections that a copy takes part in: one of them, or one for each shard. */
type Wanted = string | { readonly shards: number; readonly name: string };

/** @throws UsageError for `--shards` without a number of shards. */
function readWanted(given: FlagValues): Wanted {
  const shards = given.count('shards', { min: 1, max: MAX_SHARDS });
  if (shards === undefined) return parseElectionName(given.required('election'));
  return { shards, name: parseElectionName(given.text('election') ?? 'shard') };
}

interface ParticipantStart {
  readonly pool: Pool;
  readonly wanted: Wanted;
  readonly log: RunLog;
  readonly marginsOf: (leaseMs: number) => Margins;
}

function participantOf({ pool, wanted, log, marginsOf }: ParticipantStart): Participant {
  const leases = new PoolLeases(pool);
  const nameOf = (shard: number | undefined) => (typeof wanted === 'string' ? wanted : `${wanted.name}.${shard}`);
  pool.on('deposed', ({ election, reason }) => {
    const shard = typeof wanted === 'string' ? undefined : Number(election.slice(wanted.name.length + 1));
    log.of(shard).note({ what: 'lost', reason });
  });
  return {
    electionOf: (shard) => {
      const election = nameOf(shard);
      const env = { GRAFT_POOL: pool.name, GRAFT_ELECTION: election, GRAFT_MEMBER: pool.member };
      return {
        env: shard === undefined ? env : { ...env, GRAFT_SHARD: String(shard) },
        margins: () => marginsOf(pool.status().leaseMs),
        leaseLeftMs: () => leases.leftMs(election),
        onDeposed: (callback) =>
          pool.on('deposed', (lost) => {
            if (lost.election === election) callback();
          }),
        stepDown: () => pool.stepDown(election),
      };
    },
    lead: (work, options) => {
      return typeof wanted === 'string' ? pool.lead(wanted, work, options) : pool.lead(wanted, work, options);
    },
    close: () => pool.close(),
  };
}

/**
 * Passes errors to the log of `graft run`. They may occur before `Pool.join` has resolved, when nobody can listen to
 * events yet.
 */
function loggerTo(log: RunLog): LoggerLike {
  const note = (_text: unknown, fields: unknown): void => {
    const error: unknown = Reflect.get(Object(fields), 'err');
    if (error instanceof GraftError) log.note({ what: 'error', code: error.code, message: error.message });
  };
  return { debug: note, info: note, warn: note, error: note };
}

/** Milliseconds for which one look at the pool is enough for all programs. */
const LOOK_EVERY_MS = 10;

/**
 * Reads the leases of a copy. Each program asks for its own many times a second, and a look at the pool costs more the more
 * shards the copy leads.
 */
export class PoolLeases {
  readonly #pool: Pick<Pool, 'status'>;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #leftMs: ReadonlyMap<string, number> = new Map();

  constructor(pool: Pick<Pool, 'status'>) {
    this.#pool = pool;
  }

  /** Returns the rest of the lease, in milliseconds; 0 if this copy does not lead the election. Never too much. */
  leftMs(election: string): number {
    const nowMs = performance.now();
    if (nowMs - this.#lookedMs >= LOOK_EVERY_MS) {
      this.#lookedMs = nowMs;
      this.#leftMs = new Map(this.#pool.status().elections.map((each) => [each.election, each.leaseLeftMs]));
    }
    return Math.max(0, (this.#leftMs.get(election) ?? 0) - (nowMs - this.#lookedMs));
  }
}
