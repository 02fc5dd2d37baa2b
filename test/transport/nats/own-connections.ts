import { vi } from 'vitest';
import { Attempt } from '../../../src/runtime/timeouts.ts';
import { type NatsConnectSource, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { OwnConnection } from '../../../src/transport/nats/own-connection/own-connection.ts';
import { heartbeat, heartbeatRounds, type Recorder, recorder } from './recorder.ts';

/** The packages with which a driver can open a connection. */
export const CLIENT_PACKAGES = ['nats', '@nats-io/transport-node'] as const;
export type ClientPackage = (typeof CLIENT_PACKAGES)[number];

/** Makes Node's error for a package that is not installed. */
export function missing(name: string): Error {
  return Object.assign(new Error(`Cannot find package '${name}' imported from here`), { code: 'ERR_MODULE_NOT_FOUND' });
}

interface OpenOptions {
  readonly signal?: AbortSignal;
  /** Called after each failed round of dials. Without it there is only one round. */
  readonly failed?: (error: Error) => void;
}

/** Opens a connection as a driver does if only `client` is installed. */
export async function openWith(
  client: ClientPackage,
  source: NatsConnectSource,
  { signal, failed }: OpenOptions = {},
): Promise<OwnConnection> {
  const attempt = new Attempt({ limitMs: 60_000, signal, expired: () => new Error('too late') });
  const importClient = async (name: string): Promise<unknown> => {
    if (name !== client) throw missing(name);
    return import(name);
  };
  try {
    return await OwnConnection.open({ source, signal: attempt.signal, failed, importClient });
  } finally {
    attempt.end();
  }
}

/** A node's driver on such a connection, and everything that the node hears from it. */
export class OwnMember implements AsyncDisposable {
  readonly node: Recorder;
  readonly connection: OwnConnection;
  readonly #driver: NatsRpcDriver;
  #round = 0;

  private constructor(connection: OwnConnection, driver: NatsRpcDriver, node: Recorder) {
    this.connection = connection;
    this.#driver = driver;
    this.node = node;
  }

  static async join(client: ClientPackage, source: NatsConnectSource, id = 'a'): Promise<OwnMember> {
    const connection = await openWith(client, source);
    const [driver, node] = [new NatsRpcDriver(connection), recorder({ id })];
    await driver.init(node);
    return new OwnMember(connection, driver, node);
  }

  /** Resolves when a new message of this node has come back to it through a server. */
  async untilHeard(): Promise<void> {
    const before = this.#round;
    const isBack = (): boolean => {
      this.#round += 1;
      this.#driver.broadcast(heartbeat(this.#round));
      return heartbeatRounds(this.node.received).some((round) => round > before);
    };
    await vi.waitUntil(isBack, { timeout: 30_000, interval: 10 });
  }

  /** The errors that it has reported, in order. */
  get complaints(): readonly string[] {
    return this.node.errors.map(({ code, message }) => `${code}: ${message}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#driver.close();
    await this.connection.close();
  }
}
