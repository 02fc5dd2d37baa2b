import { elapsed } from '../../text/time-text.js';
import { byId, setText } from './elements.js';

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
