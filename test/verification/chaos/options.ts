import { parseArgs } from 'node:util';
import type { Transport } from './fault.ts';

export const HELP = `npm run chaos                            five minutes over NATS, with a seed of its own
npm run chaos -- --transport http        without a broker: the members are each other's peers
npm run chaos -- --transport grpc        the same over gRPC. Both also go with --replica
npm run chaos -- --pool                  a pool: four members that lead, and voters that change
npm run chaos -- --jetstream             a pool without voters: the servers keep the votes
npm run chaos -- --postgres              the same on one PostgreSQL server
npm run chaos -- --replica               replicas of a map, with clients; members change, and disks are lost
npm run chaos -- --hosts                 three hosts with many groups, on a fixed schedule. Goes with --transport

--minutes N       0.4 to 60, default 5
--groups N        for --hosts: 10 to 20000, default 1000
--relaxed         for --hosts: use the timings 'relaxed' instead of the default ones
--seed N          the faults: what, on whom, when. A whole number from 0 to 4294967295
--out DIR         where report.json, timeline.svg and the histories go; default .cache/chaos/<what plays>-<seed>
--trust-events    the twin: members believe their last event and ask no clock, and the register has no guard.
                  It must fail

Exit codes: 0 all held; 1 something happened that must never; 2 it could not run; 3 wrong use;
4 nobody led though all was well again; 5 a process ended by itself; 130 or 143 it was broken off.`;

export interface ChaosOptions {
  readonly minutes: number;
  readonly seed: number;
  readonly transport: Transport;
  /** Members and voters of a pool play, instead of nodes. */
  readonly pool: boolean;
  /** Members of a pool on JetStream play. */
  readonly jetstream: boolean;
  /** Members of a pool on PostgreSQL play, whatever `transport` is. */
  readonly postgres: boolean;
  /** Replicas of a map play, with clients that use it. */
  readonly replica: boolean;
  /** Set if hosts play: the number of their groups. */
  readonly groups: number | undefined;
  /** Whether the hosts use the timings `'relaxed'`. */
  readonly relaxed: boolean | undefined;
  readonly out: string | undefined;
  readonly trustsEvents: boolean;
}

/** @throws Error with what is wrong. @returns undefined when help is asked for. */
export function parseOptions(args: readonly string[], drawSeed: () => number): ChaosOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      minutes: { type: 'string', default: '5' },
      seed: { type: 'string' },
      transport: { type: 'string', default: 'nats' },
      pool: { type: 'boolean', default: false },
      jetstream: { type: 'boolean', default: false },
      postgres: { type: 'boolean', default: false },
      replica: { type: 'boolean', default: false },
      hosts: { type: 'boolean', default: false },
      groups: { type: 'string' },
      relaxed: { type: 'boolean' },
      out: { type: 'string' },
      'trust-events': { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return undefined;
  const { transport, pool, jetstream, postgres, replica } = values;
  if (transport !== 'nats' && transport !== 'http' && transport !== 'grpc') {
    throw new Error(`--transport is ${transport}: give nats, http or grpc`);
  }
  if (pool && transport !== 'nats') throw new Error('--pool goes over NATS alone: leave --transport out');
  if (jetstream && (pool || transport !== 'nats')) throw new Error('--jetstream excludes --pool and --transport');
  if (replica && (pool || jetstream)) throw new Error('--replica excludes --pool and --jetstream');
  const { hosts, groups = '1000' } = values;
  if (postgres && (pool || jetstream || replica || hosts || args.some((arg) => /^--transport/.test(arg)))) {
    throw new Error('--postgres excludes --pool, --jetstream, --replica, --hosts and --transport');
  }
  if (hosts && (pool || jetstream || replica || values['trust-events'] || args.some((arg) => /^--minutes/.test(arg)))) {
    throw new Error('--hosts goes only with --groups, --relaxed, --transport, --seed and --out');
  }
  if (!hosts && values.groups !== undefined) throw new Error('--groups needs --hosts');
  if (!hosts && values.relaxed) throw new Error('--relaxed needs --hosts');
  return {
    relaxed: values.relaxed,
    groups: hosts ? wholeNumber('--groups', groups, { least: 10, most: 20_000 }) : undefined,
    minutes: number('--minutes', values.minutes, { least: 0.4, most: 60 }),
    seed: values.seed === undefined ? drawSeed() : wholeNumber('--seed', values.seed),
    transport,
    pool,
    jetstream,
    postgres,
    replica,
    out: values.out,
    trustsEvents: values['trust-events'],
  };
}

function number(
  name: string,
  text: string,
  { least, most }: { readonly least: number; readonly most: number },
): number {
  const value = Number(text);
  if (text.trim() !== '' && value >= least && value <= most) return value;
  throw new Error(`${name} is ${text}: give a number from ${least} to ${most}`);
}

function wholeNumber(name: string, text: string, range = { least: 0, most: 2 ** 32 - 1 }): number {
  const value = number(name, text, range);
  if (Number.isInteger(value)) return value;
  throw new Error(`${name} is ${text}: give a whole number`);
}
