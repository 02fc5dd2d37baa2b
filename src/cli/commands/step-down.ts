import { GraftError } from '../../base/errors.ts';
import { parseNodeId } from '../../base/names.ts';
import { STEP_DOWN_LIMIT_MS } from '../../client/cluster-client.ts';
import { queryByGivenName } from '../../pool/client/given-names.ts';
import type { PoolClient, QueryOptions } from '../../pool/client/pool-client.ts';
import type { ElectionOverview } from '../../pool/client/pool-overview.ts';
import { type PoolName, parsePoolName } from '../../pool/core/ids.ts';
import { MAX_UNFINISHED } from '../../pool/core/profile.ts';
import { parseGivenElection, storedElections } from '../../pool/core/shard-names.ts';
import { pause } from '../../runtime/timeouts.ts';
import type { Command } from '../command.ts';
import { EXIT } from '../exit.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import { BUCKET_FLAGS, openPoolClient, POOL_FLAGS, POOL_TRANSPORT_FLAGS } from '../flags/pool-flags.ts';
import { durationText } from '../text/time-text.ts';

export const stepDownCommand: Command = {
  summary: 'makes the leader hand over',
  usage: '--cluster NAME [--to ID] [options]',
  details: [
    "A planned leadership transfer: the leader's work ends first, then another node takes over within milliseconds.",
    'The leader must have been started with allowStepDown (graft run --allow-step-down).',
  ],
  examples: ['graft step-down --cluster reports', 'graft step-down --cluster reports --to b'],
  flags: [
    {
      title: 'The handover',
      flags: { to: { value: 'ID', help: 'the node to lead next', default: "the leader's designated successor" } },
    },
    ...clusterClientFlags(STEP_DOWN_LIMIT_MS, "how long to wait for the leader's work to end and for the handover"),
  ],
  exits: ['noLeader', 'refused', 'unreachable', 'unanswered'],
  async run(call) {
    const { flags, terminal, signal } = call;
    await using client = await openClient(call);
    const begunMs = performance.now();
    const { from, to, term } = await client.stepDown({
      to: flags.text('to'),
      limitMs: flags.durationMs('timeout'),
      signal,
    });
    const tookMs = Math.round(performance.now() - begunMs);
    terminal.result({ from, to, term, tookMs }, [
      to === undefined
        ? `${from} has stepped down; no new leader is known yet`
        : `${from} has handed over to ${to}, which leads term ${term} (${tookMs} ms)`,
    ]);
    return to === undefined ? EXIT.noLeader : EXIT.done;
  },
};

/** The same as for `graft step-down` without --pool. */
const POOL_TIMEOUT_MS = 60_000;
const QUERY_TIMEOUT_MS = 1_000;
const POLL_MS = 20;
const WORK_POLL_MS = 200;

