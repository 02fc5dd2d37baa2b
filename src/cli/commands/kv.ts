import type { Command } from '../command.js';
import { transportFlags } from '../flags/cluster-flags.js';
import type { Flags } from '../flags/flags.js';
import { NODE_FLAGS, SERVING_FLAGS, TIMING_FLAGS } from '../run/run-flags.js';

const REPLICA_FLAGS = {
  cluster: NODE_FLAGS.cluster,
  voters: NODE_FLAGS.voters,
  id: NODE_FLAGS.id,
  dir: { value: 'DIR', help: 'directory for its log: its own, on a local disk, and kept over restarts' },
  priority: { value: 'N', help: 'a higher one takes over first; 1 to 255', default: '1' },
  reads: { value: 'HOW', help: 'lease; or quorum, which trusts no clock and costs a round trip', default: 'lease' },
  'allow-step-down': NODE_FLAGS['allow-step-down'],
} as const satisfies Flags;

const CLIENT_FLAGS = {
  serve: { value: 'HOST:PORT', help: 'serves the map there; a PORT alone is on 127.0.0.1' },
  'token-file': { value: 'FILE', help: 'file with the tokens of clients, one a line; needed beyond this machine' },
  http: { value: 'HOST:PORT', help: 'serves /ready, /alive, and /metrics where prom-client is installed' },
} as const satisfies Flags;

export const kvCommand: Command = {
  summary: 'serves a replicated map over HTTP',
  usage: '--cluster NAME --voters IDS --id ID --dir DIR --serve PORT [options]',
  details: [
    'Run three of them, or five. A change counts once a majority has it on disk. Ask any of them:',
    '  PUT /kv/KEY      sets a text. With If-Match: "7" only if that is its version, with If-None-Match: * only a new key',
    '  GET /kv/KEY      the newest value, and its version as ETag',
    '  DELETE /kv/KEY   removes it; takes If-Match too',
    '  GET /kv          all values, as lines of JSON; ?prefix=P for some',
    '  GET /changes     the same, and then every change',
    '',
    'At the first start all nodes have to be there. Afterwards a majority is enough. docs/guide/kv.md has the rest.',
  ].join('\n'),
  examples: [
    'graft kv -c flags --voters a,b,c --id a --dir ./a --serve 7500',
    'graft kv -c flags --voters a,b,c --id b --dir /var/lib/flags --serve 0.0.0.0:7500 --token-file tokens',
  ],
  flags: [
    { title: 'The node', flags: REPLICA_FLAGS },
    { title: 'Its clients', flags: CLIENT_FLAGS },
    { title: 'Timings, the same on every node of the cluster', flags: TIMING_FLAGS },
    ...transportFlags(SERVING_FLAGS),
  ],
  exits: ['unreachable', 'log'],
  async run(call) {
    // Loaded only now, so that other commands start without the code of replicas.
    const { serveKv } = await import('../kv/serve-kv.js');
    return await serveKv(call);
  },
};
