import type { Rng } from '../../../../src/base/random.ts';
import type {
  BucketContext,
  BucketDriver,
  BucketEntry,
  BucketReply,
} from '../../../../src/pool/buckets/bucket-driver.ts';
import type { Clock } from '../../../../src/runtime/clock.ts';
import type { NodeClock } from '../../../../src/testing/clock/node-clock.ts';

/** One direction of a connection: it delays messages and keeps their order, as TCP does. */
export class Pipe {
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #queue: (() => void)[] = [];
  /** Messages are lost until then. */
  downUntilMs = 0;
  /** In addition to the usual few milliseconds. With `Infinity`, messages are lost. */
  delayMs = 0;
  #congestedUntilMs = 0;

  constructor(clock: Clock, rng: Rng) {
    this.#clock = clock;
    this.#rng = rng;
  }

  carry(arrive: () => void): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs < this.downUntilMs || this.delayMs === Number.POSITIVE_INFINITY) return;
    this.#congestedUntilMs = Math.max(this.#congestedUntilMs, nowMs + this.delayMs);
    this.#queue.push(arrive);
    this.#clock.setTimer(this.#congestedUntilMs - nowMs + 0.2 + 3 * this.#rng.next(), () => this.#queue.shift()?.());
  }
}

interface Connection {
  readonly context: BucketContext;
  readonly pipes: readonly Pipe[];
  deliver(receive: () => void): void;
}

/** A NATS server with one bucket, for real pools in simulated time. */
export class MemoryBucket {
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #entries = new Map<string, BucketEntry>();
  readonly #connections = new Set<Connection>();
  #revision = 0;

  constructor(clock: Clock, rng: Rng) {
    this.#clock = clock;
    this.#rng = rng;
  }

  /** The server is down for `downMs`. Its clients then reconnect one after another, within `reconnectMs`. */
  restart(downMs: number, reconnectMs: number): void {
    for (const { pipes } of this.#connections) {
      const untilMs = this.#clock.nowMs() + downMs + reconnectMs * this.#rng.next();
      for (const pipe of pipes) pipe.downUntilMs = untilMs;
    }
  }

  /**
   * @param process receives nothing once it is killed.
   * @param pipes carry its messages to the server, and back.
   */
  driverFor(process: NodeClock, pipes?: readonly Pick<Pipe, 'carry'>[]): BucketDriver {
    return {
      openBucket: async (context) => {
        const [up, down] = pipes ?? [new Pipe(this.#clock, this.#rng), new Pipe(this.#clock, this.#rng)];
        const connection: Connection = {
          context,
          pipes: [up, down],
          deliver: (receive) => down.carry(() => process.admit(receive)),
        };
        const answer = (request: number, reply: BucketReply) =>
          connection.deliver(() => context.answered(request, reply));
        this.#connections.add(connection);
        return {
          read: (request, key) => {
            up.carry(() =>
              answer(request, { kind: 'entry', revision: 0, value: undefined, ...this.#entries.get(key) }),
            );
          },
          write: (request, { key, expected, value }) => {
            up.carry(() => {
              for (const other of this.#connections) other.deliver(() => other.context.heard(key, value));
              answer(request, this.#write(key, expected, value));
            });
          },
          tell: (ear, payload) => {
            up.carry(() => {
              const listeners = [...this.#connections].filter((other) => other.context.ear === ear);
              for (const other of listeners) other.deliver(() => other.context.told(payload));
            });
          },
          close: async () => void this.#connections.delete(connection),
        };
      },
    };
  }

  #write(key: string, expected: number, value: Uint8Array): BucketReply {
    if ((this.#entries.get(key)?.revision ?? 0) !== expected) return { kind: 'refused' };
    this.#revision += 1;
    this.#entries.set(key, { revision: this.#revision, value });
    return { kind: 'written', revision: this.#revision };
  }
}
