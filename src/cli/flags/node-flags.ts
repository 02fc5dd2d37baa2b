import { isTimingsName, RELAXED_TIMINGS, type Timings } from '../../base/timings.ts';
import type { GrpcRpcDriver } from '../../transport/grpc/index.ts';
import { HttpRpcDriver } from '../../transport/http/index.ts';
import { NatsRpcDriver } from '../../transport/nats/index.ts';
import { HTTP } from '../../transport/peers/addresses.ts';
import { BEFORE_NEW_CA, Credentials } from '../../transport/peers/credentials.ts';
import type { CommandCall } from '../command.ts';
import { UsageError } from '../exit.ts';
import { readHttpFlags } from './cluster-flags.ts';
import type { Flags, FlagValues } from './flags.ts';
import { natsSource } from './nats-flags.ts';
import { chooseProtocol, parseListenFlag } from './peer-protocol.ts';

export const NODE_FLAGS = {
  cluster: { short: 'c', value: 'NAME', env: 'GRAFT_CLUSTER', help: 'name of the cluster' },
  voters: {
    value: 'IDS',
    isList: true,
    env: 'GRAFT_VOTERS',
    help: 'comma-separated ids of all voters, the same on every node',
  },
  size: { value: 'N', help: 'number of voters, instead of --voters' },
  id: { value: 'ID', help: 'id of this node, one of the voters' },
  log: { value: 'FILE', help: 'file for its term and vote; must survive restarts' },
  priority: { value: 'N', help: 'a node with a higher priority takes over first; 0 never leads', default: '1' },
  'first-term': { value: 'N', help: 'lowest term in which a new log votes', default: 'the time in ms' },
  'allow-step-down': { help: 'accept graft step-down and graft trigger' },
  metrics: { value: 'HOST:PORT', help: 'serve /metrics; needs @prometheus-io/client or prom-client' },
} as const satisfies Flags;

export const TIMING_FLAGS = {
  timings: {
    value: 'NAME',
    help: 'default; or relaxed, for programs that can wait some seconds for a new leader',
    default: 'default',
  },
  'election-timeout-min': {
    value: 'TIME',
    help: 'minimum election timeout, and the length of a lease grant',
    default: '500ms; relaxed: 3s',
  },
  'election-timeout-max': { value: 'TIME', help: 'maximum election timeout', default: 'twice the minimum' },
  'heartbeat-interval': {
    value: 'TIME',
    help: "interval of the leader's heartbeats",
    default: '100ms; relaxed: 300ms',
  },
} as const satisfies Flags;

export const SERVING_FLAGS = {
  listen: { value: 'HOST:PORT', help: 'listen address, if different from its own URL in --peers' },
} as const satisfies Flags;

/** @throws UsageError for an unknown preset. */
export function readTimingFlags(flags: FlagValues): Partial<Timings> {
  const name = flags.text('timings') ?? 'default';
  if (!isTimingsName(name)) throw new UsageError(`--timings is ${JSON.stringify(name)}: give default or relaxed`);
  const [min, max] = [flags.durationMs('election-timeout-min'), flags.durationMs('election-timeout-max')];
  const heartbeatIntervalMs = flags.durationMs('heartbeat-interval');
  return {
    ...(name === 'relaxed' && RELAXED_TIMINGS),
    ...(min !== undefined && { electionTimeoutMinMs: min }),
    // A user who raises the minimum wants the maximum to rise with it.
    ...((max ?? min) !== undefined && { electionTimeoutMaxMs: max ?? (min ?? 0) * 2 }),
    ...(heartbeatIntervalMs !== undefined && { heartbeatIntervalMs }),
  };
}

/**
 * Creates the driver of a node or a replica. A NATS server shows `command` in the connection name.
 * @param beforeNewCa gets each content of `--tlsca` that a driver of HTTP or gRPC is about to use, and throws to reject it.
 */
export async function createDriver(
  { flags, env }: CommandCall,
  command: string,
  beforeNewCa?: (ca: string) => Promise<void>,
): Promise<GrpcRpcDriver | HttpRpcDriver | NatsRpcDriver> {
  const address = flags.text('address');
  const http = await readHttpFlags(flags, 'address');
  const allowAdmin = flags.switch('allow-admin');
  const members = flags.list('tls-members');
  if (members !== undefined && http?.tls === undefined) {
    throw new UsageError('--tls-members is for nodes over HTTP or gRPC with --tlscert, --tlskey and --tlsca');
  }
  const allowStepDown = flags.switch('allow-step-down');
  const listenText = flags.text('listen');
  if (http !== undefined) {
    const { prefix, tls, ...common } = http;
    const protocol = chooseProtocol(flags, http.peers);
    const listen = listenText === undefined ? {} : parseListenFlag(listenText, protocol, tls);
    const options = {
      ...common,
      tls: tls && { ...tls, members },
      address,
      listen,
      allowStepDown,
      allowAdmin,
      [BEFORE_NEW_CA]: beforeNewCa,
    };
    // The driver reads these files only after the log has been created, and warns about them then.
    await new Credentials(options).read(() => undefined);
    if (protocol === HTTP) return new HttpRpcDriver({ ...options, prefix });
    const grpc = await import('../../transport/grpc/index.ts');
    return new grpc.GrpcRpcDriver(options);
  }
  if (listenText !== undefined) throw new UsageError('--listen is for nodes over HTTP or gRPC: give --peers too');
  const source = await natsSource(flags, env, `graft ${command} ${flags.required('id')}`);
  // Wait indefinitely for the first connection, as after losing one.
  return new NatsRpcDriver(source, { allowStepDown, allowAdmin, initTimeoutMs: Number.POSITIVE_INFINITY });
}
