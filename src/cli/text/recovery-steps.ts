import type { NodeId } from '../../base/names.ts';
import type { Recovery } from '../../replica/index.ts';
import { quoted } from '../../storage/files/denied-access.ts';

/**
 * The steps that follow `graft force-new-cluster` and `graft snapshot restore` (docs/operations/recovery.md). The other nodes
 * get `--join` and no `--voters`, with which they cannot found a second cluster, in whatever order they start.
 */
export function recoverySteps(recovery: Recovery, directory: string): readonly string[] {
  const { name, id, formerMembers, formerAddresses = {}, formerLearners = [], groups } = recovery;
  const listed = formerMembers.length === 0 ? '' : ` (${formerMembers.join(', ')})`;
  const stop = `1. Stop all members of the old cluster${listed}, unless it has another name. If ${id} finds it working, ${id} is held and does not lead.`;
  const moveAway = '3. Move the directories of the other nodes away, and keep them until the cluster works.';
  const addresses = new Map(Object.entries(formerAddresses));
  const join = addresses.has(id) ? `join: ['${addresses.get(id)}']` : `join (true over NATS, or the URL of ${id})`;
  if (groups !== undefined) {
    return [
      stop,
      `2. Start ${id} on this directory.`,
      `${moveAway} Start them with ${join}, and without cluster.voters.`,
    ];
  }

  const urlOf = (node: NodeId): string => quoted(addresses.get(node) ?? `URL_OF_${node}`);
  const command = (node: NodeId, flags: string): string => {
    const address = addresses.size > 0 ? ` --address ${urlOf(node)}` : '';
    return `     graft kv --cluster ${name} --id ${node}${address} ${flags}`;
  };
  const others = formerMembers.filter((other) => other !== id);
  const joinAll = (target: string): readonly string[] =>
    others.map((other) =>
      command(other, `--dir DIR --join ${target}${formerLearners.includes(other) ? ' --learner' : ''}`),
    );
  // Nodes that use NATS or --peers announce no address, so the log does not tell the two apart.
  const joins =
    addresses.size > 0
      ? joinAll(urlOf(id))
      : ['   Over NATS:', ...joinAll('nats'), '   With --peers:', ...joinAll(urlOf(id))];
  const options = formerMembers.includes(id) ? 'its usual options' : `cluster.voters: ['${id}']`;
  return [
    'The flags and commands in steps 2 and 3 are for graft kv. If the data is from your own program, see below.',
    stop,
    // Its usual flags tell a former member where to look for the old cluster.
    ...(formerMembers.includes(id)
      ? [`2. Start ${id} with --cluster ${name} --dir ${quoted(directory)} and its usual flags.`]
      : [`2. Start ${id}:`, command(id, `--dir ${quoted(directory)} --voters ${id}`)]),
    ...(others.length === 0
      ? ['3. Start any further nodes with empty directories and --join, and without --voters.']
      : [`${moveAway} Start them without --voters or GRAFT_VOTERS:`, ...joins]),
    '4. Run graft status until it lists all nodes, and either exits with 0 or reports only problems of your jobs.',
    "Fill in the words in capitals, and keep each node's other flags, such as --serve, --server, --peers and credentials.",
    '',
    'If the data is from your own program, start that program instead of graft kv:',
    `- In step 2, start ${id} on this directory, with cluster.name: '${name}' and ${options}.`,
    `- In step 3, start the others on empty directories, with ${join}, and without cluster.voters.`,
  ];
}
