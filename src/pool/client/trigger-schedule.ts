import { GraftError } from '../../base/errors.js';
import { type TriggerCall, triggerOnLeader } from '../../schedule/remote-trigger.js';
import { type PoolName, parseElectionName } from '../core/ids.js';
import { type TriggerAddressee, TriggerSender } from '../trigger-sender.js';
import type { PoolClient } from './pool-client.js';
import type { PoolOverview } from './pool-overview.js';

const QUERY_TIMEOUT_MS = 1_000;
const MAX_NAMED = 10;

/** Does what `Pool.trigger` does, from outside the pool. */
export async function triggerInPool(client: PoolClient, pool: PoolName, call: TriggerCall): Promise<Date> {
  const election = parseElectionName(call.schedule);
  const query = { timeoutMs: Math.min(call.timeoutMs, QUERY_TIMEOUT_MS), signal: call.signal };
  const sender = new TriggerSender(client, call);
  client.onTriggerResponse = (response) => sender.receive(response);
  let hasSeenLeader = false;
  const findLeader = async (): Promise<TriggerAddressee> => {
    const overview = await client.overview(pool, query, election);
    const found = overview.elections.find((each) => each.election === election);
    if (found?.leader !== undefined && found.session !== undefined) {
      hasSeenLeader = true;
      return { member: found.leader, session: found.session, term: found.term };
    }
    if (found === undefined && !hasSeenLeader) checkName(overview, election);
    throw new GraftError('NO_LEADER', `nobody leads schedule ${election} in pool ${pool}: see graft status`);
  };
  return await triggerOnLeader({ findLeader, send: (leader, request) => sender.send(leader, request) }, call);
}

/** A drained member has left its elections, so it may have a schedule that nobody lists. */
function checkName({ pool, memberCount, members, schedules = [] }: PoolOverview, schedule: string): void {
  const names = schedules.map(({ name }) => name);
  if (memberCount === 0 || members.some(({ isDraining }) => isDraining) || names.includes(schedule)) return;
  const more = names.length > MAX_NAMED ? ' and more' : '';
  const known = names.length === 0 ? 'see graft status' : `it has ${names.slice(0, MAX_NAMED).join(', ')}${more}`;
  throw new GraftError('INVALID_OPTION', `pool ${pool} has no schedule ${schedule}: ${known}`);
}
