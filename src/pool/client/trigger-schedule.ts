import { GraftError } from '../../base/errors.ts';
import { systemClock } from '../../runtime/clock.ts';
import type { ListedSchedules } from '../../schedule/core/schedule-json.ts';
import type { TriggerOutcome } from '../../schedule/core/trigger.ts';
import { listSchedules, withoutLeader } from '../../schedule/direct-access.ts';
import { electionsOf } from '../../schedule/group-list.ts';
import { stillScheduled, type TriggerCall, triggerOnLeader } from '../../schedule/remote-trigger.ts';
import { isElectionName, type PoolName } from '../core/ids.ts';
import { type TriggerAddressee, TriggerSender } from '../trigger-sender.ts';
import type { PoolClient } from './pool-client.ts';
import type { PoolOverview } from './pool-overview.ts';

const QUERY_TIMEOUT_MS = 1_000;

/** Does what `Pool.trigger` and `Pool.schedules` do, from outside the pool. */
export async function triggerInPool(client: PoolClient, pool: PoolName, call: TriggerCall): Promise<TriggerOutcome> {
  const { schedule, command, signal } = call;
  const query = { timeoutMs: Math.min(call.timeoutMs, QUERY_TIMEOUT_MS), signal };
  const sender = new TriggerSender(client, call);
  client.onTriggerResponse = (response) => sender.receive(response);
  let hasSeenElection = false;
  let overview: PoolOverview | undefined;
  const names = (): string[] => (overview?.schedules ?? []).filter(({ counts }) => !counts).map(({ name }) => name);
  const findLeader = async (): Promise<TriggerAddressee> => {
    for (const election of electionsOf(schedule).filter(isElectionName)) {
      overview = await client.overview(pool, query, election);
      const found = overview.elections.find((each) => each.election === election);
      hasSeenElection ||= found !== undefined;
      if (found?.leader !== undefined && found.session !== undefined) {
        return { member: found.leader, session: found.session, term: found.term };
      }
      if (found !== undefined || overview.memberCount === 0) break;
    }
    throw new GraftError('NO_LEADER', `nobody leads schedule ${schedule} in pool ${pool}: see graft status`);
  };
  const bypass = async (error: GraftError): Promise<TriggerOutcome> => {
    // The overview has all schedules, except those of a drained member, which has left its elections.
    const hasDrained = overview?.members.some(({ isDraining }) => isDraining) === true;
    const isWanted = hasSeenElection || names().includes(schedule);
    if (command === 'remove' && error.code === 'NO_LEADER' && isWanted) throw stillScheduled(schedule);
    const isComplete = Boolean(overview?.memberCount) && !hasDrained;
    const access = { bucket: client.records, names: () => (hasSeenElection ? [schedule] : names()), isComplete };
    return await withoutLeader(access, call, error).catch((failure: unknown) => {
      throw client.refusal ?? failure;
    });
  };
  return await triggerOnLeader(
    { findLeader, send: (leader, request) => sender.send(leader, request), withoutLeader: bypass },
    call,
  );
}

/** Does what `Pool.schedules.list` does. */
export async function listInPool(client: PoolClient, pool: PoolName, signal: AbortSignal): Promise<ListedSchedules> {
  const { schedules = [], omittedSchedules = 0 } = await client.overview(pool, { timeoutMs: QUERY_TIMEOUT_MS, signal });
  if (client.records === undefined) return { schedules, omittedSchedules };
  const all = await listSchedules(schedules, client.records, { clock: systemClock, signal }).catch((error: unknown) => {
    throw client.refusal ?? error;
  });
  // A group with a store of its own has no records here, so only then does its summary stay.
  const hasRecords = (group: string): boolean =>
    all.some(({ name, runs }) => runs !== undefined && name.startsWith(`${group}.`));
  return { schedules: all.filter(({ name, counts }) => counts === undefined || !hasRecords(name)) };
}
