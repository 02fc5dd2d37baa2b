import { GraftError } from '../../base/errors.ts';
import { describe, parseVoters } from '../../base/names.ts';
import { CHANGE_LIMIT_MS } from '../../client/cluster-members.ts';
import { ClusterClient } from '../../client/index.ts';
import type { GroupsCall, RemoteGroups, ShownGroup } from '../../client/remote-groups.ts';
import { parseGroupName } from '../../host/options.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT, UsageError } from '../exit.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import type { FlagValues } from '../flags/flags.ts';
import { groupDetailLines, groupListLines, moveProgressText, policyText } from '../text/placement-text.ts';
import { followOperation, type OperationProgress } from './progress.ts';

/** A poll that went to a host which has just died must not use up the time of the whole move. */
const POLL_LIMIT_MS = 10_000;

export const groupsCommand: Command = {
  summary: 'lists, shows and moves the groups of a cluster of hosts',
  usage: '[list | show GROUP | move GROUP] --cluster NAME [options]',
  details: [
    '  list   lists every group with its hosts. This is the default',
    "  show   shows a group's policy, target, members and zones, and what it is waiting for",
    '  move   gives a group --hosts or --copies, and prints its progress until it is there',
    '',
    'All three need a host whose driver has allowAdmin. Without a quorum of the hosts, list and show print what one host',
    'knows, and exit with 3. Without --timeout, move waits for as long as it makes progress.',
    'After Ctrl-C, --timeout or 60 s without progress, move exits with 10. The move continues: repeat the command to wait.',
    'Without a quorum, a host that has restarted may not list recent groups. docs/internals/formats.md describes the JSON.',
  ],
  examples: [
    'graft groups list --cluster shop',
    'graft groups show tenant-17 -c shop',
    'graft groups move tenant-17 --hosts a,d,e -c shop',
    'graft groups move tenant-17 --copies 3 -c shop',
    'graft groups list -c shop --json | jq ".groups[] | select(.waiting)"',
  ],
  flags: [
    {
      title: 'The group',
      flags: {
        hosts: { value: 'IDS', isList: true, help: 'for move: comma-separated hosts that become its voters' },
        copies: { value: 'N', help: 'for move: 1, 3 or 5 hosts that the cluster chooses and repairs' },
        from: { value: 'ID', help: 'the host to ask', default: 'the leader' },
      },
    },
    ...clusterClientFlags(CHANGE_LIMIT_MS, 'how long to wait for a response, or for a move'),
  ],
  exits: ['noLeader', 'refused', 'unreachable', 'unanswered'],
  takesWords: true,
  async run(call) {
    const { flags, terminal, signal } = call;
    const { name, policy } = readRequest(flags);
    await using client = await openClient(call);
    const [cluster, groups] = [flags.required('cluster'), ClusterClient.groups(client)];
    const limit = { from: flags.text('from'), limitMs: flags.durationMs('timeout') ?? CHANGE_LIMIT_MS, signal };
    if (name === undefined) {
      const list = await groups.list(limit);
      terminal.result({ cluster, ...list }, terminal.json ? [] : groupListLines(cluster, list, terminal));
      return list.isCurrent ? EXIT.done : EXIT.noLeader;
    }
    const group =
      policy === undefined ? await groups.show(name, limit) : await move(groups, { name, policy }, limit, call);
    terminal.result({ cluster, ...group }, groupDetailLines(group, terminal));
    return group.isCurrent ? EXIT.done : EXIT.noLeader;
  },
};

type Move = Pick<ShownGroup, 'name' | 'policy'>;

function readRequest(flags: FlagValues): Partial<Move> {
  const [verb = 'list', ...names] = flags.words;
  if (!['list', 'show', 'move'].includes(verb)) {
    throw new UsageError(`${describe(verb)} is not a verb of graft groups: give list, show or move`);
  }
  if (names.length !== (verb === 'list' ? 0 : 1)) {
    throw new UsageError(`graft groups ${verb} takes ${verb === 'list' ? 'no name' : 'the name of one group'}`);
  }
  const [hosts, copies] = [flags.list('hosts'), flags.text('copies')];
  if (verb !== 'move' && (hosts ?? copies) !== undefined)
    throw new UsageError('--hosts and --copies are for graft groups move');
  if (verb === 'list') return {};
  const name = parseGroupName(names[0]);
  if (verb === 'show') return { name };
  if ((hosts === undefined) === (copies === undefined)) {
    const hint = flags.typed('voters') === undefined ? '' : ' (--voters names the voters of the whole cluster)';
    throw new UsageError(`graft groups move needs either --hosts IDS or --copies N${hint}`);
  }
  if (hosts !== undefined) return { name, policy: { voters: parseVoters(hosts, '--hosts') } };
  if (!/^[135]$/.test(copies ?? '')) throw new UsageError(`--copies is ${describe(copies)}: give 1, 3 or 5`);
  return { name, policy: { copies: Number(copies) } };
}

async function move(
  groups: RemoteGroups,
  { name, policy }: Move,
  limit: GroupsCall,
  call: CommandCall,
): Promise<ShownGroup> {
  const what = `the move of group ${describe(name)}`;
  let group = await groups.move(name, policy, limit).catch((error: unknown) => {
    throw call.signal.aborted
      ? new GraftError('OUTCOME_UNKNOWN', `${what} may have begun: see graft groups show`)
      : error;
  });
  const isReplaced = (): boolean => policyText(group.policy) !== policyText(policy);
  const poll = async (): Promise<OperationProgress | 'done' | undefined> => {
    // Only the group's leader knows how far a new copy is, and only its members know the leader.
    const prefer = group.leader ?? group.members.find(({ role, isReachable }) => role === 'voter' && isReachable)?.id;
    const now = await groups.show(name, { ...limit, limitMs: Math.min(limit.limitMs, POLL_LIMIT_MS), prefer });
    if (!now.isCurrent) return undefined;
    group = now;
    return group.isAtTarget || isReplaced() ? 'done' : { text: moveProgressText(group), json: group };
  };
  const advice = (): string => 'It goes on: follow it with graft groups show, or cancel it by moving the group back';
  await followOperation({ name: what, advice, poll }, call);
  if (isReplaced()) throw new GraftError('BUSY', `${what} was replaced by another one, to ${policyText(group.policy)}`);
  return group;
}
