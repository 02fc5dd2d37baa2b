import { GraftError } from '../../../base/errors.js';
import { Attempt, pause } from '../../../runtime/timeouts.js';
import { readClientFailure } from '../connection/client-failure.js';
import type { NatsConnectOptions, NatsStatusLike } from '../connection/connection-like.js';
import { RECOMMENDED_CONNECT_OPTIONS } from '../connection/recommended-options.js';
import { type Dialled, dial } from './dial.js';
import type { NatsClient } from './import-client.js';
import { ServerPool } from './server-pool.js';

/** The options to connect with, or a function that returns them. It is called before every round of dials. */
export type NatsConnectSource = NatsConnectOptions | (() => NatsConnectOptions | Promise<NatsConnectOptions>);

/** A round of dials in which no server accepted. */
export interface FailedRound {
  /** `DRIVER_FAILED`, with each server's reason, or `INVALID_OPTION`. */
  readonly error: GraftError;
  /** True if every server was away or silent. Then none has refused this user, and nothing has to be changed here. */
  readonly isAbsence: boolean;
}

/** The limit for one address, whatever the name server does and however many IP addresses the name has. */
const LONGEST_DIAL_MS = 10_000;
/** The longest pause between two rounds. */
const LONGEST_PAUSE_MS = 2_000;

/**
 * Finds a server that accepts a connection. It tries round after round, each with the options and files of that moment.
 */
export class Dialler {
  readonly #source: NatsConnectSource;
  readonly #client: NatsClient;
  readonly #pool = new ServerPool();
  #shortestPauseMs: number = RECOMMENDED_CONNECT_OPTIONS.reconnectTimeWait;

  constructor(source: NatsConnectSource, client: NatsClient) {
    this.#source = source;
    this.#client = client;
  }

  /**
   * Resolves with the first connection, or with `undefined` when `signal` aborts. The pause between two rounds is a
   * quarter of the time that it has tried so far, at most two seconds.
   * @param failed hears of every round without success. If it throws, the search ends with that error.
   */
  async untilReached(signal: AbortSignal, failed: (round: FailedRound) => void): Promise<Dialled | undefined> {
    const beganMs = performance.now();
    while (!signal.aborted) {
      const outcome = await this.#round(signal);
      if ('connection' in outcome) {
        this.#pool.learn(outcome.connection, outcome.address);
        return outcome;
      }
      if (signal.aborted) return undefined;
      failed(outcome);
      const quarterMs = (performance.now() - beganMs) / 4;
      await pause(Math.max(this.#shortestPauseMs, Math.min(quarterMs, LONGEST_PAUSE_MS)), signal);
    }
    return undefined;
  }

  /**
   * Resolves when the connection is lost or closed.
   * @param complained hears the errors that the server reports until then.
   */
  async untilLost(dialled: Dialled, complained: (status: NatsStatusLike) => void): Promise<void> {
    // A connection that was lost before this call has no more events. Its `closed()` still tells.
    const closed = dialled.connection.closed().then(() => new Promise((resolve) => setImmediate(resolve)));
    await Promise.race([this.#follow(dialled, complained).catch(() => closed), closed]);
    this.#pool.lose(dialled.address);
  }

  async #follow({ connection, address }: Dialled, complained: (status: NatsStatusLike) => void): Promise<void> {
    for await (const status of connection.status()) {
      if (status.type === 'update') this.#pool.learn(connection, address);
      if (status.type === 'error') complained(status);
      // A stale connection is lost too: its pings are not answered. The client itself would first wait until everything
      // unsent has left.
      if (status.type === 'staleConnection' || status.type === 'disconnect') return;
    }
  }

  /** Tries every server once, in turn, until one accepts. */
  async #round(signal: AbortSignal): Promise<Dialled | FailedRound> {
    const refusals: Refusal[] = [];
    try {
      const options = await within(signal, (attempt) => attempt.settle(readOptions(this.#source)));
      this.#shortestPauseMs = options.reconnectTimeWait ?? RECOMMENDED_CONNECT_OPTIONS.reconnectTimeWait;
      const { addresses, needsTls } = this.#pool.inOrder(options);
      const client = this.#client;
      for (const address of addresses) {
        try {
          return await within(signal, (attempt) => dial({ client, address, options, needsTls, attempt }));
        } catch (cause) {
          if (signal.aborted) break;
          refusals.push({ server: address.hostPort, cause });
        }
      }
      return failureOf(refusals);
    } catch (cause) {
      if (cause instanceof GraftError) return { error: cause, isAbsence: false };
      const text = `the options for the NATS connection could not be read: ${readClientFailure(cause).text}`;
      return { error: new GraftError('DRIVER_FAILED', text, { cause }), isAbsence: false };
    }
  }
}

async function readOptions(source: NatsConnectSource): Promise<NatsConnectOptions> {
  return typeof source === 'function' ? await source() : source;
}

async function within<T>(signal: AbortSignal, work: (attempt: Attempt) => Promise<T>): Promise<T> {
  const attempt = new Attempt({ limitMs: LONGEST_DIAL_MS, expired: () => new Error('timeout'), signal });
  try {
    return await work(attempt);
  } finally {
    attempt.end();
  }
}

interface Refusal {
  readonly server: string;
  readonly cause: unknown;
}

/**
 * Makes one error of a round, such as `no connection to NATS at n1:4222, n2:4222: connection refused; n3:4222: no
 * answer in time`.
 */
function failureOf(refusals: readonly Refusal[]): FailedRound {
  const servers = new Map<string, string[]>();
  const failures = refusals.map(({ server, cause }) => {
    const failure = readClientFailure(cause);
    servers.set(failure.text, [...(servers.get(failure.text) ?? []), server]);
    return failure;
  });
  // Sorted, since servers are dialled in random order: the same trouble should always have the same text.
  const parts = [...servers].map(([text, names]) => `${names.sort().join(', ')}: ${text}`).sort();
  const cause = refusals.at(-1)?.cause;
  return {
    error: new GraftError('DRIVER_FAILED', `no connection to NATS at ${parts.join('; ')}`, { cause }),
    isAbsence: failures.every(({ kind }) => kind === 'away'),
  };
}
