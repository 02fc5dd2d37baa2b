import { GraftError } from '../../base/errors.js';
import { STEP_DOWN_LIMIT_MS } from '../../client/cluster-client.js';
import { parseElectionName, parsePoolName } from '../../core/pool/ids.js';
import type { ElectionOverview } from '../../pool/client/pool-overview.js';
import { pause } from '../../runtime/timeouts.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit.js';
import { askingFlags, openClient } from '../flags/cluster-flags.js';
import { JETSTREAM_FLAGS, openPoolClient, POOL_FLAGS, POOL_TRANSPORT_FLAGS } from '../flags/pool-flags.js';
import { durationText } from '../text/time-text.js';

export const stepDownCommand: Command = {
  summary: 'makes the leader hand over',
  usage: '--cluster NAME [--to ID] [options]',
  details:
    'A planned handover: the work of the leader ends first, then another takes over within milliseconds. Only where the\n' +
    "leader's node was started with allowStepDown (graft run --allow-step-down).",
  examples: ['graft step-down --cluster reports', 'graft step-down --cluster reports --to b'],
  flags: [
    { title: 'What is asked', flags: { to: { value: 'ID', help: 'who leads next', default: "the leader's heir" } } },
    ...askingFlags(STEP_DOWN_LIMIT_MS, "how long the leader's work and the handover may take"),
  ],
  exits: ['noLeader', 'refused', 'unreachable', 'unanswered'],
  async run(call) {
    const { given, terminal, signal } = call;
    await using client = await openClient(call);
    const begunMs = performance.now();
    const { from, to, term } = await client.stepDown({
      to: given.text('to'),
      limitMs: given.durationMs('timeout'),
      signal,
    });
    const tookMs = Math.round(performance.now() - begunMs);
    if (terminal.json) terminal.value({ from, to, term, tookMs });
    else if (to === undefined) terminal.line(`${from} has stepped down; nobody was heard to lead yet`);
    else terminal.line(`${from} has handed over to ${to}, which leads term ${term} (${tookMs} ms)`);
    return to === undefined ? EXIT.noLeader : EXIT.done;
  },
};

/** The same as for `graft step-down` without --pool. */
const POOL_TIMEOUT_MS = 60_000;
const ANSWER_LIMIT_MS = 1_000;
const LOOK_EVERY_MS = 20;

export const poolStepDownCommand: Command = {
  summary: 'makes a member of a pool let others lead',
  usage: '--pool NAME --member NAME [--election NAME] [options]',
  details:
    'A planned handover: the work of the member ends first, then the next member leads within milliseconds. Later, the member\n' +
    'may lead again. This needs the permission of the service, and one more: to publish to graft-pool.NAME.member.*\n' +
    '(docs/guide/pools.md).',
  examples: ['graft step-down --pool orders --member orders-7d9f', 'graft step-down --pool orders --election nightly'],
  flags: [
    {
      title: 'What is asked',
      flags: {
        ...POOL_FLAGS,
        ...JETSTREAM_FLAGS,
        member: { value: 'NAME', help: 'the member that lets others lead', default: 'the leader of the election' },
        election: { value: 'NAME', help: 'the election', default: 'all that the member leads' },
        timeout: {
          value: 'TIME',
          help: 'how long the work and the handover may take',
          default: durationText(POOL_TIMEOUT_MS),
        },
      },
    },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['noLeader', 'unreachable', 'unanswered'],
  async run(call) {
    const { given, terminal, signal } = call;
    const pool = parsePoolName(given.required('pool'));
    const [member, named] = [given.text('member'), given.text('election')];
    const election = named === undefined ? undefined : parseElectionName(named);
    if (election === undefined) given.required('member');
    const limitMs = given.durationMs('timeout') ?? POOL_TIMEOUT_MS;
    await using poolClient = await openPoolClient(call, pool);
    const look = async () =>
      (await poolClient.overview(pool, { timeoutMs: Math.min(limitMs, ANSWER_LIMIT_MS), signal }, election)).elections;
    const isMeant = (each: ElectionOverview) =>
      each.leader !== undefined &&
      (member === undefined || each.leader === member) &&
      (election === undefined || each.election === election);
    const asked = (await look()).filter(isMeant);
    if (asked.length === 0) {
      throw new GraftError('NO_LEADER', `${member ?? 'nobody'} leads ${election ?? 'no election'} in pool ${pool}`);
    }
    const begunMs = performance.now();
    for (const { session = 0, election: name } of asked) poolClient.requestStepDown(pool, session, name);
    for (;;) {
      const now = await look();
      const successors = asked.flatMap(({ election: name, session }) =>
        now.filter((each) => each.election === name && each.leader !== undefined && each.session !== session),
      );
      const tookMs = Math.round(performance.now() - begunMs);
      if (successors.length === asked.length) {
        for (const [index, { election: name, leader: to, term }] of successors.entries()) {
          const from = asked[index]?.leader;
          if (terminal.json) terminal.value({ election: name, from, to, term, tookMs });
          else terminal.line(`${from} has handed ${name} over to ${to} (${tookMs} ms)`);
        }
        return EXIT.done;
      }
      if (poolClient.refusal !== undefined) throw poolClient.refusal;
      if (tookMs > limitMs) {
        throw new GraftError(
          'NO_ANSWER',
          `no other member leads ${asked.map((each) => each.election).join(', ')} after ${durationText(limitMs)}: the ` +
            'work may take longer, or there is no other member',
        );
      }
      await pause(LOOK_EVERY_MS, signal);
    }
  },
};