export const poolStepDownCommand: Command = {
  summary: 'makes a member of a pool hand over',
  usage: '--pool NAME --member NAME [--election NAME] [options]',
  details: [
    "A planned leadership transfer: the member's work ends first, then the next member takes over within",
    "milliseconds. The member may lead again later. This needs the service's permissions, plus permission to publish",
    'to graft-pool.NAME.member.* (see docs/reference/nats.md).',
  ],
  examples: ['graft step-down --pool orders --member orders-7d9f', 'graft step-down --pool orders --election nightly'],
  flags: [
    {
      title: 'The handover',
      flags: {
        ...POOL_FLAGS,
        ...BUCKET_FLAGS,
        member: { value: 'NAME', help: 'the member that hands over', default: 'the leader of the election' },
        election: { value: 'NAME', help: 'the election', default: 'all that the member leads' },
        timeout: {
          value: 'TIME',
          help: 'how long to wait for the work to end and for the handover',
          default: durationText(POOL_TIMEOUT_MS),
        },
      },
    },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['noLeader', 'unreachable', 'unanswered'],
  async run(call) {
    const { flags, terminal, signal } = call;
    const pool = parsePoolName(flags.required('pool'));
    const [member, named] = [flags.text('member'), flags.text('election')];
    const election = named === undefined ? undefined : parseGivenElection(named);
    if (election === undefined) flags.required('member');
    const limitMs = flags.durationMs('timeout') ?? POOL_TIMEOUT_MS;
    await using poolClient = await openPoolClient(call, pool);
    const query = { timeoutMs: Math.min(limitMs, QUERY_TIMEOUT_MS), signal };
    const poll = async () =>
      (await queryByGivenName((stored) => poolClient.overview(pool, query, stored), election)).elections;
    const isSelected = (each: ElectionOverview) =>
      each.leader !== undefined &&
      (member === undefined || each.leader === member) &&
      (election === undefined || each.election === election);
    const selected = (await poll()).filter(isSelected);
    if (selected.length === 0) {
      throw new GraftError('NO_LEADER', `${member ?? 'nobody'} leads ${election ?? 'no election'} in pool ${pool}`);
    }
    const begunMs = performance.now();
    for (const { session = 0, election: name } of selected) {
      // The member resolves a name that can mean two elections.
      const [stored = name] = storedElections(name);
      poolClient.requestStepDown(pool, session, stored);
    }
    for (;;) {
      const now = await poll();
      const successors = selected.flatMap(({ election: name, session }) =>
        now.filter((each) => each.election === name && each.leader !== undefined && each.session !== session),
      );
      const tookMs = Math.round(performance.now() - begunMs);
      if (successors.length === selected.length) {
        if (!(await untilWorkEnds(poolClient, selected, { pool, query, begunMs, limitMs }))) {
          terminal.note(`graft: ${selected[0]?.leader} does not report, so it is unknown whether its work has ended`);
        }
        for (const [index, { election: name, leader: to, term }] of successors.entries()) {
          const from = selected[index]?.leader;
          terminal.result({ election: name, from, to, term, tookMs }, [
            `${from} has handed ${name} over to ${to} (${tookMs} ms)`,
          ]);
        }
        return EXIT.done;
      }
      if (poolClient.refusal !== undefined) throw poolClient.refusal;
      if (tookMs > limitMs) {
        throw new GraftError(
          'NO_ANSWER',
          `no other member leads ${selected.map((each) => each.election).join(', ')} after ${durationText(limitMs)}: the ` +
            'work may take longer, or there is no other member',
        );
      }
      await pause(POLL_MS, signal);
    }
  },
};

interface WorkWait {
  readonly pool: PoolName;
  readonly query: QueryOptions;
  readonly begunMs: number;
  readonly limitMs: number;
}

/**
 * Waits for the work of a member that has handed these elections over. It does so after `drainTimeoutMs` at the latest,
 * even if the work still runs.
 * @returns false if the member does not report at all. That is no failure, since a service may exit when it is deposed.
 * @throws GraftError `NO_ANSWER` at the timeout.
 */
async function untilWorkEnds(
  client: PoolClient,
  handedOver: readonly ElectionOverview[],
  { pool, query, begunMs, limitMs }: WorkWait,
): Promise<boolean> {
  const member = parseNodeId(handedOver[0]?.leader);
  const elections = new Set(handedOver.map(({ election }) => election));
  // A restarted member has the same name, but knows nothing of this work.
  const sessions = new Set(handedOver.map(({ session }) => session));
  let running: readonly string[] = [];
  for (;;) {
    const { members } = await client.overview(pool, { ...query, member });
    const selected = members.filter(({ session }) => sessions.has(session));
    const unfinished = selected.flatMap((each) => each.unfinished ?? []);
    // A full list may omit the elections in question. A silent member's work is as it was last reported.
    const isFull = unfinished.length >= MAX_UNFINISHED;
    if (selected.length > 0) running = unfinished.filter((election) => isFull || elections.has(election));
    if (running.length === 0) return selected.length > 0;
    if (performance.now() - begunMs > limitMs) {
      const text = `${member} has handed over, but its work on ${running.join(', ')} still runs after ${durationText(limitMs)}`;
      throw new GraftError('NO_ANSWER', `${text}: graft status shows it until it ends`);
    }
    await pause(WORK_POLL_MS, query.signal);
  }
}
