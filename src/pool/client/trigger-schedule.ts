import { systemClock } from '../../runtime/clock.ts';
import type { ListedSchedules } from '../../schedule/core/schedule-json.ts';
import type { TriggerOutcome } from '../../schedule/core/trigger.ts';
import { listSchedules } from '../../schedule/direct-access.ts';
import type { TriggerCall } from '../../schedule/remote-trigger.ts';
import type { PoolName } from '../core/ids.ts';
import { type PoolRoute, routeInPool } from '../schedule-router.ts';
import { type TriggerAddressee, TriggerSender } from '../trigger-sender.ts';
import type { PoolClient } from './pool-client.ts';
import type { PoolOverview } from './pool-overview.ts';

const QUERY_TIMEOUT_MS = 1_000;

/** Does what `Pool.trigger` and `Pool.schedules` do, from outside the pool. */
export async function triggerInPool(client: PoolClient, pool: PoolName, call: TriggerCall): Promise<TriggerOutcome> {
  const { schedule, signal } = call;
  const query = { timeoutMs: Math.min(call.timeoutMs, QUERY_TIMEOUT_MS), signal };
  const sender = new TriggerSender(client, call);
  client.onTriggerResponse = (response) => sender.receive(response);
  let hasSeenElection = false;
  let overview: PoolOverview | undefined;
  const find = (name: string) => overview?.elections.find(({ election }) => election === name);
  const names = (): string[] => (overview?.schedules ?? []).filter(({ counts }) => !counts).map(({ name }) => name);
  const route: PoolRoute<TriggerAddressee> = {
    ifLeaderless: ` in pool ${pool}: see graft status`,
    async leaderOf(election) {
      // A query for the shard could take another second.
      if (election !== schedule && (find(schedule) !== undefined || overview?.memberCount === 0)) return undefined;
      overview = await client.overview(pool, query, election);
      const { leader: member, session, term } = find(election) ?? {};
      hasSeenElection ||= term !== undefined;
      return member === undefined || session === undefined || term === undefined
        ? undefined
        : { member, session, term };
    },
    send: (leader, request) => sender.send(leader, request),
    refusal: () => client.refusal,
    candidates: async () => client.candidates,
    access: () => ({
      bucket: client.records,
      names: () => (hasSeenElection ? [schedule] : names()),
      // The overview has all schedules, except those of a drained member, which has left its elections.
      isComplete: Boolean(overview?.memberCount) && !overview?.members.some(({ isDraining }) => isDraining),
    }),
  };
  return await routeInPool(route, call);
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
