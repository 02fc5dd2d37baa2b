import { type NodeId, parseNodeId } from '../../../../src/base/names.ts';
import { settle } from '../../../../src/election/core/options.ts';
import { CoverHost, HOST_PARTS, type HostMessage, type HostParts } from './cover-host.ts';

export interface Flight<Message> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Message | { readonly kind: 'timer' };
}

export interface NetworkHost<Message> {
  readonly id: NodeId;
  readonly nextDeadlineMs: number;
  readonly outbox: Flight<Message>[];
  receive(flight: Flight<Message>, nowMs: number): void;
}

/** Runs hosts on one simulated clock. Several hosts may have one id. */
export class Network<Message, Host extends NetworkHost<Message>> {
  nowMs = 0;
  readonly hosts: Host[];
  /** All that was sent to other hosts. A test may empty it. */
  sent: Flight<Message>[] = [];
  /** How long a flight takes to this receiver; `Infinity` if it is lost. */
  delayOf: (flight: Flight<Message>, sender: Host, receiver: Host) => number = () => 0;
  readonly #flights: { readonly atMs: number; readonly flight: Flight<Message>; readonly receiver: Host }[] = [];

  constructor(hosts: readonly Host[]) {
    this.hosts = [...hosts];
  }

  /** The first host with that id. */
  host(id: string): Host {
    const found = this.hosts.find((host) => host.id === id);
    if (found === undefined) throw new Error(`there is no host ${id}`);
    return found;
  }

  /** Lets time pass, in whole milliseconds, and calls `watch` after each. */
  run(forMs: number, watch?: () => void): this {
    const endMs = this.nowMs + forMs;
    for (this.#settle(); this.nowMs < endMs; watch?.()) {
      this.nowMs += 1;
      this.#settle();
    }
    return this;
  }

  #settle(): void {
    const { nowMs } = this;
    for (const host of this.hosts) {
      if (host.nextDeadlineMs <= nowMs) host.receive({ from: host.id, to: host.id, message: { kind: 'timer' } }, nowMs);
    }
    for (;;) {
      for (const host of this.hosts) for (const flight of host.outbox.splice(0)) this.#post(flight, host);
      const due = this.#flights.findIndex(({ atMs }) => atMs <= nowMs);
      const [arrival] = due < 0 ? [] : this.#flights.splice(due, 1);
      if (arrival === undefined) return;
      arrival.receiver.receive(arrival.flight, nowMs);
    }
  }

  #post(flight: Flight<Message>, sender: Host): void {
    const isLocal = flight.from === flight.to;
    if (!isLocal) this.sent.push(flight);
    for (const receiver of isLocal ? [sender] : this.hosts.filter(({ id }) => id === flight.to)) {
      const atMs = this.nowMs + (isLocal ? 0 : this.delayOf(flight, sender, receiver));
      if (Number.isFinite(atMs)) this.#flights.push({ atMs, flight, receiver });
    }
  }
}

export type ElectorNetwork = Network<HostMessage, CoverHost>;

/** One host for each letter of `voters`, with the default timings. `a` campaigns first. */
export function electorsOf(voters: string, parts: HostParts = HOST_PARTS): ElectorNetwork {
  const ids = [...voters].map((id) => parseNodeId(id));
  const hosts = ids.map((id, index) => {
    const settings = settle(id, { cluster: { name: 'test', voters: ids } });
    const options = { settings, parts, rng: { next: () => index / 5 }, sendsBeats: true };
    return new CoverHost({ ...options, others: ids.filter((other) => other !== id) }, 100 * (index + 1));
  });
  return new Network(hosts);
}
