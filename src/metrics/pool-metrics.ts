import type { GraftErrorCode } from '../base/errors.ts';
import type { VoterStatus } from '../pool/core/status.ts';
import type { MembershipStatus } from '../pool/member/status.ts';
import {
  errorSamples,
  type Reading,
  type RegistryLike,
  RegistryMetrics,
  type RegistryOptions,
} from './registry-metrics.ts';
import { registerScheduleMetrics, type WatchedSchedule } from './schedule-readings.ts';

type ErrorCounts = MembershipStatus['errors'];

/** The part of a `Voter` that the metrics read. */
export interface WatchedVoter {
  status(): VoterStatus & { readonly errors?: ErrorCounts };
}

/** The part of a `Pool`, which is one member, that the metrics read. */
export interface WatchedMember {
  status(): MembershipStatus;
}

const VOTER_READINGS: readonly Reading<VoterStatus>[] = [
  {
    name: 'graft_voter_votes',
    help: '1 if this voter votes; 0 until the first start is complete, and for half a second after a restart.',
    labels: ['voter'],
    read: ({ id, votes }) => [[{ voter: id }, Number(votes)]],
  },
  {
    name: 'graft_voter_in_step_seconds',
    help: 'How long this voter has been granting leases to every leader whose heartbeats it receives.',
    labels: ['voter'],
    read: ({ id, inStepMs = 0 }) => [[{ voter: id }, Math.max(0, inStepMs) / 1000]],
  },
  {
    name: 'graft_voter_membership',
    help: '1 for the current state: meeting (first start), joining (with a new directory), listed or replaced.',
    labels: ['voter', 'membership'],
    read: ({ id, membership }) => [[{ voter: id, membership }, 1]],
  },
  {
    name: 'graft_voter_list_size',
    help: 'The number of voters in the stored configuration; 0 until the first start is complete.',
    labels: ['voter'],
    read: ({ id, list }) => [[{ voter: id }, list?.seats.length ?? 0]],
  },
  {
    name: 'graft_voter_members',
    help: 'The number of pool members that this voter receives heartbeats from.',
    labels: ['voter', 'pool'],
    read: ({ id, pools }) => pools.map(({ pool, sessions }) => [{ voter: id, pool }, sessions]),
  },
  {
    name: 'graft_voter_elections',
    help: 'The number of elections in the pool that have a candidate.',
    labels: ['voter', 'pool'],
    read: ({ id, pools }) => pools.map(({ pool, elections }) => [{ voter: id, pool }, elections.length]),
  },
  {
    name: 'graft_voter_orphaned_elections',
    help: 'The number of elections in the pool whose last candidate is dead or drained.',
    labels: ['voter', 'pool'],
    read: ({ id, pools }) => pools.map(({ pool, orphaned = [] }) => [{ voter: id, pool }, orphaned.length]),
  },
  {
    name: 'graft_voter_led_elections',
    help: 'The number of elections in which this voter has granted a lease to a leader.',
    labels: ['voter', 'pool'],
    read: ({ id, pools }) =>
      pools.map(({ pool, elections }) => {
        return [{ voter: id, pool }, elections.filter(({ standsBy }) => standsBy?.leads === true).length];
      }),
  },
];

const MEMBER_READINGS: readonly Reading<MembershipStatus>[] = [
  {
    name: 'graft_pool_info',
    help: 'Always 1. The label has the version of graft-election that this member runs.',
    labels: ['pool', 'member', 'version'],
    read: ({ pool, name, version }) => [[{ pool, member: name, version }, 1]],
  },
  {
    name: 'graft_pool_voters',
    help: 'The number of voters that this member knows; 0 in a pool without voters, and until a voter has answered.',
    labels: ['pool', 'member'],
    read: ({ pool, name, voters }) => [[{ pool, member: name }, voters.length]],
  },
  {
    name: 'graft_pool_is_leader',
    help: '1 if this member leads the election and its lease is valid at the time of the scrape, else 0.',
    labels: ['pool', 'member', 'election'],
    read: ({ pool, name, elections, suspended = [] }) => {
      // A drained member keeps its series, or an election whose candidates are all drained would have none to alert on.
      const values = new Map(suspended.map((election) => [election, 0]));
      for (const { election, role } of elections) values.set(election, Number(role === 'leading'));
      return [...values].map(([election, value]) => [{ pool, member: name, election }, value]);
    },
  },
  {
    name: 'graft_pool_work_fails',
    help: "1 if this member's work for the election is failing or has failed, else 0.",
    labels: ['pool', 'member', 'election'],
    read: ({ pool, name, elections }) =>
      elections.map(({ election, work }) => {
        return [{ pool, member: name, election }, Number(work === 'failing' || work === 'failed')];
      }),
  },
];

