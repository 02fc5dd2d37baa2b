import { GraftError } from '../base/errors.ts';
import { untilAborted } from '../runtime/timeouts.ts';
import type { TriggerOutcome } from '../schedule/core/trigger.ts';
import { type DirectAccess, withoutLeader } from '../schedule/direct-access.ts';
import { electionsOf } from '../schedule/group-list.ts';
import { stillScheduled, type TriggerCall, type TriggerRoute, triggerOnLeader } from '../schedule/remote-trigger.ts';
import { type ElectionName, isElectionName } from './core/ids.ts';
import { splitShard } from './core/shards.ts';
import type { TriggerAddressee } from './trigger-sender.ts';
import type { MemberReport } from './wire/bucket-json.ts';
import type { PoolReport } from './wire/codec.ts';

/** What the running members take part in, whether they lead or not: one report of each member, or of each voter. */
export type CandidateReports = readonly (MemberReport | PoolReport)[];

/** A pool, as one of its members or an operator's client reaches it. */
export interface PoolRoute<Leader extends TriggerAddressee> extends Pick<TriggerRoute<Leader>, 'send'> {
  /** Continues "nobody leads schedule NAME". */
  readonly ifLeaderless: string;
  leaderOf(election: ElectionName): Promise<Leader | undefined>;
  candidates(): Promise<CandidateReports>;
  access(): DirectAccess;
  /** The server's error, if a missing permission explains why the record cannot be reached. */
  refusal?(): GraftError | undefined;
}

/** Sends a request to the leader of a schedule, or serves it from the record if that is safe. */
export function routeInPool<Leader extends TriggerAddressee>(
  pool: PoolRoute<Leader>,
  call: TriggerCall,
): Promise<TriggerOutcome> {
  const { schedule, command, signal } = call;
  const elections = electionsOf(schedule).filter(isElectionName);
  const findLeader = async (): Promise<Leader> => {
    for (const election of elections) {
      const leader = await untilAborted(pool.leaderOf(election), signal);
      if (leader !== undefined) return leader;
    }
    throw new GraftError('NO_LEADER', `nobody leads schedule ${schedule}${pool.ifLeaderless}`);
  };
  const bypass = async (error: GraftError): Promise<TriggerOutcome> => {
    // A schedule also has no leader during a handover, and while its members are drained.
    if (command === 'remove' && error.code === 'NO_LEADER') {
      const reports = await untilAborted(pool.candidates(), signal);
      const wanted = elections.find((election) => reports.some((report) => isWanted(report, election)));
      if (wanted === schedule) throw stillScheduled(schedule);
      // Only the shard's next owner can tell, so the call is repeated.
      const text = `schedule ${schedule} is not removed: nobody leads its shard, and perhaps an instance still has it`;
      if (wanted !== undefined) throw new GraftError('NO_LEADER', text);
    }
    return await withoutLeader(pool.access(), call, error).catch((failure: unknown) => {
      throw pool.refusal?.() ?? failure;
    });
  };
  return triggerOnLeader({ findLeader, send: pool.send, withoutLeader: bypass }, call);
}

function isWanted(report: MemberReport | PoolReport, name: ElectionName): boolean {
  const groups = 'groups' in report ? report.groups : report.spreads;
  if (report.elections.some(({ election }) => election === name)) return true;
  if (groups.some(({ group }) => group === splitShard(name)?.group)) return true;
  // A drained member has left its elections. Voters list those together with the elections of dead leaders.
  if ('groups' in report) {
    const { profile, schedules = [] } = report;
    return profile?.suspended?.includes(name) || schedules.some((each) => each.name === name && !each.counts);
  }
  const { members = [], orphaned = [] } = report;
  return orphaned.includes(name) && members.some(({ profile }) => profile?.isDraining);
}
