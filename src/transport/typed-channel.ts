import { causeText, GraftError } from '../base/errors.ts';
import type { NodeId } from '../base/names.ts';
import type { ChannelContext, ChannelDriver } from './channel-driver.ts';
import type { PeerChannel, PeerChannelDriver } from './peer-channel-driver.ts';

export interface Codec<Message> {
  encode(message: Message): Uint8Array;
  /**
   * @param mayKeep whether the result may point into `payload`. Otherwise the driver may reuse that memory.
   * @throws GraftError `MALFORMED_MESSAGE`.
   */
  decode(payload: Uint8Array, mayKeep: boolean): Message;
}

/** `Address` is a subject on a {@link ChannelDriver}, and a node id on a {@link PeerChannelDriver}. */
export interface TypedChannelOptions<Message, Address> extends Pick<ChannelContext, 'report'> {
  readonly codec: Codec<Message>;
  /** Called with the subject or the authenticated sender. If it throws, the error is reported. */
  readonly receive: (message: Message, address: Address) => void;
}

interface ByteChannel<Address> extends Omit<PeerChannel, 'send'> {
  send(to: Address, payload: Uint8Array): void;
}

/**
 * Carries messages of one type over a driver's byte channel. A malformed payload, a receiver that throws and a driver
 * that throws are all reported, and the message is dropped.
 */
export class TypedChannel<Message, Address extends string = string> {
  readonly #channel: ByteChannel<Address>;
  readonly #options: TypedChannelOptions<Message, Address>;
  #isFailing = false;

  private constructor(channel: ByteChannel<Address>, options: TypedChannelOptions<Message, Address>) {
    this.#channel = channel;
    this.#options = options;
  }

  /** Resolves and rejects as {@link ChannelDriver.openChannel} does. */
  static async onSubjects<Message>(
    driver: ChannelDriver,
    options: TypedChannelOptions<Message, string> & Omit<ChannelContext, 'receive'>,
    signal?: AbortSignal,
  ): Promise<TypedChannel<Message>> {
    const { id, subjects, report, ended, permissions, needsEcho } = options;
    let mayKeep = false;
    const receive = (subject: string, payload: Uint8Array): void => deliver(options, subject, payload, mayKeep);
    const channel = await driver.openChannel({ id, subjects, receive, report, ended, permissions, needsEcho }, signal);
    mayKeep = channel.payloadsMayBeKept === true;
    const bytes: ByteChannel<string> = {
      get longestPayload() {
        return channel.longestPayload;
      },
      send: (subject, payload) => channel.publish(subject, payload),
      close: () => channel.close(),
    };
    return new TypedChannel(bytes, options);
  }

  /**
   * Rejects if {@link PeerChannelDriver.openPeerChannel} throws, and with `INVALID_OPTION` if a `name` is given to a
   * driver without {@link PeerChannelDriver.namedChannels}, which would ignore it.
   */
  static async toPeers<Message>(
    driver: PeerChannelDriver,
    options: TypedChannelOptions<Message, NodeId> & { readonly name?: string | undefined },
  ): Promise<TypedChannel<Message, NodeId>> {
    const { name } = options;
    if (name !== undefined && driver.namedChannels !== true) {
      const text = `cannot open the peer channel "${name}": the driver does not declare namedChannels. Use a driver that does`;
      throw new GraftError('INVALID_OPTION', text);
    }
    let channel: PeerChannel | undefined;
    const receive = (from: NodeId, payload: Uint8Array): void =>
      deliver(options, from, payload, channel?.payloadsMayBeKept === true);
    channel = await driver.openPeerChannel(receive, name);
    return new TypedChannel(channel, options);
  }

  /** The current payload limit in bytes, if there is one. */
  get longestPayload(): number | undefined {
    return this.#channel.longestPayload;
  }

  send(to: Address, message: Message): void {
    this.sendEncoded(to, this.#options.codec.encode(message));
  }

  /** For callers that check the size of a payload, or encode it once for several receivers. */
  sendEncoded(to: Address, payload: Uint8Array): void {
    try {
      this.#channel.send(to, payload);
      this.#isFailing = false;
    } catch (cause) {
      // Drivers must not throw. If one does, the message is lost, which every protocol tolerates. Report the first
      // failure of a series only.
      if (this.#isFailing) return;
      this.#isFailing = true;
      const text = `the driver threw while sending: ${causeText(cause)}`;
      this.#options.report(new GraftError('DRIVER_FAILED', text, { cause }));
    }
  }

  /** Does nothing on a transport without addresses. */
  sendToAddress(address: string, payload: Uint8Array): void {
    this.#channel.sendToAddress?.(address, payload);
  }

  close(): Promise<void> {
    return this.#channel.close();
  }
}

function deliver<Message, Address>(
  { codec, receive, report }: TypedChannelOptions<Message, Address>,
  address: Address,
  payload: Uint8Array,
  mayKeep: boolean,
): void {
  try {
    receive(codec.decode(payload, mayKeep), address);
  } catch (cause) {
    report(
      cause instanceof GraftError ? cause : new GraftError('INTERNAL', 'a message could not be handled', { cause }),
    );
  }
}
