import { GraftError } from '../../base/errors.ts';
import type { DriverContext } from '../../election/rpc-driver.ts';
import { resolveTarget } from './addresses.ts';
import type { PeerSettings } from './options.ts';
import { PeerHealth, type PeerObserver } from './peer-health.ts';
import { MAX_GUESTS, type PeerTable } from './peer-table.ts';

/** A node that is not listed says hello ten times a second. */
const UNANSWERED_UNTIL_REPORT = 30;

/** A message is ignored if the address leads to its sender. */
export type JoinReply = 'accepted' | 'ignored' | { readonly status: number | string; readonly reason: string };

interface JoinDeps {
  readonly settings: PeerSettings;
  readonly context: DriverContext;
  readonly table: PeerTable;
  readonly observer: PeerObserver;
  /** Sends one request on a connection of its own. Rejects if no node is serving there, or when `signal` aborts. */
  readonly post: (address: URL, body: Buffer, signal: AbortSignal) => Promise<JoinReply>;
}

/** Sends a replica's messages to addresses at which it does not know the node. */
export class JoinTargets {
  readonly #deps: JoinDeps;
  /** The least recently used one comes first. */
  readonly #targets = new Map<string, JoinTarget>();

  constructor(deps: JoinDeps) {
    this.#deps = deps;
  }

  send(address: URL, body: Buffer): void {
    const target = this.#targets.get(address.href) ?? new JoinTarget(address, this.#deps);
    this.#targets.delete(address.href);
    this.#targets.set(address.href, target);
    for (const [href, oldest] of [...this.#targets].slice(0, -MAX_GUESTS)) {
      this.#targets.delete(href);
      void oldest.close();
    }
    void target.send(body);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#targets.values()].map((target) => target.close()));
  }
}

/** An address in `join`. Any node may be there, or several, if it is the name of a headless service. */
class JoinTarget {
  readonly #address: URL;
  readonly #deps: JoinDeps;
  readonly #health: PeerHealth;
  /** The pending request to each machine. Messages for it are dropped meanwhile, and the replica repeats them. */
  readonly #inFlight = new Map<string, Promise<void>>();
  readonly #closed = new AbortController();
  #accepted = 0;
  #isResolving = false;

  constructor(address: URL, deps: JoinDeps) {
    this.#address = address;
    this.#deps = deps;
    this.#health = new PeerHealth({ id: undefined, base: address }, deps.observer);
  }

  /** Never rejects. */
  async send(body: Buffer): Promise<void> {
    if (this.#isResolving) return;
    this.#isResolving = true;
    const { settings, table } = this.#deps;
    const lookup = async (host: string) => (await table.resolver.resolve(host)).addresses;
    const addresses = await resolveTarget(this.#address, settings, lookup);
    this.#isResolving = false;
    if (this.#closed.signal.aborted) return;
    for (const address of addresses) {
      if (!this.#inFlight.has(address.href)) this.#inFlight.set(address.href, this.#post(address, body));
    }
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all(this.#inFlight.values());
  }

  /** A member answers every hello. If no answer ever arrives, this node's own address is wrong. */
  #onAccepted(): void {
    const { table, settings, context, observer } = this.#deps;
    this.#accepted += 1;
    if (this.#accepted !== UNANSWERED_UNTIL_REPORT || table.wasReached) return;
    const own = (settings.address ?? settings.peers.get(context.id))?.href;
    const text = `the join address ${this.#address.href} accepts this node's messages, but no member has reached it at ${own}`;
    observer.report(new GraftError('DRIVER_DISCONNECTED', `${text}: check its address, and any firewall`));
  }

  async #post(address: URL, body: Buffer): Promise<void> {
    try {
      const reply = await this.#deps.post(address, body, this.#closed.signal);
      if (reply === 'accepted') this.#onAccepted();
      if (typeof reply === 'string') this.#health.succeeded();
      else this.#health.rejected(reply.status, reply.reason);
    } catch (cause) {
      this.#health.failed(cause, performance.now());
    }
    this.#inFlight.delete(address.href);
  }
}
