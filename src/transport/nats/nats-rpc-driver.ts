import { GraftError } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import type { SharedParts } from '../../runtime/host.js';
import { Attempt } from '../../runtime/timeouts.js';
import { decodeMessage, encodeMessage } from '../../wire/election/codec.js';
import type { Channel, ChannelContext, ChannelDriver } from '../channel-driver.js';
import type { DriverContext, RpcDriver } from '../rpc-driver.js';
import { NatsChannels } from './channels/nats-channels.js';
import { checkLimit, type NatsSource } from './check-options.js';
import { NatsLink } from './nats-link.js';
import { NatsSession } from './session.js';
import { tolerantSource } from './tolerant-options.js';

/**
 * The options of the driver itself. It has its own time limits, since the clients wait for a silent server far longer
 * than an election lasts.
 */
export interface NatsDriverOptions {
  /**
   * True if anybody who may publish on the cluster's subjects can make the node step down (docs/reference/formats.md). Default
   * false.
   */
  readonly allowStepDown?: boolean;
  /** Milliseconds that `init` may take, including the dial of a connection of its own. 1 to 2^31 - 1, default 5000. */
  readonly initTimeoutMs?: number;
  /** Milliseconds that `close` waits for sent messages to leave. 1 to 2^31 - 1, default 1000. */
  readonly closeTimeoutMs?: number;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: { allowStepDown: true, initTimeoutMs: true, closeTimeoutMs: true } satisfies OptionNames<NatsDriverOptions>,
};

/**
 * Carries a node's messages over NATS (docs/reference/nats.md; the subjects are in docs/reference/formats.md).
 *
 * It takes a connection of `nats` 2.x or `@nats-io/transport-node` 3.x, which still belongs to the caller: several
 * nodes may share it, and the driver never closes, drains or reconfigures it. Or it takes the options to open one of
 * its own. A process with many nodes gives the driver of each the same {@link NatsLink}.
 */
export class NatsRpcDriver implements RpcDriver, ChannelDriver {
  readonly #link: NatsLink;
  readonly #isShared: boolean;
  readonly #initTimeoutMs: number;
  readonly #closeTimeoutMs: number;
  readonly #allowStepDown: boolean;
  #channels: NatsChannels | undefined;
  #attempt: Attempt | undefined;
  #opening: Promise<NatsSession> | undefined;
  #session: NatsSession | undefined;
  #closing: Promise<void> | undefined;

  /**
   * @throws GraftError `INVALID_OPTION` when `source` is neither a connection, nor options, nor a link, or when an option
   *   is unknown or out of range.
   */
  constructor(source: NatsSource | NatsLink, options: NatsDriverOptions = {}) {
    checkOptions(options, GROUP);
    const { initTimeoutMs = 5_000, closeTimeoutMs = 1_000, allowStepDown = false } = options;
    this.#isShared = source instanceof NatsLink;
    this.#link = source instanceof NatsLink ? source : new NatsLink(tolerantSource(source));
    this.#initTimeoutMs = checkLimit('initTimeoutMs', initTimeoutMs);
    this.#closeTimeoutMs = checkLimit('closeTimeoutMs', closeTimeoutMs);
    if (typeof allowStepDown !== 'boolean') {
      throw new GraftError('INVALID_OPTION', `allowStepDown is ${describe(allowStepDown)}: give true or false`);
    }
    this.#allowStepDown = allowStepDown;
  }

  /**
   * Subscribes, and resolves when the server has the node's subscriptions. If the connection is down, it waits within
   * `initTimeoutMs` for it to come back. After a rejection it may be called again.
   * @throws GraftError `DRIVER_FAILED` with advice: no client is installed, no server accepts, a permission is missing
   *   (the error names the subject), no answer came in time. `DRIVER_IN_USE` when the driver serves or served a node.
   *   The reason of `signal`.
   */
  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    if (this.#opening !== undefined || this.#closing !== undefined) {
      throw new GraftError(
        'DRIVER_IN_USE',
        'this NatsRpcDriver serves or served a node: give each node its own driver',
      );
    }
    const limitMs = this.#initTimeoutMs;
    const attempt = new Attempt({ limitMs, expired: () => this.#link.expired(limitMs), signal });
    this.#attempt = attempt;
    this.#opening = this.#open(context, attempt);
    try {
      this.#session = await this.#opening;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    } finally {
      attempt.end();
      this.#attempt = undefined;
    }
  }

  broadcast(message: Message): void {
    this.#session?.broadcast(message);
  }

  send(to: NodeId, message: Message): void {
    this.#session?.send(to, message);
  }

  warmUp(message: Message): void {
    decodeMessage(message.kind, encodeMessage(message));
  }

  /** @deprecated Use {@link warmUp}. */
  rehearse(message: Message): void {
    this.warmUp(message);
  }

  /** {@inheritDoc RpcDriver.shared} */
  get shared(): SharedParts {
    return this.#link.shared;
  }

  /**
   * {@inheritDoc ChannelDriver.openChannel} All channels of a driver share its connection. If it is the driver's own,
   * it is closed with the last of them.
   * @throws GraftError `DRIVER_FAILED` with advice, as {@link init}.
   */
  openChannel(context: ChannelContext, signal?: AbortSignal): Promise<Channel> {
    this.#channels ??= new NatsChannels(this.#link, {
      openTimeoutMs: this.#initTimeoutMs,
      closeTimeoutMs: this.#closeTimeoutMs,
    });
    return this.#channels.open(context, signal);
  }

  /**
   * Ends the subscriptions, and the connection if it is the driver's own. Takes at most `closeTimeoutMs`, even if the
   * server is silent. Breaks off an `init` that is under way. Never rejects.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(context: DriverContext, attempt: Attempt): Promise<NatsSession> {
    const linked = await this.#link.use({ report: context.report, attempt });
    try {
      const allowStepDown = this.#allowStepDown;
      return await NatsSession.open({ ...linked, isShared: this.#isShared, context, attempt, allowStepDown });
    } catch (error) {
      await this.#withinCloseTimeout((closing) => closing.settle(this.#link.release()));
      throw error;
    }
  }

  async #close(): Promise<void> {
    this.#attempt?.breakOff(new GraftError('DRIVER_FAILED', 'the driver was closed while it started'));
    const session = await this.#opening?.catch(() => undefined);
    this.#session = undefined;
    if (session === undefined) return;
    await this.#withinCloseTimeout(async (closing) => {
      await session.close(closing);
      await closing.settle(this.#link.release());
    });
  }

  /** Runs `work`, but does not wait for a silent server longer than `closeTimeoutMs`. */
  async #withinCloseTimeout(work: (closing: Attempt) => Promise<void>): Promise<void> {
    const limitMs = this.#closeTimeoutMs;
    const closing = new Attempt({
      limitMs,
      expired: () => new GraftError('DRIVER_FAILED', `the NATS server did not answer within ${limitMs} ms`),
    });
    await work(closing).catch(() => undefined);
    closing.end();
  }
}
