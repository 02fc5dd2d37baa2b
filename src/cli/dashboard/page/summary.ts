import type { Snapshot } from '../page-protocol.js';
import { byId, html, setText } from './elements.js';
import { headlineOf, sinceNobodyLeads, toneOf, voterCountsOf } from './headline.js';

/** The top of the page: the leader, the number of answers, and all problems. */
export class Summary {
  readonly #headline = byId('headline');
  readonly #counts = byId('counts');
  readonly #troubles = byId('troubles');
  #shownTroubles = '';

  show(snapshot: Snapshot): void {
    const { term, nodes, unshownNodes, troubles, obstacle } = snapshot;
    setText(this.#headline, headlineOf(snapshot));
    this.#headline.dataset['tone'] = toneOf(snapshot);
    const observers = new Set(nodes.filter(({ observer }) => observer).map(({ id }) => id)).size;
    const { answering, all } = voterCountsOf(snapshot);
    const parts = [
      `${answering} of ${all} voters answer`,
      ...(all === 1 ? ['no spare voter'] : []),
      ...(observers > 0 ? [`${observers} observe`] : []),
      ...(unshownNodes > 0 ? [`${unshownNodes} more are not shown`] : []),
      `term ${term}`,
      ...sinceNobodyLeads(snapshot),
    ];
    setText(this.#counts, obstacle === null ? parts.join(' · ') : '');
    this.#list([
      ...(obstacle === null ? [] : [`Nobody can be asked, so this is what was known last: ${obstacle}`]),
      ...troubles,
    ]);
  }

  #list(troubles: readonly string[]): void {
    const shown = JSON.stringify(troubles);
    if (shown === this.#shownTroubles) return;
    this.#shownTroubles = shown;
    this.#troubles.replaceChildren(...troubles.map((text) => html('li', { class: 'trouble' }, text)));
  }
}
