import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import type { PoolMessage } from '../../core/pool/messages.js';
import type { ChannelContext, ChannelDriver } from '../../transport/channel-driver.js';
import { TypedChannel } from '../../transport/typed-channel.js';
import type { ControlMessage } from '../../wire/pool/control.js';
import { decodePoolMessage } from '../../wire/pool/decode.js';
import { encodePoolMessage } from '../../wire/pool/encode.js';

/** The arguments of {@link PoolChannel.open}. */
export interface PoolChannelStart extends Omit<ChannelContext, 'receive' | 'permissions'> {
  readonly driver: ChannelDriver;
  /**
   * Takes a message that arrived on `subject`. Must not throw.
   * @returns false if such a message does not belong there.
   */
  readonly receive: (message: PoolMessage | ControlMessage, subject: string) => boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Carries the messages between members, voters and people. Anything else that arrives is reported and dropped. */
export class PoolChannel {
  readonly #channel: TypedChannel<PoolMessage | ControlMessage>;

  private constructor(channel: TypedChannel<PoolMessage | ControlMessage>) {
    this.#channel = channel;
  }

  /** Resolves when messages of others will arrive. Rejects as `ChannelDriver.openChannel` does. */
  static async open({ driver, receive, signal, ...context }: PoolChannelStart): Promise<PoolChannel> {
    const codec = { encode: encodePoolMessage, decode: (payload: Uint8Array) => decodePoolMessage(payload) };
    const route = (message: PoolMessage | ControlMessage, subject: string): void => {
      if (receive(message, subject)) return;
      const text = `malformed pool message: the ${message.kind} was published to ${describe(subject)}, where none belongs`;
      throw new GraftError('MALFORMED_MESSAGE', text);
    };
    const permissions = 'what pools need is in docs/guide/pools.md, permissions';
    return new PoolChannel(
      await TypedChannel.onSubjects(driver, { ...context, codec, receive: route, permissions }, signal),
    );
  }

  say(subject: string, message: PoolMessage | ControlMessage): void {
    this.#channel.send(subject, message);
  }

  close(): Promise<void> {
    return this.#channel.close();
  }
}
