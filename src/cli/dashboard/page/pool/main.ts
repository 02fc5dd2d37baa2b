// The page of graft dashboard --pool. Each snapshot contains everything, so the page is complete even if it missed some.
import type { PoolSnapshot } from '../../page-protocol.js';
import { connect, Freshness } from '../connection.js';
import { byId, html, KeyedRows, setText } from '../elements.js';
import { ChangeList } from '../summary.js';
import { SpreadCard, StateList, showState } from './cards.js';

/** Milliseconds between two looks at the age of the last snapshot. */
const LOOK_EVERY_MS = 250;

class PoolPage {
  readonly #freshness = new Freshness();
  readonly #troubles = new KeyedRows(byId('troubles'));
  readonly #spreads = new KeyedRows<SpreadCard>(byId('spreads'));
  readonly #keepers = new StateList('keepers');
  readonly #elections = new StateList('elections');
  readonly #changes = new ChangeList();
  #version: string | undefined;
  #toldMs = 0;
  #lookedMs = 0;

  open(): void {
    connect<PoolSnapshot>({
      greet: ({ cluster, version, patienceMs }) => {
        // A different version serves the page now, and its snapshots may have another form.
        if (this.#version !== undefined && this.#version !== version) location.reload();
        this.#version = version;
        this.#freshness.patienceMs = patienceMs;
        setText(byId('cluster'), `pool ${cluster}`);
      },
      show: (snapshot) => this.#show(snapshot),
      lose: (isRetried) => this.#freshness.lose(isRetried),
    });
    this.#watchAge(0);
  }

  #show(snapshot: PoolSnapshot): void {
    const { headline, counts, troubles, spreads, isOnJetstream, keepers, elections } = snapshot;
    showState(byId('headline'), headline);
    setText(byId('counts'), counts);
    this.#troubles.show(troubles, (text) => ({ element: html('li', { class: 'trouble' }, text) }));
    const groups = spreads.map(({ group }) => group);
    const cards = this.#spreads.show(groups, () => new SpreadCard());
    for (const [index, spread] of spreads.entries()) cards[index]?.show(spread);
    setText(byId('keepers-title'), isOnJetstream ? 'Servers that keep the bucket' : 'Voters');
    this.#keepers.show(keepers);
    this.#elections.show(elections);
    this.#changes.show(snapshot);
    this.#toldMs = performance.now();
    this.#freshness.gain({ hasAnswers: headline.tone !== 'unseen' });
    this.#freshness.show(0);
  }

  #watchAge(atMs: number): void {
    requestAnimationFrame((nextMs) => this.#watchAge(nextMs));
    if (atMs - this.#lookedMs < LOOK_EVERY_MS) return;
    this.#lookedMs = atMs;
    this.#freshness.show(atMs - this.#toldMs);
  }
}

new PoolPage().open();
