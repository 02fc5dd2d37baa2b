import { AssertionError } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Message } from '../../base/messages.js';
import { parseClusterName, parseNodeId } from '../../base/names.js';
import type { DriverCapabilities } from './capabilities.js';
import type { SuiteLimits } from './limits.js';
import { RecordingPeer } from './recording-peer.js';
import { route } from './route.js';
import type { SuiteNetwork } from './suite-network.js';

/** The time after which a message is sent again, in milliseconds. Only drivers that may lose messages need it. */
const RESEND_MS = 50;

/** Options of a peer that joins the network. */
export interface Joining {
  readonly id: string;
  /** Default `suite`. */
  readonly cluster?: string;
  /** Default false. */
  readonly interop?: boolean;
}

/** The network of one test, and the peers on it. Every wait has a limit. */
export class Bench {
  readonly network: SuiteNetwork;
  readonly capabilities: DriverCapabilities;
  readonly limits: SuiteLimits;
  readonly #peers: RecordingPeer[] = [];
  readonly #watchers = new Set<() => void>();

  constructor(network: SuiteNetwork, capabilities: DriverCapabilities, limits: SuiteLimits) {
    this.network = network;
    this.capabilities = capabilities;
    this.limits = limits;
  }

  /** Makes a peer whose driver has not been started. */
  async newcomer({ id, cluster = 'suite', interop = false }: Joining): Promise<RecordingPeer> {
    const peer = new RecordingPeer({
      driver: await this.network.createDriver(),
      cluster: parseClusterName(cluster),
      id: parseNodeId(id),
      interop,
      onEvent: () => {
        for (const look of this.#watchers) look();
      },
    });
    this.#peers.push(peer);
    return peer;
  }

  /** Makes a peer that listens. */
  async join(joining: Joining): Promise<RecordingPeer> {
    const peer = await this.newcomer(joining);
    await this.within(peer.driver.init(peer.context), `init of ${peer.id}`);
    return peer;
  }

  /** Waits for `promise`. Throws an AssertionError that names `what` when that takes too long. */
  async within<Result>(promise: Promise<Result>, what: string): Promise<Result> {
    const { timeoutMs } = this.limits;
    const over = new AbortController();
    const limit = sleep(timeoutMs, undefined, { signal: over.signal }).then(() => {
      throw new AssertionError({ message: `${what} did not come to an end within ${timeoutMs} ms` });
    });
    try {
      return await Promise.race([promise, limit]);
    } finally {
      limit.catch(() => undefined);
      over.abort();
    }
  }

  /** Waits until `condition` is true. Checks it after every message and report. */
  async until(condition: () => boolean, what: string): Promise<void> {
    if (condition()) return;
    const { promise, resolve } = withResolvers();
    const look = () => {
      if (condition()) resolve();
    };
    this.#watchers.add(look);
    try {
      await this.within(promise, what);
    } finally {
      this.#watchers.delete(look);
    }
  }

  /**
   * Lets `from` send `message`, by broadcast or to each of `to`, and waits until all of `to` have received it. A driver
   * that claims to be reliable has one attempt. With any other, the message is sent again and again, as nodes do.
   */
  async deliver(
    message: Message,
    { from, to }: { readonly from: RecordingPeer; readonly to: readonly RecordingPeer[] },
  ): Promise<void> {
    const ids = new Set(to.map((peer) => peer.id));
    const attempt = () => {
      if (route(message.kind) === 'broadcast') from.driver.broadcast(message);
      else for (const id of ids) from.driver.send(id, message);
    };
    attempt();
    const again = this.capabilities.reliable ? undefined : setInterval(attempt, RESEND_MS);
    try {
      await this.until(
        () => to.every((peer) => peer.hasHeard(message)),
        `${message.kind} from ${from.id} to ${to.map((peer) => peer.id).join(', ')}`,
      );
    } finally {
      clearInterval(again);
    }
  }

  /** Waits long enough for a wrong message to arrive. */
  async quiet(): Promise<void> {
    await sleep(this.limits.quietMs);
  }

  /** Closes all drivers and the network. A driver that fails to close is ignored, since other tests check that. */
  async dispose(): Promise<void> {
    await Promise.allSettled(this.#peers.map((peer) => this.within(peer.driver.close(), `close of ${peer.id}`)));
    await this.network.close();
  }
}

function withResolvers(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve: () => void = () => undefined;
  const promise = new Promise<void>((settled) => {
    resolve = settled;
  });
  return { promise, resolve };
}
