import type { GraftErrorCode } from '../base/errors.js';
import type { VoterStatus } from '../core/pool/status.js';
import type { MembershipStatus } from '../pool/member/status.js';
import {
  type GaugeLike,
  type Labels,
  type RegistryLike,
  RegistryMetrics,
  type RegistryOptions,
} from './registry-metrics.js';

type ErrorCounts = MembershipStatus['errors'];

/** The part of a `Voter` that the metrics read. */
export interface WatchedVoter {
  status(): VoterStatus & { readonly errors?: ErrorCounts };
}

/** The part of a `Pool`, which is one member, that the metrics read. */
export interface WatchedMember {
  status(): MembershipStatus;
}

/** One value of a metric, with its labels. */
type Sample = readonly [labels: Labels, value: number];

interface PoolReading<Status> {
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly read: (status: Status) => readonly Sample[];
}

const VOTER_READINGS: readonly PoolReading<VoterStatus>[] = [
  {
    name: 'graft_voter_votes',
    help: '1 while this voter votes; 0 before all have met, and for half a second after its start.',
    labels: ['voter'],
    read: ({ id, votes }) => [[{ voter: id }, Number(votes)]],
  },
  {
    name: 'graft_voter_in_step_seconds',
    help: 'For how long this voter has been standing by every leader that it hears.',
    labels: ['voter'],
    read: ({ id, inStepMs = 0 }) => [[{ voter: id }, Math.max(0, inStepMs) / 1000]],
  },
  {
    name: 'graft_voter_membership',
    help: '1 for the present one: meeting, joining (it takes a seat with a new directory), listed, or replaced.',
    labels: ['voter', 'membership'],
    read: ({ id, membership }) => [[{ voter: id, membership }, 1]],
  },
  {
    name: 'graft_voter_list_size',
    help: 'How many voters there are, by the list that all have written; 0 before they have met.',
    labels: ['voter'],
    read: ({ id, list }) => [[{ voter: id }, list?.seats.length ?? 0]],
  },
  {
    name: 'graft_voter_members',
    help: 'How many members of the pool this voter hears.',
    labels: ['voter', 'pool'],
    read: ({ id, pools }) => pools.map(({ pool, sessions }) => [{ voter: id, pool }, sessions]),
  },
  {
    name: 'graft_voter_elections',
    help: 'How many elections of the pool some member takes part in.',
    labels: ['voter', 'pool'],
    read: ({ id, pools }) => pools.map(({ pool, elections }) => [{ voter: id, pool }, elections.length]),
  },
  {
    name: 'graft_voter_led_elections',
    help: 'In how many of them this voter stands by somebody who leads.',
    labels: ['voter', 'pool'],
    read: ({ id, pools }) =>
      pools.map(({ pool, elections }) => {
        return [{ voter: id, pool }, elections.filter(({ standsBy }) => standsBy?.leads === true).length];
      }),
  },
];

const MEMBER_READINGS: readonly PoolReading<MembershipStatus>[] = [
  {
    name: 'graft_pool_voters',
    help: 'The number of voters that this member knows; 0 on JetStream, and until a voter has answered.',
    labels: ['pool', 'member'],
    read: ({ pool, name, voters }) => [[{ pool, member: name }, voters.length]],
  },
  {
    name: 'graft_pool_is_leader',
    help: '1 while this member leads the election, by the clock at the scrape; 0 otherwise.',
    labels: ['pool', 'member', 'election'],
    read: ({ pool, name, elections }) =>
      elections.map(({ election, role }) => [{ pool, member: name, election }, Number(role === 'leading')]),
  },
  {
    name: 'graft_pool_work_fails',
    help: '1 while the work of this member for the election fails, or has failed; 0 otherwise.',
    labels: ['pool', 'member', 'election'],
    read: ({ pool, name, elections }) =>
      elections.map(({ election, work }) => {
        return [{ pool, member: name, election }, Number(work === 'failing' || work === 'failed')];
      }),
  },
];

/**
 * The codes that alerts ask for. They are exported as 0 from the first scrape on, because Prometheus sees no increase in
 * a series that begins with its first event.
 */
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

const VOTER_ERRORS: PoolReading<ReturnType<WatchedVoter['status']>> = {
  name: 'graft_voter_errors_total',
  help: 'Errors of this voter, by code.',
  labels: ['voter', 'code'],
  read: ({ id, errors = {} }) => errorSamples({ voter: id }, VOTER_CODES, errors),
};

const MEMBER_ERRORS: PoolReading<MembershipStatus> = {
  name: 'graft_pool_errors_total',
  help: 'Errors of this member, by code.',
  labels: ['pool', 'member', 'code'],
  read: ({ pool, name, errors }) => errorSamples({ pool, member: name }, MEMBER_CODES, errors),
};

function errorSamples(labels: Labels, alwaysShown: readonly GraftErrorCode[], errors: ErrorCounts): readonly Sample[] {
  const zeros = Object.fromEntries(alwaysShown.map((code) => [code, 0]));
  return Object.entries({ ...zeros, ...errors }).map(([code, count]) => [{ ...labels, code }, count]);
}

/** Prometheus metrics of the voters and members of pools in this process; docs/operations/monitoring.md has the list. */
export class PoolMetrics<Registry extends RegistryLike> {
  readonly #registered: RegistryMetrics<Registry>;
  readonly #voters = new Set<WatchedVoter>();
  readonly #members = new Set<WatchedMember>();

  /** @param options as `NodeMetrics` takes them, and with the same errors. */
  constructor(options: RegistryOptions<Registry>) {
    this.#registered = new RegistryMetrics(options);
    try {
      this.#readAtScrape(VOTER_READINGS, this.#voters);
      this.#readAtScrape(MEMBER_READINGS, this.#members);
      this.#countAtScrape(VOTER_ERRORS, this.#voters);
      this.#countAtScrape(MEMBER_ERRORS, this.#members);
    } catch (error) {
      this.#registered.clear();
      throw error;
    }
  }

  /** Shows the voter at every scrape, until {@link forget}. */
  watchVoter(voter: WatchedVoter): this {
    this.#voters.add(voter);
    return this;
  }

  /** Shows the member at every scrape, until {@link forget}. */
  watchMember(pool: WatchedMember): this {
    this.#members.add(pool);
    return this;
  }

  /** Shows a voter or a member no more: it has closed. */
  forget(watched: WatchedVoter | WatchedMember): void {
    for (const voter of this.#voters) if (voter === watched) this.#voters.delete(voter);
    for (const member of this.#members) if (member === watched) this.#members.delete(member);
  }

  /** Watches nobody any more, and takes the metrics off the registry. */
  close(): void {
    this.#voters.clear();
    this.#members.clear();
    this.#registered.clear();
  }

  #readAtScrape<Status>(readings: readonly PoolReading<Status>[], watched: ReadonlySet<{ status(): Status }>): void {
    for (const { name, help, labels, read } of readings) {
      this.#registered.gauge({ name, help, labels }, (gauge: GaugeLike) => {
        gauge.reset();
        for (const each of watched) for (const [its, value] of read(each.status())) gauge.set(its, value);
      });
    }
  }

  #countAtScrape<Status>({ read, ...design }: PoolReading<Status>, watched: ReadonlySet<{ status(): Status }>): void {
    this.#registered.counter(design, (counter) => {
      counter.reset();
      for (const each of watched) for (const [labels, count] of read(each.status())) counter.inc(labels, count);
    });
  }
}
