// The page of graft dashboard --pool. Each snapshot contains everything, so the page is complete even if it missed some.
import type { Greeting, PoolSnapshot } from '../../page-protocol.ts';
import { Connection } from '../connection.ts';
import { byId, html, KeyedRows, setText } from '../elements.ts';
import { SchedulesCard } from '../schedules-card.ts';
import { ChangeList } from '../summary.ts';
import { SpreadCard, StateList, showState } from './cards.ts';

class PoolPage {
  readonly #connection = new Connection();
  readonly #troubles = new KeyedRows(byId('troubles'));
  readonly #spreads = new KeyedRows<SpreadCard>(byId('spreads'));
  readonly #problems = new StateList('problems');
  readonly #keepers = new StateList('keepers');
  readonly #elections = new StateList('elections');
  readonly #schedules = new SchedulesCard();
  readonly #changes = new ChangeList();

  open(): void {
    this.#connection.open<PoolSnapshot>((snapshot, greeting) => this.#show(snapshot, greeting));
  }

  #show(snapshot: PoolSnapshot, { cluster }: Greeting): boolean {
    const { headline, counts, troubles, spreads, hasVoters, keepers, elections } = snapshot;
    setText(byId('cluster'), `pool ${cluster}`);
    showState(byId('headline'), headline);
    setText(byId('counts'), counts);
    this.#troubles.show(troubles, (text) => ({ element: html('li', { class: 'trouble' }, text) }));
    const groups = spreads.map(({ group }) => group);
    const cards = this.#spreads.show(groups, (group) => new SpreadCard(group));
    for (const [index, spread] of spreads.entries()) cards[index]?.show(spread);
    setText(byId('keepers-title'), hasVoters ? 'Voters' : 'Servers');
    this.#problems.show(snapshot.problems);
    this.#keepers.show(keepers);
    this.#elections.show(elections);
    this.#schedules.show(snapshot);
    this.#changes.show(snapshot);
    return headline.tone !== 'unseen';
  }
}

new PoolPage().open();
