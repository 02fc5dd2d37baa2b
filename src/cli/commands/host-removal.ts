import { GraftError } from '../../base/errors.ts';
import type { ClusterClient, GroupsStatus } from '../../client/index.ts';
import type { CommandCall } from '../command.ts';
import { followOperation, type OperationProgress } from './progress.ts';

/**
 * Removes hosts, which takes as long as moving their copies. The request times out before that, so this follows the status.
 * It never repeats the request, which would restart a removal that another operator has cancelled.
 */
export async function removeHosts(client: ClusterClient, ids: readonly string[], call: CommandCall): Promise<void> {
  const name = `the removal of ${ids.join(', ')}`;
  const ended = new AbortController();
  let reply: 'done' | { readonly error: unknown } | undefined;
  let hasBegun = false;
  void client.members.remove(ids, { limitMs: call.flags.durationMs('timeout'), signal: ended.signal }).then(
    () => {
      reply = 'done';
    },
    (error: unknown) => {
      reply = { error };
    },
  );
  let failure: unknown;
  const poll = async (): Promise<OperationProgress | 'done' | undefined> => {
    const before = reply;
    if (before === 'done') return before;
    if (before !== undefined && !mayGoOn(before.error)) return fail(before.error);
    const { leader, nodes, members } = await client.status({ signal: call.signal });
    const { groups, replica } = nodes.find(({ id }) => id === leader) ?? {};
    if (groups === undefined || members === undefined) return undefined;
    const remaining = members.map(({ id }) => id).filter((id) => ids.includes(id));
    if (groups.retiring.some((id) => ids.includes(id))) {
      hasBegun = true;
      return progressOf(ids, groups);
    }
    if (before === undefined && !hasBegun) return undefined;
    if (remaining.length === 0) return 'done';
    // A leader that has just restarted may not have applied the removal yet.
    if (replica?.appliedIndex !== replica?.lastIndex) return undefined;
    const text = `the removal of ${remaining.join(', ')} has been cancelled by adding the host again, or because no other voting host would have remained`;
    return fail(hasBegun ? new GraftError('OUTCOME_UNKNOWN', text) : before?.error);
  };
  // Thrown from a poll, the error of the request could be taken for a transient one.
  const fail = (error: unknown): 'done' => {
    failure = error;
    return 'done';
  };
  const advice = (): string => {
    const error = typeof reply === 'object' ? reply.error : undefined;
    // It names the groups in the way, and has the same advice.
    if (error instanceof GraftError && error.code === 'OUTCOME_UNKNOWN')
      return `See graft groups list. Earlier, the host answered: ${error.message}`;
    return (
      `It ${hasBegun ? 'goes' : 'may go'} on, so keep a working host running, and repeat this to wait. graft groups list shows ` +
      'what the groups are waiting for, and graft members add cancels it'
    );
  };
  await followOperation({ name, advice, poll }, call).finally(() => ended.abort());
  if (failure !== undefined) throw failure;
}

function mayGoOn(error: unknown): boolean {
  return error instanceof GraftError && (error.code === 'OUTCOME_UNKNOWN' || error.code === 'NO_ANSWER');
}

function progressOf(removing: readonly string[], { hosts = [], moving = 0 }: GroupsStatus): OperationProgress {
  const copiesLeft = hosts.reduce((sum, { id, copies }) => sum + (removing.includes(id) ? copies : 0), 0);
  const copies = `${copiesLeft} ${copiesLeft === 1 ? 'copy' : 'copies'}`;
  return {
    text: `removing ${removing.join(', ')}: ${copies} left, ${moving} moving`,
    json: { removing, copiesLeft, moving },
  };
}
