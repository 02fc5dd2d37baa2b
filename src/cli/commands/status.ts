import { STATUS_LIMIT_MS } from '../../client/cluster-client.ts';
import { clusterVerdict } from '../../client/cluster-verdict.ts';
import { VoterClient } from '../../pool/client/pool-client.ts';
import { backendVerdict, electionVerdict, listedTroubles, poolVerdict } from '../../pool/client/pool-verdict.ts';
import { missingOf, poolTroublesOf } from '../../pool/client/voter-health.ts';
import { parseGivenElection } from '../../pool/core/shard-names.ts';
import type { Command } from '../command.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import {
  createQueryDriver,
  POOL_CLIENT_FLAGS,
  POOL_TRANSPORT_FLAGS,
  PoolQuery,
  readTimeoutFlag,
  TIMEOUT_FLAG,
} from '../flags/pool-flags.ts';
import { statusLines } from '../text/cluster-text.ts';
import { electionLines, overviewLines, voterLines } from '../text/pool-text.ts';
import { SHOWN_AS } from '../text/verdict-text.ts';
import { settledStatus } from './settled-status.ts';

export const statusCommand: Command = {
  summary: 'shows the leader and every node of a cluster',
  usage: '--cluster NAME [options]',
  details: [
    'Queries every node for its status, and lists the voters that do not respond. It does not vote, and needs fewer',
    'permissions than a node (see docs/reference/nats.md). If the leader does not respond, it polls for another',
    'election timeout, to tell a dead leader from one that the other nodes still follow.',
    '',
    'Nodes are marked as ● leader, ○ follower, ◌ observer or ✗ missing, and lines with ! are problems. For hosts, it',
    'names up to 20 unhealthy groups of each, and exits with 3 if a group has no leader.',
    '',
    '`heir` is the voter that campaigns first if the leader fails. `counts` says whether a replica counts toward the',
    'quorum. docs/glossary.md explains the other terms.',
  ],
  examples: [
    'graft status --cluster reports',
    'graft status -c reports --voters a,b,c --server nats://n1:4222,nats://n2:4222 --creds ops.creds',
    'graft status -c reports --json | jq .leader',
    'graft status -c reports >/dev/null || alert        # exit code 0 only when healthy',
  ],
  flags: clusterClientFlags(STATUS_LIMIT_MS),
  exits: ['noLeader', 'degraded', 'unreachable', 'unanswered'],
  async run(call) {
    await using client = await openClient(call);
    const status = await settledStatus(client, { limitMs: call.flags.durationMs('timeout'), signal: call.signal });
    call.terminal.result(status, statusLines(status, call.terminal));
    return SHOWN_AS[clusterVerdict(status).severity].exitCode;
  },
};

export const poolStatusCommand: Command = {
  summary: 'shows the elections of a pool, their leaders, and the voters',
  usage: '--pool NAME [options]',
  details: [
    "Queries the voters or, with --postgres or --jetstream, the members. The service's own permissions are enough.",
    '`promise left` is how long the lease grant would still be honoured if the leader fell silent now.',
  ],
  examples: [
    'graft status --pool orders',
    'graft status --pool orders --postgres postgres://app@db/orders',
    'graft status --pool orders --jetstream',
    'graft status --pool orders --election tenant.17    # its leader and its last error',
    'graft status --pool orders --json | jq ".elections[].leader"',
  ],
  flags: [
    ...POOL_CLIENT_FLAGS,
    {
      title: 'The output',
      flags: { election: { value: 'NAME', help: 'show only this election or shard', default: 'all' } },
    },
  ],
  exits: ['noLeader', 'degraded', 'unreachable', 'unanswered'],
  async run(call) {
    const named = call.flags.text('election');
    const election = named === undefined ? undefined : parseGivenElection(named);
    await using query = await PoolQuery.open(call);
    const overview = await query.overview(call.signal, election);
    if (election !== undefined) {
      const state = overview.elections.find((each) => each.election === election);
      const [problem] = overview.problems;
      const { metadata } = overview.members.find(({ session }) => session === state?.session) ?? {};
      const { isFailing = false, lastFailure } = problem ?? {};
      const schedule = overview.schedules?.find(({ name }) => name === election);
      call.terminal.result(
        { election, ...state, metadata, isFailing, lastFailure, schedule },
        electionLines(overview, election, call.terminal),
      );
      return SHOWN_AS[electionVerdict(overview, election).severity].exitCode;
    }
    const verdict = poolVerdict(overview);
    call.terminal.result({ ...overview, troubles: listedTroubles(verdict) }, overviewLines(overview, call.terminal));
    return SHOWN_AS[verdict.severity].exitCode;
  },
};

export const votersStatusCommand: Command = {
  summary: 'shows the voters, which all pools share',
  usage: '[options]',
  details: [
    'Queries the voters, and needs their permissions. `in step for` is how long a voter has been granting leases to',
    'every leader whose heartbeats it receives. A rolling update may restart the next voter once this reaches',
    '--promise.',
  ],
  examples: [
    'graft voters status',
    'graft voters status >/dev/null || alert    # exit code 0 only when all voters vote',
  ],
  flags: [{ title: 'The query', flags: TIMEOUT_FLAG }, ...POOL_TRANSPORT_FLAGS],
  exits: ['degraded', 'unreachable', 'unanswered'],
  async run(call) {
    const { flags, terminal, signal } = call;
    await using poolClient = await VoterClient.open(await createQueryDriver(call), undefined, call.signal);
    const reports = await poolClient.reports({ timeoutMs: readTimeoutFlag(flags), signal });
    const [missing, troubles] = [missingOf(reports), poolTroublesOf(reports)];
    const voters = reports.map(({ kind: _kind, asker: _asker, ...voter }) => voter);
    const backend = { voters, notInStep: [], missing, troubles };
    terminal.result({ voters, missing, troubles }, voterLines(backend, terminal));
    return SHOWN_AS[backendVerdict(backend).severity].exitCode;
  },
};