const SCHEDULE_GROUP_READINGS = Object.entries({
  schedules: 'The number of schedules of the group that this member runs.',
  failing: 'How many of them have failed, are being retried, or are overdue, blocked or invalid.',
  paused: 'How many of them are paused.',
  waiting: 'How many of them are due, and wait because of the option concurrency.',
}).map(
  ([field, help]): Reading<MembershipStatus> => ({
    name: `graft_pool_schedule_group_${field}`,
    help,
    labels: ['pool', 'member', 'group'],
    read: ({ pool, name: member, schedules = [] }) =>
      schedules.flatMap(({ name: group, counts }) =>
        counts === undefined ? [] : [[{ pool, member, group }, counts[field as keyof typeof counts]] as const],
      ),
  }),
);

/** The codes that the alerting rules use. */
const VOTER_CODES: readonly GraftErrorCode[] = ['DUPLICATE_ID', 'FOREIGN_VOTER', 'LOG_WRITE_FAILED', 'INTERNAL'];
const MEMBER_CODES: readonly GraftErrorCode[] = [
  'FOREIGN_VOTER',
  'VOTERS_SILENT',
  'BUCKET_DIFFERS',
  'BUCKET_RECREATED',
  'BUCKET_UNFIT',
  'BUCKET_ONE_REPLICA',
  'BUCKET_SILENT',
  'INTERNAL',
];

const VOTER_ERRORS: Reading<ReturnType<WatchedVoter['status']>> = {
  name: 'graft_voter_errors_total',
  isCounter: true,
  help: 'Errors of this voter, by code.',
  labels: ['voter', 'code'],
  read: ({ id, errors = {} }) => errorSamples({ voter: id }, VOTER_CODES, errors),
};

const MEMBER_ERRORS: Reading<MembershipStatus> = {
  name: 'graft_pool_errors_total',
  isCounter: true,
  help: 'Errors of this member, by code.',
  labels: ['pool', 'member', 'code'],
  read: ({ pool, name, errors }) => errorSamples({ pool, member: name }, MEMBER_CODES, errors),
};

/** Prometheus metrics of the voters and members of pools in this process; docs/reference/metrics.md has the list. */
export class PoolMetrics<Registry extends RegistryLike> {
  readonly #registered: RegistryMetrics<Registry>;
  readonly #voters = new Set<WatchedVoter>();
  readonly #members = new Set<WatchedMember>();
  #statuses: readonly MembershipStatus[] | undefined;

  /** Takes the same options as `NodeMetrics`, and throws the same errors. */
  constructor(options: RegistryOptions<Registry>) {
    this.#registered = new RegistryMetrics(options);
    try {
      const voters = () => [...this.#voters].map((voter) => voter.status());
      const members = () => this.#readMembers();
      this.#registered.readAtScrape([...VOTER_READINGS, VOTER_ERRORS], voters);
      this.#registered.readAtScrape([...MEMBER_READINGS, ...SCHEDULE_GROUP_READINGS, MEMBER_ERRORS], members);
      registerScheduleMetrics(this.#registered, { prefix: 'graft_pool_schedule', labels: ['pool', 'member'] }, () =>
        members().flatMap(watchedSchedules),
      );
    } catch (error) {
      this.#registered.clear();
      throw error;
    }
  }

  /** Exports the voter's metrics until {@link forget} is called. */
  watchVoter(voter: WatchedVoter): this {
    this.#voters.add(voter);
    return this;
  }

  /** Exports the member's metrics until {@link forget} is called. */
  watchMember(pool: WatchedMember): this {
    this.#members.add(pool);
    return this;
  }

  /** Stops exporting the metrics of a voter or member. Call it after closing one. */
  forget(watched: WatchedVoter | WatchedMember): void {
    for (const voter of this.#voters) if (voter === watched) this.#voters.delete(voter);
    for (const member of this.#members) if (member === watched) this.#members.delete(member);
  }

  /** Stops watching, and removes the metrics from the registry. */
  close(): void {
    this.#voters.clear();
    this.#members.clear();
    this.#registered.clear();
  }

  /** All metrics of a scrape share one reading, since the status of a member visits each of its shards. */
  #readMembers(): readonly MembershipStatus[] {
    if (this.#statuses === undefined) queueMicrotask(() => (this.#statuses = undefined));
    this.#statuses ??= [...this.#members].map((member) => member.status());
    return this.#statuses;
  }
}

function watchedSchedules({ pool, name, elections, schedules }: MembershipStatus): readonly WatchedSchedule[] {
  if (schedules === undefined) return [];
  const led = new Set<string>(elections.filter(({ role }) => role === 'leading').map(({ election }) => election));
  return schedules.map((status) => ({
    owner: { pool, member: name },
    isLeader: led.has(status.name) || status.group !== undefined,
    status,
  }));
}
