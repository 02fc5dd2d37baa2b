import type { NodeStatus } from '../node/health/status.js';
import type { CounterLike, HistogramLike } from './prom-client-like.js';
import { ALTERNATIVES, errorsOf, READINGS } from './readings.js';
import type { MetricMaker } from './registry-metrics.js';

/** Buckets in seconds: from half a millisecond, a round trip in one data centre, to several leases. */
const ROUND_TRIP_BUCKETS: readonly number[] = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1];
/** Buckets in seconds: from a write on a good disk to one that hangs. */
const PERSIST_BUCKETS: readonly number[] = [
  0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5,
];

/** The labels that name the node of a value. */
export type NodeLabels = Readonly<Record<'cluster' | 'id', string>>;

export function labelsOf({ cluster, id }: NodeLabels): NodeLabels {
  return { cluster, id };
}

/** All metrics. Each watched node has its own labels in them. */
export class Instruments {
  readonly leaderChanges: CounterLike;
  readonly electionsStarted: CounterLike;
  readonly electionsWon: CounterLike;
  readonly electionsLost: CounterLike;
  readonly votesGranted: CounterLike;
  readonly votesRefused: CounterLike;
  readonly leaseRenewals: CounterLike;
  readonly persistFailures: CounterLike;
  readonly persist: HistogramLike;
  readonly roundTrip: HistogramLike;

  /** @param statuses the status of all watched nodes, at this instant. */
  constructor(maker: MetricMaker, statuses: () => readonly NodeStatus[]) {
    readAtScrape(maker, statuses);
    const counter = (name: string, help: string, ...labels: string[]): CounterLike =>
      maker.counter({ name, help, labels });
    this.leaderChanges = counter('graft_leader_changes_total', 'Leaders that this node has come to know of.');
    this.electionsStarted = counter('graft_elections_started_total', 'Votes that this node has asked for.');
    this.electionsWon = counter('graft_elections_won_total', 'Votes that this node has won.');
    this.electionsLost = counter('graft_elections_lost_total', 'Votes that this node has lost, or given up.');
    this.votesGranted = counter(
      'graft_votes_granted_total',
      'Votes and pre-votes that this node has given.',
      'request',
    );
    this.votesRefused = counter(
      'graft_votes_refused_total',
      'Votes and pre-votes that this node has refused.',
      'request',
      'reason',
    );
    this.leaseRenewals = counter('graft_lease_renewals_total', 'How often the lease was gained or prolonged.');
    this.persistFailures = counter('graft_persist_failures_total', 'Writes of term and vote that failed.');
    this.persist = maker.histogram(
      { name: 'graft_persist_seconds', help: 'How long term and vote took to become durable, or to fail to.' },
      PERSIST_BUCKETS,
    );
    this.roundTrip = maker.histogram(
      { name: 'graft_heartbeat_round_trip_seconds', help: "From a heartbeat's leaving to each voter's answer." },
      ROUND_TRIP_BUCKETS,
    );
  }
}

/** Values that a node itself knows are read at each scrape. They disappear when the node closes. */
function readAtScrape(maker: MetricMaker, statuses: () => readonly NodeStatus[]): void {
  for (const { name, help, read } of READINGS) {
    maker.gauge({ name, help }, (gauge) => {
      gauge.reset();
      for (const status of statuses()) {
        const value = read(status);
        if (value !== undefined) gauge.set(labelsOf(status), value);
      }
    });
  }
  for (const { name, help, label, values, read } of ALTERNATIVES) {
    maker.gauge({ name, help, labels: [label] }, (gauge) => {
      gauge.reset();
      for (const status of statuses()) {
        for (const value of values) gauge.set({ ...labelsOf(status), [label]: value }, Number(value === read(status)));
      }
    });
  }
  const errors = { name: 'graft_errors_total', help: 'Errors that came up, reported or not.' };
  maker.counter({ ...errors, labels: ['code'] }, (counter) => {
    counter.reset();
    for (const status of statuses()) {
      for (const [code, count] of errorsOf(status)) counter.inc({ ...labelsOf(status), code }, count);
    }
  });
}
