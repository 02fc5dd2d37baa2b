import type { GraftErrorCode } from '../base/errors.js';
import { type State, WORK_STATES } from '../base/states.js';
import type { NodeStatus } from '../node/status.js';

/** A value that is read from a node at every scrape, by the clock of that instant. */
export interface MetricReading {
  readonly name: string;
  readonly help: string;
  /** Returns undefined for a node that has no such value. */
  readonly read: (status: NodeStatus) => number | undefined;
}

/**
 * The errors that a running node can report. They are shown from the first scrape on, since Prometheus sees no increase
 * in a series that begins with its first event.
 */
const REPORTED: readonly GraftErrorCode[] = [
  'LOG_WRITE_FAILED',
  'DRIVER_FAILED',
  'DRIVER_DISCONNECTED',
  'DRIVER_CLOSED',
  'MALFORMED_MESSAGE',
  'LOG_WRITE_HANGS',
  'EVENT_LOOP_BLOCKED',
  'NO_LEADER',
  'DUPLICATE_ID',
  'TOO_MANY_VOTERS',
  'UNLISTED_VOTER',
  'SECOND_LEADER',
  'PLAIN_GRAFT_PEER',
  'TERM_EXHAUSTED',
  'TIMINGS_TOO_TIGHT',
  'TIMINGS_SLACK',
  'HANDLER_FAILED',
  'WORK_FAILED',
  'STATE_MACHINE_FAILED',
  'INTERNAL',
];

const STATES: readonly Exclude<State, 'CLOSED'>[] = ['FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE', 'LEADER'];

const VERDICTS: readonly NodeStatus['tuning']['verdict'][] = [
  ...(['tooTight', 'fits', 'needlesslySlack', 'notEnoughSamples'] as const),
];

export const READINGS: readonly MetricReading[] = [
  {
    name: 'graft_is_leader',
    help: '1 while this node leads, by the clock at the scrape; 0 otherwise.',
    read: ({ isLeader }) => Number(isLeader),
  },
  { name: 'graft_term', help: 'The newest term that this node has heard of.', read: ({ term }) => term },
  {
    name: 'graft_knows_leader',
    help: '1 while this node knows who leads, be it itself; 0 otherwise.',
    read: ({ leader }) => Number(leader !== undefined),
  },
  {
    name: 'graft_lease_left_seconds',
    help: 'How long the lease of this leader holds unless it is prolonged; 0 on a node that does not lead.',
    read: ({ leaseLeftMs }) => leaseLeftMs / 1000,
  },
  {
    name: 'graft_voters',
    help: 'How many voters the cluster has, by the options of this node.',
    read: ({ size }) => size,
  },
  {
    name: 'graft_is_voter',
    help: '1 on a node that votes, 0 on an observer.',
    read: ({ observer }) => Number(!observer),
  },
  {
    name: 'graft_event_loop_delay_seconds',
    help: "How late the event loop was, the last time that the node's timer came due or a tick came late.",
    read: ({ eventLoopDelayMs }) => eventLoopDelayMs / 1000,
  },
  {
    name: 'graft_event_loop_delay_max_seconds',
    help: 'The longest such delay since the node was started.',
    read: ({ longestEventLoopDelayMs }) => longestEventLoopDelayMs / 1000,
  },
  {
    name: 'graft_event_loop_delay_p99_seconds',
    help: 'The delay that 99 of 100 did not exceed in the past hour.',
    read: ({ measured }) => measured.eventLoopDelay.p99Ms / 1000,
  },
  {
    name: 'graft_heartbeat_round_trip_p50_seconds',
    help: 'The round trip of heartbeats that half did not exceed in the past hour; 0 where this node did not lead.',
    read: ({ measured }) => measured.roundTrip.p50Ms / 1000,
  },
  {
    name: 'graft_heartbeat_round_trip_p99_seconds',
    help: 'The round trip that 99 of 100 did not exceed in the past hour; 0 where this node did not lead.',
    read: ({ measured }) => measured.roundTrip.p99Ms / 1000,
  },
  {
    name: 'graft_persist_max_seconds',
    help: 'The longest write of term and vote since the node was started.',
    read: ({ measured }) => measured.persist.longestMs / 1000,
  },
  {
    name: 'graft_election_timeout_min_seconds',
    help: 'electionTimeoutMinMs, as it is set.',
    read: ({ timings }) => timings.electionTimeoutMinMs / 1000,
  },
  {
    name: 'graft_recommended_election_timeout_min_seconds',
    help: 'electionTimeoutMinMs, as this node recommends it by what it has measured; 0 while that is too little.',
    read: ({ tuning }) => (tuning.recommended?.electionTimeoutMinMs ?? 0) / 1000,
  },
  {
    name: 'graft_replica_counts',
    help: '1 while this replica votes and its copy counts; 0 with a new directory, or one that cannot be written.',
    read: ({ replica }) => replica && Number(replica.counts),
  },
  {
    name: 'graft_replica_last_index',
    help: 'The last entry in the log of this replica.',
    read: ({ replica }) => replica?.lastIndex,
  },
  {
    name: 'graft_replica_commit_index',
    help: 'The last entry that this replica knows to be committed.',
    read: ({ replica }) => replica?.commitIndex,
  },
  {
    name: 'graft_replica_applied_index',
    help: 'The last entry that this replica has applied.',
    read: ({ replica }) => replica?.appliedIndex,
  },
];

/** Shows one of several words: 1 for that word and 0 for the others. */
export interface Alternative {
  readonly name: string;
  readonly help: string;
  readonly label: string;
  readonly values: readonly string[];
  readonly read: (status: NodeStatus) => string;
}

export const ALTERNATIVES: readonly Alternative[] = [
  {
    name: 'graft_state',
    help: '1 for the state that the node shows, 0 for the others.',
    label: 'state',
    values: STATES,
    read: ({ state }) => state,
  },
  {
    name: 'graft_work',
    help: '1 for the state of the work under lead(), 0 for the others.',
    label: 'state',
    values: WORK_STATES,
    read: ({ work }) => work,
  },
  {
    name: 'graft_timings_verdict',
    help: '1 for how the timings suit what was measured, 0 otherwise.',
    label: 'verdict',
    values: VERDICTS,
    read: ({ tuning }) => tuning.verdict,
  },
];

/** The number of reports of each error. */
export function errorsOf({ errors }: NodeStatus): readonly (readonly [code: string, count: number])[] {
  const zeros = Object.fromEntries(REPORTED.map((code) => [code, 0]));
  return Object.entries({ ...zeros, ...errors });
}
