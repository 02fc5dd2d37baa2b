import type { Message } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import { type DriverContext, type RpcDriver, warmUpDriver } from '../../transport/rpc-driver.js';

/**
 * Asks the user's `grantVote` before a request for a vote reaches the node (rule 13, application position).
 *
 * The node needs the answer at once when it takes the request, but the user's hook runs in another thread. So the
 * request waits here until the answer is in. It then reaches the node later than other messages, as may happen in any
 * network.
 */
export class GrantVoteDriver implements RpcDriver {
  readonly #driver: RpcDriver;
  readonly #askUser: (position: Uint8Array) => Promise<boolean>;
  /** The answers, by the very bytes that the node will ask about. */
  readonly #verdicts = new WeakMap<Uint8Array, boolean>();

  /** @param askUser asks the hook. Must not reject. */
  constructor(driver: RpcDriver, askUser: (position: Uint8Array) => Promise<boolean>) {
    this.#driver = driver;
    this.#askUser = askUser;
  }

  /** The `grantVote` of the node's handler. */
  grantVote(position: Uint8Array): boolean {
    return this.#verdicts.get(position) ?? false;
  }

  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    await this.#driver.init({ ...context, receive: (message) => this.#take(message, context) }, signal);
  }

  broadcast(message: Message): void {
    this.#driver.broadcast(message);
  }

  send(to: NodeId, message: Message): void {
    this.#driver.send(to, message);
  }

  warmUp(message: Message): void {
    warmUpDriver(this.#driver, message);
  }

  close(): Promise<void> {
    return this.#driver.close();
  }

  #take(message: Message, { receive }: DriverContext): void {
    if (message.kind !== 'voteRequest' && message.kind !== 'preVoteRequest') {
      receive(message);
      return;
    }
    const position = message.position ?? new Uint8Array(0);
    void this.#askUser(position).then((granted) => {
      this.#verdicts.set(position, granted);
      receive({ ...message, position });
    });
  }
}
