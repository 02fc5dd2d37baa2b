import { GraftError } from '../../base/errors.ts';
import { describe, parseNodeId } from '../../base/names.ts';
import { CHANGE_LIMIT_MS } from '../../client/cluster-members.ts';
import type { ClusterClient } from '../../client/index.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT, UsageError } from '../exit.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import type { FlagValues } from '../flags/flags.ts';
import { memberLines } from '../text/cluster-text.ts';
import { removeHosts } from './host-removal.ts';

const VERBS = ['add', 'update', 'promote', 'demote', 'remove'] as const;

export const membersCommand: Command = {
  summary: 'lists and changes the members of a cluster of replicas',
  usage: '[add | update | promote | demote | remove  ID...] --cluster NAME [options]',
  details: [
    'Without a verb, lists the members. A new node needs no command: start it with --join. The verbs are:',
    '  remove    removes members for good. A leader hands over first, and a host gives up its groups',
    '  promote   makes learners voters, once they have caught up',
    '  demote    makes voters learners',
    '  add       reserves ids, or lets removed ones come back',
    '  update    sets the --address of a member',
    '',
    'A change needs a member with --allow-admin, can be repeated, and is rejected if it would cost the quorum.',
    'The removal of a host prints its progress. Without --timeout, it waits for as long as there is some.',
    'Progress counts whole copies of groups, so give --timeout if one copy takes over a minute. After exit code 10 the',
    'removal continues: repeat the command to keep waiting.',
    'See docs/operations/membership.md.',
  ],
  examples: [
    'graft members --cluster flags',
    'graft members remove d e -c flags --endpoints http://a:7400 --secret-file secret',
    'graft members -c flags --json | jq ".members[].role"',
  ],
  flags: [
    {
      title: 'The member',
      flags: {
        address: { value: 'URL', help: 'for add and update: its address over HTTP or gRPC' },
        learner: { help: 'for add: it stays a learner' },
      },
    },
    ...clusterClientFlags(CHANGE_LIMIT_MS, 'how long to wait for each change'),
  ],
  exits: ['noLeader', 'refused', 'unreachable', 'unanswered'],
  takesWords: true,
  async run(call) {
    const change = readChange(call.flags);
    await using client = await openClient(call);
    if (change !== undefined) await apply(change, client, call);
    const status = await client.status({ signal: call.signal });
    const { cluster, leader, members, nodes } = status;
    if (members === undefined && change === undefined) {
      if (nodes.length === 0) throw new GraftError('DRIVER_FAILED', `no node of cluster ${cluster} answers`);
      throw new GraftError('UPGRADE_NEEDED', `${cluster} is not a cluster of replicas, or its leader does not answer`);
    }
    call.terminal.result({ cluster, leader, members }, memberLines(status, call.terminal));
    return leader === undefined && change === undefined ? EXIT.noLeader : EXIT.done;
  },
};

interface Change {
  readonly verb: (typeof VERBS)[number];
  readonly ids: readonly string[];
}

function readChange(flags: FlagValues): Change | undefined {
  const [word, ...words] = flags.words;
  const verb = VERBS.find((each) => each === word);
  if (word !== undefined && verb === undefined) {
    throw new UsageError(`${describe(word)} is not a verb of graft members: give ${VERBS.join(', ')}, or none`);
  }
  if (flags.switch('learner') && verb !== 'add') throw new UsageError('--learner is for graft members add');
  const address = verb === 'update' ? flags.required('address') : flags.text('address');
  if (address !== undefined && ((verb !== 'add' && verb !== 'update') || words.length > 1)) {
    throw new UsageError('--address is for graft members add and update, with one id');
  }
  if (verb === undefined) return undefined;
  if (words.length === 0) throw new UsageError(`graft members ${verb} needs the id of a member`);
  return { verb, ids: words.map((id) => parseNodeId(id, 'an id')) };
}

async function apply({ verb, ids }: Change, client: ClusterClient, call: CommandCall): Promise<void> {
  const { flags, signal } = call;
  const { members } = client;
  const limit = { limitMs: flags.durationMs('timeout'), signal };
  // Single replicas report no progress.
  if (verb === 'remove' && (await client.status({ signal })).nodes.some(({ groups }) => groups?.hosts)) {
    return await removeHosts(client, ids, call);
  }
  // In one request, since the leader chooses a safe order.
  if (verb === 'remove') return await members.remove(ids, limit);
  const role = flags.switch('learner') ? 'learner' : 'voter';
  for (const id of ids) {
    if (verb === 'add') await members.add(id, { ...limit, role, address: flags.text('address') });
    else if (verb === 'update') await members.update(id, { ...limit, address: flags.required('address') });
    else await members[verb](id, limit);
  }
}
