import { isIP } from 'node:net';
import type { NatsConnectOptions } from '../connection/connection-like.js';
import { parseServers, type ServerAddress, type ServerList } from './server-address.js';

/**
 * The servers that may be dialled, in order: first those in the options, then other members of the cluster that a
 * server has announced. The clients keep such a list too, but strike every server from it that was away when they first
 * connected. A node that started during a rolling restart would know one server for the rest of its life.
 */
export class ServerPool {
  #announced: readonly ServerAddress[] = [];
  #lostLast: string | undefined;

  /**
   * Returns the servers in the order in which to dial them.
   * @throws GraftError `INVALID_OPTION`, as {@link parseServers}.
   */
  inOrder(options: NatsConnectOptions): ServerList {
    const { addresses, needsTls } = parseServers(options);
    const known = new Set(addresses.map(({ hostPort }) => hostPort));
    const announced = options.ignoreClusterUpdates === true ? [] : this.#announced;
    const others = announced.filter(({ hostPort }) => !known.has(hostPort));
    const arrange = options.noRandomize === true ? (list: readonly ServerAddress[]) => list : shuffled;
    const all = [...arrange(addresses), ...arrange(others)];
    // Last, since this server may accept connections and stay silent, which costs the whole time limit of a dial.
    const isLostLast = ({ hostPort }: ServerAddress): boolean => hostPort === this.#lostLast;
    return { addresses: [...all.filter((each) => !isLostLast(each)), ...all.filter(isLostLast)], needsTls };
  }

  /** Notes that the connection to `address` was lost. This server is dialled after the others. */
  lose({ hostPort }: ServerAddress): void {
    this.#lostLast = hostPort;
  }

  /** Notes the members of the cluster that the server at `address` has announced to the client's `connection`. */
  learn(connection: object, address: ServerAddress): void {
    const info = Object(Reflect.get(connection, 'info'));
    const urls: unknown = info.connect_urls;
    if (!Array.isArray(urls)) return;
    const usesTls = info.tls_required === true || info.tls_available === true;
    const name = address.certificateName ?? (isIP(address.host) === 0 ? address.host : undefined);
    this.#announced = urls.flatMap(addressesIn).map((each) => ({
      ...each,
      // As in the Go client, the login for the server that announced it is used here too, and the certificate should
      // have the same name.
      login: address.login,
      certificateName: usesTls && isIP(each.host) !== 0 ? name : undefined,
    }));
  }
}

/** Reads the addresses that a server has announced. Those that cannot be dialled are skipped. */
function addressesIn(url: unknown): readonly ServerAddress[] {
  try {
    return typeof url === 'string' ? parseServers({ servers: url }).addresses : [];
  } catch {
    return [];
  }
}

function shuffled<T>(list: readonly T[]): readonly T[] {
  return list
    .map((each) => ({ each, at: Math.random() }))
    .sort((one, other) => one.at - other.at)
    .map(({ each }) => each);
}
