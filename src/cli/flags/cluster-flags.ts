import { ClusterClient } from '../../client/cluster-client.js';
import { HttpInquirer } from '../../transport/http/http-inquirer.js';
import { NatsInquirer } from '../../transport/nats/nats-inquirer.js';
import type { CommandCall } from '../command.js';
import { durationText } from '../text/time-text.js';
import type { Flag, Flags } from './flags.js';
import { HTTP_FLAGS, readHttpFlags } from './http-flags.js';
import { NATS_FLAGS, natsSource } from './nats/nats-flags.js';
import { TLS_FLAGS } from './tls-flags.js';

/** The options that name the cluster to ask. */
export const CLUSTER_FLAGS = {
  cluster: { short: 'c', value: 'NAME', env: 'GRAFT_CLUSTER', help: "the cluster's name" },
  voters: {
    value: 'IDS',
    env: 'GRAFT_VOTERS',
    help: 'ids of all voters, with commas between',
    default: 'as the nodes report',
  },
} as const satisfies Flags;

/** The options for the connection. `served` adds those that only a node has over HTTP. */
export function transportFlags(served: Flags = {}) {
  return [
    { title: 'NATS, as the nats command line calls it', flags: NATS_FLAGS },
    { title: 'Or HTTP', flags: { ...HTTP_FLAGS, ...served } },
    { title: 'TLS, for NATS or HTTP; the variables count for NATS only', flags: TLS_FLAGS },
  ] as const;
}

/** The options of a command that asks a cluster. Each command has its own time limit. */
export function askingFlags(limitMs: number, help = 'how long an answer may take') {
  const timeout: Flag = { value: 'TIME', help, default: durationText(limitMs) };
  const flags = { ...CLUSTER_FLAGS, timeout };
  return [{ title: 'The cluster', flags }, ...transportFlags()] as const;
}

/** Makes a client for the cluster on the command line. */
export async function openClient({ given, env }: CommandCall): Promise<ClusterClient> {
  const cluster = given.required('cluster');
  const http = await readHttpFlags(given);
  const inquirer =
    http === undefined ? new NatsInquirer(await natsSource(given, env, 'graft')) : new HttpInquirer(http);
  return new ClusterClient({ cluster, voters: given.list('voters'), inquirer });
}
