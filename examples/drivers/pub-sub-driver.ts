// What the Redis and PostgreSQL drivers share: addressing, encoding and reconnection.
import { randomUUID } from 'node:crypto';
import {
  type DriverContext,
  decodeFrame,
  encodeFrame,
  GraftError,
  type Message,
  type NodeId,
  type RpcDriver,
} from 'graft-election/driver';
import { type Connection, Session } from './session.js';

const RECONNECT_DELAY_MS = 500;

export interface PubSubServer {
  readonly name: string;
  readonly maxPayloadBytes: number;
  readonly createConnection: () => Connection;
}

export class PubSubRpcDriver implements RpcDriver {
  readonly #server: PubSubServer;
  #context: DriverContext | undefined;
  #session: Session | undefined;
  #reconnectTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(server: PubSubServer) {
    this.#server = server;
  }

  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    if (this.#context !== undefined || this.#isClosed) {
      throw new GraftError('DRIVER_IN_USE', 'this driver serves or served a node: create one for each node');
    }
    if (context.interop) throw new GraftError('DRIVER_FAILED', 'interop mode needs NATS: use NatsRpcDriver');
    signal?.throwIfAborted();
    this.#context = context;
    const abort = () => void this.close();
    signal?.addEventListener('abort', abort);
    const session = this.#connect(context);
    const failure = await Promise.race([session.ready, session.ended]);
    signal?.removeEventListener('abort', abort);
    signal?.throwIfAborted();
    if (failure !== undefined) {
      const advice = 'check the server, its URL and the permissions';
      throw new GraftError('DRIVER_FAILED', `cannot use ${this.#server.name} (${failure}): ${advice}`);
    }
    void this.#reconnectAfter(session, context);
  }

  broadcast(message: Message): void {
    this.#publish('all', message);
  }

  send(to: NodeId, message: Message): void {
    this.#publish(`to:${to}`, message);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#reconnectTimer);
    await this.#session?.close();
  }

  #connect({ cluster, id, receive, report }: DriverContext): Session {
    this.#session = new Session({
      createConnection: this.#server.createConnection,
      // Names and ids contain no colon, so the topics of two clusters never coincide.
      topics: [`${cluster}:all`, `${cluster}:to:${id}`],
      probeTopic: `${cluster}:probe:${randomUUID()}`,
      onPayload: (payload) => {
        try {
          receive(decodeFrame(Buffer.from(payload, 'base64')));
        } catch (error) {
          if (error instanceof GraftError) report(error);
        }
      },
    });
    return this.#session;
  }

  async #reconnectAfter(session: Session, context: DriverContext, previousReason?: string): Promise<void> {
    const reason = await session.ended;
    if (this.#isClosed) return;
    const reconnect = () => void this.#reconnectAfter(this.#connect(context), context, reason);
    this.#reconnectTimer = setTimeout(reconnect, RECONNECT_DELAY_MS);
    // During an outage, only a change of the reason is reported.
    if (session.wasReady || reason !== previousReason) {
      context.report(new GraftError('DRIVER_DISCONNECTED', `reconnecting to ${this.#server.name} (${reason})`));
    }
  }

  #publish(address: string, message: Message): void {
    if (this.#context === undefined || this.#isClosed) return;
    const { name, maxPayloadBytes } = this.#server;
    const payload = Buffer.from(encodeFrame(message)).toString('base64');
    if (payload.length > maxPayloadBytes) {
      const problem = `dropped a ${message.kind} of ${payload.length} bytes, since ${name} carries ${maxPayloadBytes}`;
      this.#context.report(new GraftError('DRIVER_FAILED', `${problem}: return fewer bytes from currentState()`));
      return;
    }
    this.#session?.publish({ topic: `${this.#context.cluster}:${address}`, payload });
  }
}
