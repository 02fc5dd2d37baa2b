import { freePorts } from '../../../scripts/harness/ports.mjs';
import type { Place, Transport } from './fault.ts';
import { Link } from './link.ts';
import type { DriverSettings } from './member-settings.ts';
import type { Line, Network } from './network.ts';

type PeerTransport = Exclude<Transport, 'nats'>;

interface PeerLink {
  readonly from: string;
  readonly to: string;
  readonly link: Link;
}

/**
 * No server: each member dials each other one, over HTTP or gRPC, and each of these lines is a proxy of its own. Replicas
 * announce no address, since the others would use it to get around the proxies.
 */
export class HttpNetwork implements Network {
  readonly #transport: PeerTransport;
  readonly #ports: ReadonlyMap<string, number>;
  readonly #links: readonly PeerLink[];

  private constructor(transport: PeerTransport, ports: ReadonlyMap<string, number>, links: readonly PeerLink[]) {
    this.#transport = transport;
    this.#ports = ports;
    this.#links = links;
  }

  static async start(members: readonly string[], transport: PeerTransport = 'http'): Promise<HttpNetwork> {
    const free = await freePorts(members.length);
    const ports = new Map(members.map((member, index) => [member, free[index] ?? 0]));
    const links: PeerLink[] = [];
    for (const from of members) {
      for (const to of members.filter((member) => member !== from)) {
        links.push({ from, to, link: await Link.open(`${from}-${to}`, () => ports.get(to) ?? 0) });
      }
    }
    return new HttpNetwork(transport, ports, links);
  }

  driverOf(member: string): DriverSettings {
    const peers = this.#links.filter(({ from }) => from === member).map(({ to, link }) => [to, link.port] as const);
    const all = [...peers, [member, this.#ports.get(member) ?? 0] as const];
    return {
      transport: this.#transport,
      peers: Object.fromEntries(all.map(([id, port]) => [id, `${this.#transport}://127.0.0.1:${port}`])),
    };
  }

  linesAt(place: Place): readonly Line[] {
    if (place.kind === 'server') return [];
    const isMeant = (seenFrom: string, partner: string): boolean =>
      place.kind === 'member' ? seenFrom === place.member : seenFrom === place.one && partner === place.other;
    return this.#links.flatMap(({ from, to, link }) => [
      ...(isMeant(from, to) ? [{ link, dials: true }] : []),
      ...(isMeant(to, from) ? [{ link, dials: false }] : []),
    ]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#links.map(({ link }) => link[Symbol.asyncDispose]()));
  }
}
