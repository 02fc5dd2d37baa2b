import { PoolMetrics } from '../../metrics/index.ts';
import { parseElectionName } from '../../pool/core/ids.ts';
import { MAX_SHARDS } from '../../pool/core/shards.ts';
import { Pool } from '../../pool/index.ts';
import { DEFAULT_PROMISE_MS, defaultMemberName, type KeeperOptions } from '../../pool/member/options.ts';
import type { Command, CommandCall } from '../command.ts';
import type { Flags, FlagValues } from '../flags/flags.ts';
import { NODE_FLAGS } from '../flags/node-flags.ts';
import {
  BUCKET_FLAGS,
  createBucketDriver,
  createPoolDriver,
  POOL_FLAGS,
  POOL_TRANSPORT_FLAGS,
  readBackendFlags,
  readPostgresFlags,
} from '../flags/pool-flags.ts';
import { serveMetrics } from '../http/status-server.ts';
import { durationText } from '../text/time-text.ts';
import { findProgram } from './find-program.ts';
import type { Margins } from './guard/watchdog.ts';
import { ProgramRun } from './program-run.ts';
import { defaultMargins, marginsWithoutVoters, PROGRAM_FLAGS } from './run-flags.ts';
import { RunLog } from './run-log.ts';
import { readScheduleFlags, SCHEDULE_DETAILS, SCHEDULE_FLAGS } from './schedule-flags.ts';
import type { Participant } from './supervisor.ts';

const MEMBER_FLAGS = {
  ...POOL_FLAGS,
  election: { value: 'NAME', help: 'name of the election; a pool may have many' },
  shards: { value: 'N', help: 'lead a fair share of N shards, and run PROGRAM once for each' },
  member: {
    value: 'NAME',
    help: 'name of this instance, for operators',
    default: 'host name and process id',
  },
} as const satisfies Flags;

const PROMISE_FLAG = {
  promise: {
    value: 'TIME',
    help: 'length of a lease grant, and so the failover time',
    default: durationText(DEFAULT_PROMISE_MS),
  },
} as const satisfies Flags;

