import { elapsed } from '../../text/time-text.js';
import type { Greeting } from '../page-protocol.js';
import { byId, setText } from './elements.js';

interface SnapshotListener<Shown> {
  greet(greeting: Greeting): void;
  /** Renders a snapshot, and returns whether the poll behind it got any response. */
  show(snapshot: Shown): boolean;
}

/** Receives snapshots until the page is closed, and shows whether they are current: stale data is worse than none. */
export class Connection {
  isLive = false;
  readonly #chip = byId('sight');
  readonly #headline = byId('headline');
  #version: string | undefined;
  #staleAfterMs = 5_000;
  #receivedMs = 0;
  #failure: string | undefined = 'connecting …';
  /** Snapshots keep coming while NATS is down, so their arrival alone does not mean "live". */
  #hasAnswers = false;

  /** The time since the last snapshot. */
  get ageMs(): number {
    return performance.now() - this.#receivedMs;
  }

  open<Shown>(listener: SnapshotListener<Shown>): void {
    const source = new EventSource('/events');
    // The data is not validated: it comes from the server that also served this script, so it has exactly these types.
    source.addEventListener('greeting', ({ data }) => {
      const greeting: Greeting = JSON.parse(data);
      // Another version is serving the page, and its snapshots may have another format.
      if (this.#version !== undefined && this.#version !== greeting.version) location.reload();
      this.#version = greeting.version;
      this.#staleAfterMs = greeting.patienceMs;
      listener.greet(greeting);
    });
    source.addEventListener('snapshot', ({ data }) => {
      this.#receivedMs = performance.now();
      this.#failure = undefined;
      this.#hasAnswers = listener.show(JSON.parse(data));
      this.showState();
    });
    source.addEventListener('error', () => {
      this.#failure =
        source.readyState === EventSource.CLOSED
          ? 'graft dashboard rejected this page: reload it, or close another one'
          : 'no connection to graft dashboard; trying again';
    });
  }

  /** Updates the indicator and the title. Call it regularly, so that missing snapshots are noticed. */
  showState(): void {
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
