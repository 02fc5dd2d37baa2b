import { elapsed } from '../../text/time-text.js';
import type { Greeting } from '../page-protocol.js';
import { byId, setText } from './elements.js';

export interface StreamListener<Shown> {
  greet(greeting: Greeting): void;
  show(snapshot: Shown): void;
  /** The connection is lost. `isRetried` tells whether the browser will open another one. */
  lose(isRetried: boolean): void;
}

/** Receives snapshots until the page is closed. */
export function connect<Shown>(listener: StreamListener<Shown>): void {
  const source = new EventSource('/events');
  // The data is not checked: it comes from the server that also served this script, so it has exactly these types.
  source.addEventListener('greeting', ({ data }) => listener.greet(JSON.parse(data)));
  source.addEventListener('snapshot', ({ data }) => listener.show(JSON.parse(data)));
  source.addEventListener('error', () => listener.lose(source.readyState !== EventSource.CLOSED));
}

/**
 * Tells whether the page shows the present. If it does not, the reader has to know: taking old information for new is
 * worse than having none.
 */
export class Freshness {
  readonly #chip = byId('sight');
  readonly #headline = byId('headline');
  patienceMs = 5_000;
  isLive = false;
  #loss: string | undefined = 'connecting …';
  #hasAnswers = false;

  /** Notes that a snapshot came. Snapshots keep coming while NATS is down, so their arrival alone is not "live". */
  gain({ hasAnswers }: { readonly hasAnswers: boolean }): void {
    this.#hasAnswers = hasAnswers;
    this.#loss = undefined;
  }

  lose(isRetried: boolean): void {
    this.#loss = isRetried
      ? 'no connection to graft dashboard; trying again'
      : 'graft dashboard turns this page away: load it again, or close another one';
  }

  /** @param sinceMs milliseconds since the last snapshot. */
  show(sinceMs: number): void {
    const isLate = sinceMs > this.patienceMs;
    const late = isLate ? `no news for ${elapsed(sinceMs)}` : undefined;
    this.isLive = (this.#loss ?? late) === undefined;
    setText(this.#chip, this.#loss ?? late ?? (this.#hasAnswers ? 'live' : 'no answers'));
    const sight = this.#hasAnswers ? 'live' : 'unanswered';
    document.documentElement.dataset['sight'] = this.isLive ? sight : 'lost';
    const headline = this.#headline.textContent;
    document.title = this.isLive ? `${headline} · graft` : `(${headline}?) · graft`;
  }
}

/**
 * The wall clock of the machine that serves the page, as its snapshots tell it. The clock of this machine may be wrong.
 */
export class ServerClock {
  #toldMs = 0;
  #heardMs = 0;

  take(atMs: number): void {
    this.#toldMs = atMs;
    this.#heardMs = performance.now();
  }

  /** Milliseconds since the last snapshot. */
  get sinceToldMs(): number {
    return performance.now() - this.#heardMs;
  }

  get nowMs(): number {
    return this.#toldMs + this.sinceToldMs;
  }
}
