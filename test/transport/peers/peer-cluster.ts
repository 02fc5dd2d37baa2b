import { vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import type { DriverContext, RpcDriver } from '../../../src/election/rpc-driver.ts';
import {
  type GrpcDriverOptions,
  GrpcInquirer,
  type GrpcInquirerOptions,
  GrpcRpcDriver,
} from '../../../src/transport/grpc/index.ts';
import { type HttpDriverOptions, HttpInquirer, HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { heartbeat, type Recorder, recorder } from '../nats/recorder.ts';

/** The options that both drivers take. */
export type SharedOptions = Omit<GrpcDriverOptions, 'grpc'>;

/** What tests need to know in order to make the same claim about both drivers. */
export interface Transport<Driver = HttpRpcDriver | GrpcRpcDriver, Options = SharedOptions> {
  readonly name: string;
  readonly scheme: string;
  readonly prefix: string;
  readonly Driver: new (options: Options) => Driver;
  readonly Inquirer: new (options: GrpcInquirerOptions) => GrpcInquirer | HttpInquirer;
  /** How a report names the status of these rejections. */
  readonly statuses: Readonly<Record<'wrongSecret' | 'forgedId', string>>;
  /** Options with which no message is dropped on a busy machine, and with which a silent peer is given up soon. */
  readonly patient: object;
  readonly hasty: object;
}

export const OVER_HTTP: Transport<HttpRpcDriver, HttpDriverOptions> = {
  ...{ name: 'HTTP', scheme: 'http', prefix: '/cluster', Driver: HttpRpcDriver, Inquirer: HttpInquirer },
  statuses: { wrongSecret: '401', forgedId: '403' },
  ...{ patient: { requestTimeoutMs: 5_000 }, hasty: { requestTimeoutMs: 50 } },
};

export const OVER_GRPC: Transport<GrpcRpcDriver, GrpcDriverOptions> = {
  ...{ name: 'gRPC', scheme: 'grpc', prefix: '', Driver: GrpcRpcDriver, Inquirer: GrpcInquirer },
  statuses: { wrongSecret: 'UNAUTHENTICATED', forgedId: 'PERMISSION_DENIED' },
  ...{ patient: { connectTimeoutMs: 60_000 }, hasty: { connectTimeoutMs: 600 } },
};

export const TRANSPORTS: readonly Transport[] = [OVER_HTTP, OVER_GRPC];

/** All ids in the conformance suite, for addresses and certificates that are needed before their nodes exist. */
export const SUITE_IDS = [
  ...['sender', 'receiver', 'a', 'b', 'c', 'd', 'e', 'node', 'NODE', 'node-1', 'node_1', 'nod', 'heartbeat'],
  ...['greeter', ...Array.from({ length: 20 }, (_, index) => `newcomer-${index + 1}`), 'first', 'second', 'other'],
  ...['witness', 'aborted', 'early', 'late', 'plain', 'idle', 'closed', 'leaving', 'staying', 'closing', 'twin'],
  'x'.repeat(128),
];

export interface Member<Driver> {
  readonly driver: Driver;
  readonly node: Recorder;
  readonly port: number;
  readonly url: string;
}

/** Addresses on this machine for a few nodes, and drivers that serve there. All are closed at the end. */
export class PeerCluster<Driver extends RpcDriver, Options> implements AsyncDisposable {
  readonly #ports: ReservedPorts;
  readonly #ids: readonly string[];
  readonly #transport: Transport<Driver, Options>;
  readonly #scheme: string;
  readonly #drivers: Driver[] = [];

  private constructor(
    transport: Transport<Driver, Options>,
    ids: readonly string[],
    ports: ReservedPorts,
    scheme: string,
  ) {
    this.#transport = transport;
    this.#ids = ids;
    this.#ports = ports;
    this.#scheme = scheme;
  }

  static async of<Driver extends RpcDriver, Options>(
    transport: Transport<Driver, Options>,
    ids: readonly string[],
    { isSecure = false } = {},
  ) {
    const scheme = isSecure ? `${transport.scheme}s` : transport.scheme;
    return new PeerCluster(transport, ids, await ReservedPorts.reserve(ids.length), scheme);
  }

  get peers(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.#ids.map((id) => [id, `${this.#scheme}://127.0.0.1:${this.portOf(id)}`]));
  }

  portOf(id: string): number {
    return this.#ports.all[this.#ids.indexOf(id)] ?? 0;
  }

  /** Frees the port of `id` for something that is no node. */
  async vacate(id: string): Promise<number> {
    await this.#ports.take(this.portOf(id));
    return this.portOf(id);
  }

  /** Makes a driver that serves, and returns it with the node's side of it. */
  async join(
    id: string,
    options: Partial<Options> = {},
    controls: Partial<Pick<DriverContext, 'cluster' | 'node' | 'peerGone'>> = {},
  ): Promise<Member<Driver>> {
    const port = await this.vacate(id);
    const driver = new this.#transport.Driver({ peers: this.peers, ...options } as Options);
    this.#drivers.push(driver);
    const node = { ...recorder({ id }), ...controls };
    await driver.init(node);
    return { driver, node, port, url: `${this.#scheme}://127.0.0.1:${port}${this.#transport.prefix}` };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#drivers.map((driver) => driver.close()));
    await this.#ports[Symbol.asyncDispose]();
  }
}

export const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 10 });

type Pair = Pick<Member<RpcDriver>, 'driver' | 'node'>;

/** Broadcasts heartbeats until a new one has arrived. */
export async function reaches(from: Pair, to: Pair): Promise<void> {
  const before = to.node.received.length;
  await until(() => {
    from.driver.broadcast({ ...heartbeat(1), leader: from.node.id });
    return to.node.received.length > before;
  });
}