export const poolRunCommand: Command = {
  summary: 'runs a program only while this instance is the leader',
  usage: '--pool NAME (--election NAME | --shards N) [options] -- PROGRAM [ARGS]',
  details: [
    'Run any number of instances with the same command line: they need no ids, no list of voters and no disk. The',
    'leader runs PROGRAM, with GRAFT_TERM (the fencing token: send it with every write), GRAFT_POOL, GRAFT_ELECTION',
    'and GRAFT_MEMBER in its environment.',
    '',
    'With --shards 30, each instance leads a fair share of 30 shards and runs PROGRAM once for each, with GRAFT_SHARD',
    '(0 to 29) in its environment. Each shard has its own GRAFT_TERM. If a pool has several shard groups, --election',
    'names the group.',
    '',
    'Leaders are elected by the voters (graft voters), in a database with --postgres, or through a bucket on the NATS',
    'servers with --jetstream.',
    '',
    'PROGRAM is started and stopped as without --pool: see graft run --help. If the lease is not renewed, it gets',
    'SIGTERM when 40 % of the lease is left and SIGKILL at 20 %; without voters, at 15 % and 10 %.',
    '',
    ...SCHEDULE_DETAILS,
  ],
  examples: [
    'graft run --pool orders --election nightly -- node worker.js',
    'graft run --pool orders --election nightly --postgres postgres://app@db/orders -- node worker.js',
    'graft run --pool orders --election nightly --jetstream -- node worker.js',
    "graft run --pool orders --election report --jetstream --schedule '0 3 * * *' -- ./report",
    'graft run --pool orders --shards 30 -- ./worker',
    'graft run --pool orders --election nightly --on-exit exit --server nats://n1:4222 --creds orders.creds -- ./report',
  ],
  flags: [
    { title: 'The instance', flags: MEMBER_FLAGS },
    { title: 'PostgreSQL or JetStream, instead of voters', flags: { ...BUCKET_FLAGS, ...PROMISE_FLAG } },
    { title: 'The program', flags: { 'on-exit': PROGRAM_FLAGS['on-exit'], grace: PROGRAM_FLAGS.grace } },
    { title: 'A schedule', flags: SCHEDULE_FLAGS },
    { title: 'Metrics', flags: { metrics: NODE_FLAGS.metrics } },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['unreachable'],
  takesProgram: true,
  ownsSignals: true,
  async run(call, words) {
    const program = await findProgram(words, call.env);
    const { flags, terminal } = call;
    const [name, candidacy] = [flags.required('pool'), readCandidacy(flags)];
    const member = flags.text('member') ?? defaultMemberName();
    const marginsOf = readBackendFlags(flags) === 'voters' ? defaultMargins : marginsWithoutVoters;
    const log = new RunLog(terminal, member);
    const run = new ProgramRun(call, program, log, await readScheduleFlags(flags));
    await using server = await serveMetrics(flags);
    const metrics = server?.prometheus && new PoolMetrics(server.prometheus);
    return await run.toEnd(async (options) => {
      const backend = await backendOf(call, `graft run ${name}/${member}`);
      const pool = await Pool.join({ ...options, ...backend, name, member, logger: log.logger });
      metrics?.watchMember(pool);
      return participantOf({ pool, candidacy, log, marginsOf });
    });
  },
};

/** Returns the options that select the backend. The first connection is awaited indefinitely, like any later one. */
async function backendOf(call: CommandCall, connection: string): Promise<KeeperOptions> {
  const { flags } = call;
  const [bucket, promiseMs] = [flags.text('bucket'), flags.durationMs('promise')];
  const backend = readBackendFlags(flags);
  if (backend === 'postgres') {
    const { config, schema } = readPostgresFlags(flags);
    return { postgres: config, postgresSchema: schema, promiseMs, initTimeoutMs: Number.POSITIVE_INFINITY };
  }
  if (backend === 'jetstream') return { jetstream: await createBucketDriver(call, connection), bucket, promiseMs };
  return { rpc: await createPoolDriver(call, connection) };
}

/** What this instance campaigns for: one election, or one per shard. */
type Candidacy = string | { readonly shards: number; readonly name: string };

function readCandidacy(flags: FlagValues): Candidacy {
  const shards = flags.count('shards', { min: 1, max: MAX_SHARDS });
  if (shards === undefined) return parseElectionName(flags.required('election'), '--election');
  return { shards, name: parseElectionName(flags.text('election') ?? 'shard', '--election') };
}

interface ParticipantOptions {
  readonly pool: Pool;
  readonly candidacy: Candidacy;
  readonly log: RunLog;
  readonly marginsOf: (leaseMs: number) => Margins;
}

function participantOf({ pool, candidacy, log, marginsOf }: ParticipantOptions): Participant {
  const leases = new PoolLeases(pool);
  const nameOf = (shard: number | undefined) =>
    typeof candidacy === 'string' ? candidacy : `${candidacy.name}.${shard}`;
  pool.on('deposed', ({ election, reason }) => {
    const shard = typeof candidacy === 'string' ? undefined : Number(election.slice(candidacy.name.length + 1));
    log.of(shard).note({ what: 'lost', reason });
  });
  return {
    electionOf: (shard) => {
      const election = nameOf(shard);
      const env = { GRAFT_POOL: pool.name, GRAFT_ELECTION: election, GRAFT_MEMBER: pool.member };
      return {
        env: shard === undefined ? env : { ...env, GRAFT_SHARD: String(shard) },
        margins: () => marginsOf(leases.durationMs),
        leaseLeftMs: () => leases.leftMs(election),
        onDeposed: (callback) =>
          pool.on('deposed', (lost) => {
            if (lost.election === election) callback();
          }),
        stepDown: () => pool.stepDown(election),
      };
    },
    lead: (work, options) => {
      return typeof candidacy === 'string' ? pool.lead(candidacy, work, options) : pool.lead(candidacy, work, options);
    },
    schedule: ({ cron, options }, job) => pool.schedule(nameOf(undefined), cron, job, options),
    close: () => pool.close(),
  };
}

/** How long a cached pool status is reused. */
const STATUS_CACHE_MS = 10;

/**
 * Caches the leases of this instance. Every supervisor reads its lease many times a second, and the cost of `status()`
 * grows with the number of shards.
 */
class PoolLeases {
  readonly #pool: Pick<Pool, 'status'>;
  #cachedMs = Number.NEGATIVE_INFINITY;
  #durationMs = 0;
  #leftMs: ReadonlyMap<string, number> = new Map();

  constructor(pool: Pick<Pool, 'status'>) {
    this.#pool = pool;
  }

  /** The time left on the lease, never overestimated; 0 if this instance does not lead the election. */
  leftMs(election: string): number {
    const nowMs = performance.now();
    this.#refresh(nowMs);
    return Math.max(0, (this.#leftMs.get(election) ?? 0) - (nowMs - this.#cachedMs));
  }

  get durationMs(): number {
    this.#refresh(performance.now());
    return this.#durationMs;
  }

  #refresh(nowMs: number): void {
    if (nowMs - this.#cachedMs < STATUS_CACHE_MS) return;
    const { elections, leaseMs } = this.#pool.status();
    this.#cachedMs = nowMs;
    this.#durationMs = leaseMs;
    this.#leftMs = new Map(elections.map((each) => [each.election, each.leaseLeftMs]));
  }
}
