import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import type { PeerReceiver } from '../peer-channel-driver.ts';

/** Each one costs a connection and a queue for every peer. */
export const MAX_NAMED_CHANNELS = 8;

/** On the wire a name follows this, in the HTTP route and in `ListenRequest.Channel`. */
const WIRE_PREFIX = 'channel/';
const NAME = /^[a-z][a-z0-9-]{0,31}$/;

export function wireNameOf(name: string): string {
  return WIRE_PREFIX + name;
}

/** The inverse of {@link wireNameOf}; `undefined` if `text` does not denote a named channel. */
export function channelNameIn(text: string): string | undefined {
  const name = text.slice(WIRE_PREFIX.length);
  return text.startsWith(WIRE_PREFIX) && NAME.test(name) ? name : undefined;
}

/** The receivers of a driver's open peer channels, by name. The name of a replica's channel is `undefined`. */
export class OpenChannels {
  readonly #driver: string;
  readonly #receivers = new Map<string | undefined, PeerReceiver>();
  #names: readonly string[] = [];

  /** @param driver the name of the driver's class, for error messages. */
  constructor(driver: string) {
    this.#driver = driver;
  }

  /** The named channels. */
  get names(): readonly string[] {
    return this.#names;
  }

  receiverOf(name: string | undefined): PeerReceiver | undefined {
    return this.#receivers.get(name);
  }

  /** @throws GraftError `DRIVER_IN_USE` if it is open; `INVALID_OPTION` for an invalid name, or one too many. */
  open(name: string | undefined, receive: PeerReceiver): void {
    if (this.#receivers.has(name)) {
      const text =
        name === undefined
          ? 'serves a replica: give each replica its own driver'
          : `has an open channel ${describe(name)}: close it first, or use another driver`;
      throw new GraftError('DRIVER_IN_USE', `this ${this.#driver} ${text}`);
    }
    if (name !== undefined) {
      this.#checkNewName(name);
      this.#names = [...this.#names, name];
    }
    this.#receivers.set(name, receive);
  }

  close(name: string | undefined): void {
    this.#receivers.delete(name);
    this.#names = this.#names.filter((other) => other !== name);
  }

  #checkNewName(name: unknown): void {
    if (typeof name !== 'string' || !NAME.test(name)) {
      const advice = "give 1 to 32 lowercase letters, digits and '-', beginning with a letter";
      throw new GraftError('INVALID_OPTION', `the name of a peer channel is ${describe(name)}: ${advice}`);
    }
    if (this.#names.length >= MAX_NAMED_CHANNELS) {
      const text = `cannot open the channel ${describe(name)}: this ${this.#driver} has ${MAX_NAMED_CHANNELS} named channels, which is the limit`;
      throw new GraftError('INVALID_OPTION', `${text}. Close one of ${this.#names.join(', ')}`);
    }
  }
}
