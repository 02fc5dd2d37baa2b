import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { VoteRefusal } from '../base/messages.ts';
import type { NodeStatus } from '../election/node/status.ts';
import type { TraceEvents, TraceMessage } from '../election/node/tracer.ts';
import { HOST_READINGS } from './host-readings.ts';
import { labelsOf, MAP_READINGS, type MapSize, NODE_READINGS } from './readings.ts';
import {
  type CounterLike,
  type HistogramLike,
  type Labels,
  type RegistryLike,
  RegistryMetrics,
  type RegistryOptions,
} from './registry-metrics.ts';
import { registerScheduleMetrics, type WatchedSchedule } from './schedule-readings.ts';

/** The options of {@link NodeMetrics}. */
export type NodeMetricsOptions<Registry extends RegistryLike> = RegistryOptions<Registry>;

/** A node, a replica, or the `election` of a host. */
export interface Watched {
  status(): NodeStatus;
}

/** A `ReplicatedMap` that can be watched. */
export interface WatchedMap {
  readonly replica: { readonly election: Watched };
  usage(): MapSize;
}

interface WatchedEntry {
  readonly node: Watched;
  map?: WatchedMap;
  readonly tally: NodeTally;
}

/**
 * Prometheus metrics of the nodes of this process, each with the labels `cluster` and `id`. docs/reference/metrics.md lists
 * them. One object serves one registry, and any number of nodes.
 */
export class NodeMetrics<Registry extends RegistryLike> {
  readonly #registered: RegistryMetrics<Registry>;
  readonly #instruments: Instruments;
  /** By {@link identityOf}: a map, its replica and their `election` are one node, whose events must count once. */
  readonly #watched = new Map<string, WatchedEntry>();
  #statuses: readonly NodeStatus[] | undefined;

  /**
   * @throws GraftError `INVALID_OPTION`; the error of prom-client when the registry already has a metric of one of
   * these names. The registry is then left as it was.
   */
  constructor(options: NodeMetricsOptions<Registry>) {
    this.#registered = new RegistryMetrics(options, ['cluster', 'id']);
    try {
      this.#registered.readAtScrape([...NODE_READINGS, ...HOST_READINGS], () => this.#readStatuses());
      this.#registered.readAtScrape(MAP_READINGS, () =>
        [...this.#watched.values()].flatMap(({ node, map }) =>
          map === undefined ? [] : [[labelsOf(node.status()), map.usage()] as const],
        ),
      );
      registerScheduleMetrics(this.#registered, { prefix: 'graft_schedule', labels: [] }, () =>
        this.#readStatuses().flatMap(watchedSchedules),
      );
      this.#instruments = new Instruments(this.#registered);
    } catch (error) {
      this.#registered.clear();
      throw error;
    }
  }

  /**
   * Counts the events of `node` from now on, and exports its metrics until it closes. Call it as soon as `Node.start`
   * has resolved, which is before any election can finish. Does nothing for a node that is already watched or closed.
   */
  watch(node: Watched): this {
    const status = node.status();
    if (status.state === 'CLOSED') return this;
    const identity = identityOf(status);
    const known = this.#watched.get(identity);
    const tally = known?.tally ?? new NodeTally(this.#instruments, status, () => this.#forget(identity));
    this.#watched.set(identity, { ...known, node, tally });
    return this;
  }

  /** Watches the replica of `map` as {@link watch} does, and exports the size of the map too. */
  watchMap(map: WatchedMap): this {
    const { election } = map.replica;
    this.watch(election);
    const entry = this.#watched.get(identityOf(election.status()));
    if (entry !== undefined) entry.map = map;
    return this;
  }

  /** Stops watching, and removes the metrics from the registry. */
  close(): void {
    for (const identity of [...this.#watched.keys()]) this.#forget(identity);
    this.#registered.clear();
  }

  /** All metrics of a scrape share one reading, since the status of a host visits each of its groups. */
  #readStatuses(): readonly NodeStatus[] {
    if (this.#statuses === undefined) queueMicrotask(() => (this.#statuses = undefined));
    this.#statuses ??= [...this.#watched.values()].map(({ node }) => node.status());
    return this.#statuses;
  }

  #forget(identity: string): void {
    this.#watched.get(identity)?.tally.end();
    this.#watched.delete(identity);
  }
}

function identityOf({ cluster, id, incarnation }: NodeStatus): string {
  return `${cluster}/${id}/${incarnation}`;
}

function watchedSchedules(node: NodeStatus): readonly WatchedSchedule[] {
  return (node.schedules ?? []).map((status) => ({ owner: labelsOf(node), isLeader: node.isLeader, status }));
}

/** Buckets in seconds: from half a millisecond, a round trip in one data centre, to several leases. */
const ROUND_TRIP_BUCKETS: readonly number[] = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1];
/** Buckets in seconds: from a write on a good disk to a stalled one. */
const PERSIST_BUCKETS: readonly number[] = [
  0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5,
];

/** The metrics that count events. Each watched node has its own series in them. */
class Instruments {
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

  constructor(registered: Pick<RegistryMetrics<RegistryLike>, 'counter' | 'histogram'>) {
    const counter = (name: string, help: string, ...labels: string[]): CounterLike =>
      registered.counter({ name, help, labels });
    this.leaderChanges = counter('graft_leader_changes_total', 'Leader changes seen by this node.');
    this.electionsStarted = counter('graft_elections_started_total', 'Elections that this node has started.');
    this.electionsWon = counter('graft_elections_won_total', 'Elections that this node has won.');
    this.electionsLost = counter('graft_elections_lost_total', 'Elections that this node has lost or abandoned.');
    this.votesGranted = counter(
      'graft_votes_granted_total',
      'Votes and pre-votes that this node has granted.',
      'request',
    );
    this.votesRefused = counter(
      'graft_votes_refused_total',
      'Votes and pre-votes that this node has rejected.',
      'request',
      'reason',
    );
    this.leaseRenewals = counter('graft_lease_renewals_total', 'Times that the lease was acquired or renewed.');
    this.persistFailures = counter('graft_persist_failures_total', 'Writes of term and vote that failed.');
    this.persist = registered.histogram(
      { name: 'graft_persist_seconds', help: 'Latency of persisting term and vote, including failed writes.' },
      PERSIST_BUCKETS,
    );
    this.roundTrip = registered.histogram(
      { name: 'graft_heartbeat_round_trip_seconds', help: "Time from sending a heartbeat to each voter's response." },
      ROUND_TRIP_BUCKETS,
    );
  }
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
class NodeTally {
  readonly #instruments: Instruments;
  readonly #labels: Labels;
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

  /** A leader that reappears in the same term after a silence is not a leader change. */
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
