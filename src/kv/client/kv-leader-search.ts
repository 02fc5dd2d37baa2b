import type { KvEndpoint } from './kv-endpoint.ts';

/** Also the timeout of a probe, so that searches do not pile up. */
const SEARCH_EVERY_MS = 1_000;

/**
 * Probes the other endpoints while calls go to a follower. No call waits for these probes, so a frozen node costs nothing.
 * They outlive the call that has started them, since a lookup and a handshake often take longer.
 */
export class LeaderSearch {
  readonly #closed: AbortSignal;
  readonly #onFound: (leader: KvEndpoint) => void;
  #searchedAtMs = -Infinity;

  constructor(closed: AbortSignal, onFound: (leader: KvEndpoint) => void) {
    this.#closed = closed;
    this.#onFound = onFound;
  }

  /** @param endpoints in the order in which they are tried. */
  runIfDue(endpoints: ReadonlyMap<string, KvEndpoint>, nowMs: number): void {
    if (nowMs - this.#searchedAtMs < SEARCH_EVERY_MS) return;
    const [first, ...others] = endpoints.values();
    if (first?.leads !== false) return;
    this.#searchedAtMs = nowMs;
    void Promise.allSettled(others.map((endpoint) => this.#probe(endpoint)));
  }

  async #probe(endpoint: KvEndpoint): Promise<void> {
    await endpoint.probe({ silenceMs: SEARCH_EVERY_MS, stop: this.#closed, isBackground: true });
    if (endpoint.leads) this.#onFound(endpoint);
  }
}
