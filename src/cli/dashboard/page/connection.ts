import { elapsed } from '../../text/time-text.ts';
import type { Greeting, PageUpdate } from '../page-protocol.ts';
import { byId, setText } from './elements.ts';

/** Renders a snapshot, and returns whether the poll behind it got any response. */
type Render<Shown> = (snapshot: Shown, greeting: Greeting) => boolean;

const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_MS = 1_000;
/** How often the age of the last snapshot is checked. */
const CHECK_EVERY_MS = 250;

export function fetchWithin(url: string, timeoutMs = REQUEST_TIMEOUT_MS, init: RequestInit = {}): Promise<Response> {
  // With its cache, a browser would send the equal requests of several tabs one after the other.
  return fetch(url, { ...init, cache: 'no-store', signal: AbortSignal.timeout(timeoutMs) });
}

/** Receives snapshots until the page is closed, and shows whether they are current: stale data is worse than none. */
export class Connection {
  isLive = false;
  readonly #chip = byId('sight');
  readonly #headline = byId('headline');
  #version: string | undefined;
  #snapshotId = '';
  #staleAfterMs = 5_000;
  #receivedMs = 0;
  #failure: string | undefined = 'connecting …';
  /** Snapshots keep coming while NATS is down, so their arrival alone does not mean "live". */
  #hasAnswers = false;

  /** The time since the last snapshot. */
  get ageMs(): number {
    return performance.now() - this.#receivedMs;
  }

  open<Shown>(render: Render<Shown>): void {
    setInterval(() => this.#showState(), CHECK_EVERY_MS);
    void this.#receive(render);
  }

  async #receive<Shown>(render: Render<Shown>): Promise<void> {
    const update = await this.#fetchUpdate<Shown>();
    if (update !== undefined) this.#snapshotId = update.id;
    // Before rendering, so that an error there does not end the updates.
    void this.#receive(render);
    if (update === undefined) return;
    const { greeting, snapshot } = update;
    // Another version is serving the page, and its snapshots may have another format.
    if (this.#version !== undefined && this.#version !== greeting.version) location.reload();
    this.#version = greeting.version;
    this.#staleAfterMs = greeting.patienceMs;
    this.#receivedMs = performance.now();
    this.#failure = undefined;
    this.#hasAnswers = render(snapshot, greeting);
    this.#showState();
  }

  /** Resolves with `undefined` if there is no new snapshot yet, or after the backoff that follows a failure. */
  async #fetchUpdate<Shown>(): Promise<PageUpdate<Shown> | undefined> {
    let status = '';
    try {
      const response = await fetchWithin(`/snapshot?after=${this.#snapshotId}`);
      if (response.status === 204) return undefined;
      // The data is not validated: it comes from the server that also served this script, so it has exactly these types.
      if (response.ok) return await response.json();
      status = ` (HTTP ${response.status})`;
    } catch {
      // Browsers do not say why a request has failed.
    }
    const age = this.#version === undefined ? '' : `. Last update ${elapsed(this.ageMs)} ago`;
    this.#failure = `no connection to graft dashboard${status}; trying again${age}`;
    this.#snapshotId = '';
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    return undefined;
  }

  /** Updates the indicator and the title. */
  #showState(): void {
    const { ageMs } = this;
    const problem = this.#failure ?? (ageMs > this.#staleAfterMs ? `no update for ${elapsed(ageMs)}` : undefined);
    this.isLive = problem === undefined;
    setText(this.#chip, problem ?? (this.#hasAnswers ? 'live' : 'no answers'));
    const sight = this.#hasAnswers ? 'live' : 'unanswered';
    document.documentElement.dataset['sight'] = this.isLive ? sight : 'lost';
    const headline = this.#headline.textContent;
    document.title = this.isLive ? `${headline} · graft` : `(${headline}?) · graft`;
  }
}
