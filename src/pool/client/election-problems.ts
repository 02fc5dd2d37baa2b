import type { NodeId } from '../../base/names.ts';
import type { ElectionName, Session } from '../core/ids.ts';
import {
  decodeMetadata,
  limitProfile,
  type MemberMetadata,
  type ReportedMember,
  UNFINISHED_WORK,
  type WorkFailure,
} from '../core/profile.ts';
import { givenElection } from '../core/shard-names.ts';
import { compareNames } from '../core/shards.ts';

/** The maximum number of problems in an overview. */
const MAX_PROBLEMS = 100;

export interface MemberOverview {
  readonly member: NodeId;
  readonly session: Session;
  /** The number of elections and shards that it leads. */
  readonly led: number;
  readonly isDraining: boolean;
  /** Some of the elections whose work should end and has not returned. Absent if there are none. */
  readonly unfinished?: readonly ElectionName[];
  /** Untrusted text. */
  readonly metadata: MemberMetadata;
}

/** An election or shard that has no leader, or whose work has failed recently. */
export interface ElectionProblem {
  readonly election: ElectionName;
  readonly isLeaderless: boolean;
  /** Whether the work on some member is backing off or making no progress. */
  readonly isFailing: boolean;
  readonly lastFailure: (Pick<WorkFailure, 'error' | 'agoMs'> & { readonly member: NodeId }) | undefined;
}

/** Merges the voters' reports of the members, sorted by name. Each count is the highest that any voter reports. */
export function mergeMembers(reported: readonly ReportedMember[]): readonly ReportedMember[] {
  const merged = new Map<Session, ReportedMember>();
  for (const each of reported) {
    const known = merged.get(each.session);
    const profile = known?.profile ?? (each.profile && limitProfile(each.profile));
    merged.set(each.session, { ...each, led: Math.max(each.led, known?.led ?? 0), profile });
  }
  return [...merged.values()].sort((one, other) => compareNames(one.member, other.member));
}

export function memberOverviewOf({ member, session, led, profile }: ReportedMember): MemberOverview {
  const unfinished = profile?.failures.filter(({ error }) => error === UNFINISHED_WORK) ?? [];
  return {
    member,
    session,
    led,
    isDraining: profile?.isDraining === true,
    ...(unfinished.length > 0 && { unfinished: unfinished.map(({ election }) => givenElection(election)) }),
    metadata: decodeMetadata(profile?.metadata),
  };
}

/** The most urgent first: those that are failing, then those without a leader, then past failures. */
export function problemsOf(
  leaderless: readonly ElectionName[],
  members: readonly ReportedMember[],
  wanted: ElectionName | undefined,
): readonly ElectionProblem[] {
  const problems = new Map<ElectionName, ElectionProblem>();
  for (const election of leaderless) {
    problems.set(election, { election, isLeaderless: true, isFailing: false, lastFailure: undefined });
  }
  for (const { member, profile } of members) {
    for (const { election, error, agoMs, isFailing } of profile?.failures ?? []) {
      if (error === UNFINISHED_WORK && !isFailing) continue;
      const known = problems.get(election);
      const isLatest = known?.lastFailure === undefined || agoMs < known.lastFailure.agoMs;
      problems.set(election, {
        election,
        isLeaderless: known?.isLeaderless === true,
        isFailing: isFailing || known?.isFailing === true,
        lastFailure: isLatest ? { member, error, agoMs } : known.lastFailure,
      });
    }
  }
  const rankOf = ({ isFailing, isLeaderless }: ElectionProblem) => (isFailing ? 0 : isLeaderless ? 1 : 2);
  return [...problems.values()]
    .filter(({ election }) => (wanted ?? election) === election)
    .sort((one, other) => rankOf(one) - rankOf(other) || compareNames(one.election, other.election))
    .slice(0, MAX_PROBLEMS);
}
