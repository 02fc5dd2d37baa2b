import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { VoteRefusal } from '../base/messages.js';
import type { NodeStatus } from '../node/status.js';
import type { TraceEvents, TraceMessage } from '../node/tracer.js';
import { ALTERNATIVES, errorsOf, READINGS } from './readings.js';
import {
  type CounterLike,
  type HistogramLike,
  type Labels,
  type MetricMaker,
  type RegistryLike,
  RegistryMetrics,
  type RegistryOptions,
} from './registry-metrics.js';

/** The options of {@link NodeMetrics}. */
export type NodeMetricsOptions<Registry extends RegistryLike> = RegistryOptions<Registry>;

/** A `Node` that can be watched. */
export interface Watched {
  status(): NodeStatus;
}

/**
 * Prometheus metrics of the nodes of this process, each with the labels `cluster` and `id`. docs/operations/monitoring.md lists
 * them. One object serves one registry, and any number of nodes.
 */
export class NodeMetrics<Registry extends RegistryLike> {
  readonly #registered: RegistryMetrics<Registry>;
  readonly #instruments: Instruments;
  readonly #tallies = new Map<Watched, NodeTally>();

  /**
   * @throws GraftError `INVALID_OPTION`; the error of prom-client when the registry already has a metric of one of
   * these names. The registry is then left as it was.
   */
  constructor(options: NodeMetricsOptions<Registry>) {
    this.#registered = new RegistryMetrics(options, ['cluster', 'id']);
    try {
      this.#instruments = new Instruments(this.#registered, () =>
        [...this.#tallies.keys()].map((node) => node.status()),
      );
    } catch (error) {
      this.#registered.clear();
      throw error;
    }
  }

  /**
   * Counts the events of `node` from now on, and shows them at every scrape until it closes. Watch a node as soon as
   * `Node.start` has resolved: no election can be over before. Nothing happens for a node that is watched already, or
   * has closed.
   */
  watch(node: Watched): this {
    const status = node.status();
    if (this.#tallies.has(node) || status.state === 'CLOSED') return this;
    this.#tallies.set(node, new NodeTally(this.#instruments, status, () => this.#forget(node)));
    return this;
  }

  /** Stops watching, and removes the metrics from the registry. */
  close(): void {
    for (const node of [...this.#tallies.keys()]) this.#forget(node);
    this.#registered.clear();
  }

  #forget(node: Watched): void {
    this.#tallies.get(node)?.end();
    this.#tallies.delete(node);
  }
}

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

const REQUESTS = ['vote', 'preVote'] as const;
const REFUSALS: readonly VoteRefusal[] = [
  'inDoubt',
  'leads',
  'promised',
  'oldTerm',
  'newLog',
  'votedForOther',
  'position',
];

/** Counts the events that one node publishes on its channels. */
export class NodeTally {
  readonly #instruments: Instruments;
  readonly #labels: NodeLabels;
  readonly #incarnation: number;
  readonly #counted: readonly (readonly [metric: CounterLike | HistogramLike, labels: Labels])[];
  readonly #subscriptions: (() => void)[] = [];
  #leader: string | undefined;
  #leaderTerm: number;

  /** @param onClosed called once, when the node has closed. */
  constructor(instruments: Instruments, status: NodeStatus, onClosed: () => void) {
    this.#instruments = instruments;
    this.#labels = labelsOf(status);
    this.#incarnation = status.incarnation;
    this.#leader = status.leader;
    this.#leaderTerm = status.term;
    this.#counted = this.#showZeros();
    this.#subscribe();
    this.#on('graft-election:state-change', ({ to }) => {
      if (to === 'CLOSED') onClosed();
    });
  }

  /** Stops counting, and removes the counts. */
  end(): void {
    for (const unsubscribeOne of this.#subscriptions.splice(0)) unsubscribeOne();
    for (const [metric, labels] of this.#counted) metric.remove(labels);
  }

  /** Counts start at 0: Prometheus sees no increase in a series that begins with its first event. */
  #showZeros(): readonly (readonly [CounterLike | HistogramLike, Labels])[] {
    const { leaderChanges, electionsStarted, electionsWon, electionsLost, leaseRenewals, persistFailures } =
      this.#instruments;
    const plain = [leaderChanges, electionsStarted, electionsWon, electionsLost, leaseRenewals, persistFailures];
    const { votesGranted, votesRefused, persist, roundTrip } = this.#instruments;
    const asked = REQUESTS.map((request) => ({ ...this.#labels, request }));
    const counters: readonly (readonly [CounterLike, Labels])[] = [
      ...plain.map((counter) => [counter, this.#labels] as const),
      ...asked.map((labels) => [votesGranted, labels] as const),
      ...asked.flatMap((labels) => REFUSALS.map((reason) => [votesRefused, { ...labels, reason }] as const)),
    ];
    for (const [counter, labels] of counters) counter.inc(labels, 0);
    for (const histogram of [persist, roundTrip]) histogram.zero(this.#labels);
    return [...counters, [persist, this.#labels], [roundTrip, this.#labels]];
  }

  #subscribe(): void {
    const { electionsStarted, electionsWon, electionsLost, leaseRenewals } = this.#instruments;
    const { votesGranted, votesRefused, persist, persistFailures, roundTrip } = this.#instruments;
    const elections = { started: electionsStarted, won: electionsWon, lost: electionsLost };
    this.#on('graft-election:election', ({ outcome }) => elections[outcome].inc(this.#labels));
    this.#on('graft-election:leader-change', (known) => this.#countLeader(known));
    this.#on('graft-election:vote', ({ preVote, refusal }) => {
      const labels = { ...this.#labels, request: preVote ? REQUESTS[1] : REQUESTS[0] };
      if (refusal === undefined) votesGranted.inc(labels);
      else votesRefused.inc({ ...labels, reason: refusal });
    });
    this.#on('graft-election:lease', () => leaseRenewals.inc(this.#labels));
    this.#on('graft-election:heartbeat', ({ roundTripMs }) => roundTrip.observe(this.#labels, roundTripMs / 1000));
    this.#on('graft-election:persist', ({ durationMs, error }) => {
      persist.observe(this.#labels, durationMs / 1000);
      if (error !== undefined) persistFailures.inc(this.#labels);
    });
  }

  /** A leader that was silent for a while, and is heard again in its term, is no new leader. */
  #countLeader({ leader, term }: TraceEvents['graft-election:leader-change']): void {
    if (leader === undefined || (leader === this.#leader && term === this.#leaderTerm)) return;
    this.#leader = leader;
    this.#leaderTerm = term;
    this.#instruments.leaderChanges.inc(this.#labels);
  }

  #on<Name extends keyof TraceEvents>(name: Name, count: (message: TraceMessage<Name>) => void): void {
    const onMessage = (message: unknown): void => {
      if (this.#isOurs<Name>(message)) count(message);
    };
    subscribe(name, onMessage);
    this.#subscriptions.push(() => unsubscribe(name, onMessage));
  }

  /** Skips other nodes: all nodes of a process publish on the same channels. */
  #isOurs<Name extends keyof TraceEvents>(message: unknown): message is TraceMessage<Name> {
    return typeof message === 'object' && message !== null && Reflect.get(message, 'incarnation') === this.#incarnation;
  }
}
