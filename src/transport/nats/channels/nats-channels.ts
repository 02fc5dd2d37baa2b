import { GraftError } from '../../../base/errors.js';
import { Attempt } from '../../../runtime/timeouts.js';
import type { Channel, ChannelContext } from '../../channel-driver.js';
import type { NatsSource } from '../check-options.js';
import { NatsLink } from '../nats-link.js';
import { NatsChannel, type NatsChannelStart } from './nats-channel.js';
import { RecentSubjects } from './recent-subjects.js';

/** The time limits of opening and closing, in milliseconds. */
export interface NatsChannelsLimits {
  readonly openTimeoutMs: number;
  readonly closeTimeoutMs: number;
}

/** The arguments of a channel; the connection is that of the link. */
export type SharedChannelStart = Omit<NatsChannelStart, 'connection' | 'monitor' | 'attempt'>;

/** Work that has to be done on a new channel before it is of use. */
export interface ChannelPreparation {
  /** Rejects with the reason of `attempt` if that is broken off. */
  readonly run: (channel: NatsChannel, attempt: Attempt) => Promise<void>;
  /** The reason why it takes so long, in words; empty if there is none. */
  readonly obstacle: string;
}

/** An open channel on a shared connection. */
export interface SharedChannel {
  readonly channel: NatsChannel;
  /** Closes the channel, and the connection if nobody else uses it; see `Channel.close`. */
  readonly close: () => Promise<void>;
}

/** Opens channels that share one connection, that of a {@link NatsLink}. */
export class NatsChannels {
  readonly #link: NatsLink;
  readonly #limits: NatsChannelsLimits;

  constructor(source: NatsSource | NatsLink, limits: NatsChannelsLimits) {
    this.#link = source instanceof NatsLink ? source : new NatsLink(source);
    this.#limits = limits;
  }

  /** {@inheritDoc ChannelDriver.openChannel} */
  async open(context: ChannelContext, signal: AbortSignal | undefined): Promise<Channel> {
    const published = new RecentSubjects();
    const { channel, close } = await this.openNatsChannel(startOf(context, published), signal);
    return {
      get longestPayload() {
        return channel.longestPayload;
      },
      // The clients hand messages to iterators that read them later, so they cannot use their memory again.
      payloadsMayBeKept: true,
      publish: (subject, payload) => {
        published.note(subject);
        channel.publish(subject, payload, { what: `${payload.length} bytes` });
      },
      close,
    };
  }

  /**
   * Opens a channel that can do more than those of other transports: publish with headers, and with a reply subject.
   */
  async openNatsChannel(
    start: SharedChannelStart,
    signal: AbortSignal | undefined,
    preparation?: ChannelPreparation,
  ): Promise<SharedChannel> {
    const attempt = this.#attempt(this.#limits.openTimeoutMs, signal, preparation);
    let isPrepared = false;
    const report = (error: GraftError): void => {
      // A missing permission. The preparation would wait for its answers in vain.
      if (!isPrepared && error.code === 'DRIVER_FAILED') attempt.breakOff(error);
      else start.report(error);
    };
    try {
      const linked = await this.#link.use({ report: start.report, attempt });
      let channel: NatsChannel | undefined;
      try {
        channel = await NatsChannel.open({ ...start, ...linked, report, attempt });
        await preparation?.run(channel, attempt);
        isPrepared = true;
        return this.#share(channel);
      } catch (error) {
        await this.#release(channel);
        throw error;
      }
    } finally {
      attempt.end();
    }
  }

  #share(channel: NatsChannel): SharedChannel {
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => {
      closed ??= this.#release(channel);
      return closed;
    };
    return { channel, close };
  }

  /**
   * Closes `channel`, and then the connection if no other channel uses it. Does not wait for a silent server longer
   * than `closeTimeoutMs`.
   */
  async #release(channel?: NatsChannel): Promise<void> {
    const closing = this.#attempt(this.#limits.closeTimeoutMs);
    await channel?.close(closing);
    await closing.settle(this.#link.release()).catch(() => undefined);
    closing.end();
  }

  #attempt(limitMs: number, signal?: AbortSignal, preparation?: ChannelPreparation): Attempt {
    const expired = (): GraftError => {
      const obstacle = preparation?.obstacle ?? '';
      return obstacle === '' ? this.#link.expired(limitMs) : new GraftError('DRIVER_FAILED', obstacle);
    };
    return new Attempt({ limitMs, expired, signal });
  }
}

function startOf(
  { subjects, receive, report, ended, permissions }: ChannelContext,
  published: Pick<RecentSubjects, 'has'>,
): SharedChannelStart {
  return {
    report,
    ended,
    subjects: subjects.map((subject) => ({ subject, hear: (message) => receive(message.subject, message.data) })),
    // The kind is the first two tokens. There are few of those, and a refused permission is reported once for each
    // kind.
    kindOf: (subject) => (published.has(subject) ? subject.split('.', 2).join('.') : undefined),
    permissions,
  };
}
