import type { HolderView, PoolRow, SpreadView, StateView } from '../../page-protocol.ts';
import { fetchWithin } from '../connection.ts';
import { html, KeyedRows, scrollingList, setText, svg, utcTime } from '../elements.ts';

const KEYS = { led: 'led', surplus: 'to hand over', lacking: 'still to get', leaderless: 'no leader' };
/** The session of the stack of shards without a leader. No member has it. */
const NOBODY = 0;

/** The picture of a shard group: a stack of squares for each member. An even spread is a row of equal green stacks. */
export class SpreadCard {
  readonly element: Element;
  readonly #title = html('span');
  readonly #state = html('span', { class: 'spread-state' });
  readonly #scale = html('li', { class: 'scale' });
  readonly #stacks: KeyedRows<Stack>;
  #shown = '';

  constructor(group: string) {
    const stacks = html('ul', { class: 'stacks' });
    const keys = Object.entries(KEYS).map(([kind, text]) => html('li', { class: `key-${kind}` }, text));
    const legend = html('ul', { class: 'legend', 'aria-hidden': 'true' }, this.#scale, ...keys);
    this.#stacks = new KeyedRows(stacks);
    this.element = html(
      'section',
      { class: 'card' },
      html('h2', {}, this.#title, this.#state),
      stacks,
      legend,
      shardSearch(group),
    );
  }

  show(spread: SpreadView): void {
    const shown = JSON.stringify(spread);
    if (shown === this.#shown) return;
    this.#shown = shown;
    const { group, size, leaderless, holders, state } = spread;
    setText(this.#title, `${group}: ${size}, `);
    showState(this.#state, state);
    // This stack is there even when it is empty. Otherwise all others would jump aside with every handover.
    const all = [...holders, { member: 'no leader', session: NOBODY, led: leaderless, share: leaderless, gained: 0 }];
    const most = Math.max(1, ...all.map(({ led, share }) => Math.max(led, share)));
    const perSquare = shardsPerSquare(most);
    const rows = Math.ceil(most / perSquare / SQUARES_PER_ROW);
    setText(this.#scale, perSquare === 1 ? 'A square is a shard:' : `A square is ${number(perSquare)} shards:`);
    const keys = all.map(({ session }) => String(session));
    const stacks = this.#stacks.show(keys, (key) => new Stack(key === String(NOBODY) ? 'leaderless' : 'led'));
    for (const [index, holder] of all.entries()) stacks[index]?.show(holder, { perSquare, rows });
  }
}

/** Makes the form that asks for the leader of one shard. A snapshot could not name them all in a large group. */
function shardSearch(group: string): Element {
  const input = html('input', { type: 'search', required: '' });
  const result = html('output');
  const label = html('label', {}, `Who leads ${group}.`, input);
  const form = html('form', { class: 'shard-search' }, label, html('button', {}, 'Find'), result);
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    // "shard 7" and "tenant 7" mean the same as "7".
    const typed = input.value
      .trim()
      .replace(/^(\S+)\s+/, (all, word) => (word === group || /^shard$/i.test(word) ? '' : all));
    const query = new URLSearchParams({ election: typed.startsWith(`${group}.`) ? typed : `${group}.${typed}` });
    setText(result, 'Asking …');
    try {
      const response = await fetchWithin(`/leader?${query}`);
      setText(result, `${utcTime(Date.now())}: ${(await response.json()).message}`);
    } catch {
      setText(result, 'graft dashboard did not answer: try again');
    }
  });
  return form;
}

class Stack {
  readonly element: Element;
  readonly #within = svg('path', { class: 'within' });
  readonly #surplus = svg('path', { class: 'surplus' });
  readonly #lacking = svg('path', { class: 'lacking' });
  readonly #picture = svg('svg', { 'aria-hidden': 'true' }, this.#within, this.#surplus, this.#lacking);
  readonly #name = html('span', { class: 'member' });
  readonly #shardNames = html('span', { class: 'shard-names' });
  readonly #count = html('b');
  readonly #gain = html('span', { class: 'gain' });

  constructor(kind: 'led' | 'leaderless') {
    const texts = [this.#count, ' ', this.#gain, ' ', this.#name, ' ', this.#shardNames];
    this.element = html('li', { class: `stack-${kind}` }, this.#picture, ...texts);
  }

  show(
    { member, led, share, gained, isDraining, shardNames = '' }: HolderView,
    { perSquare, rows }: { readonly perSquare: number; readonly rows: number },
  ): void {
    const [has, should] = [Math.ceil(led / perSquare), Math.ceil(share / perSquare)];
    this.#picture.setAttribute('viewBox', `0 ${-10 * rows} ${10 * SQUARES_PER_ROW} ${10 * rows}`);
    this.#within.setAttribute('d', squaresPath(0, Math.min(has, should)));
    this.#surplus.setAttribute('d', squaresPath(should, has));
    this.#lacking.setAttribute('d', squaresPath(has, should));
    setText(this.#name, isDraining === true ? `${member} (draining)` : member);
    setText(this.#shardNames, shardNames);
    setText(this.#count, number(led));
    setText(this.#gain, gained === 0 ? '' : `${gained > 0 ? '+' : '−'}${number(Math.abs(gained))}`);
  }
}

function number(count: number): string {
  return count.toLocaleString('en');
}

/** The number of squares in a row of a stack. */
const SQUARES_PER_ROW = 10;
/** More squares in a stack would be too small to see. */
const MAX_SQUARES = 250;

/** Returns the number of shards that one square represents: 1, 2, 5, 10, 20 and so on. */
export function shardsPerSquare(maxShards: number): number {
  for (let power = 1; ; power *= 10) {
    const fitting = [power, 2 * power, 5 * power].find((each) => maxShards <= each * MAX_SQUARES);
    if (fitting !== undefined) return fitting;
  }
}

/** Returns the SVG path of the squares from `from` to before `to`. They fill a stack upward from y = 0. */
export function squaresPath(from: number, to: number): string {
  let path = '';
  for (let index = from; index < to; index++) {
    path += `M${(index % SQUARES_PER_ROW) * 10 + 1} ${-Math.floor(index / SQUARES_PER_ROW) * 10 - 9}h8v8h-8z`;
  }
  return path;
}

/** A list of voters, servers or elections, each with its state. */
export class StateList {
  readonly #rows: KeyedRows<ReturnType<typeof makeRow>>;

  constructor(id: string) {
    this.#rows = new KeyedRows(scrollingList(id));
  }

  show(rows: readonly PoolRow[]): void {
    const names = rows.map(({ name }) => name);
    const shown = this.#rows.show(names, makeRow);
    for (const [index, row] of rows.entries()) shown[index]?.show(row);
  }
}

function makeRow(name: string) {
  const [state, detail] = [html('span'), html('span', { class: 'detail' })];
  return {
    element: html('li', {}, html('b', {}, name), ' ', state, ' ', detail),
    show(row: PoolRow): void {
      showState(state, row);
      setText(detail, row.detail);
    },
  };
}

export function showState(element: HTMLElement, { tone, text }: StateView): void {
  element.dataset['tone'] = tone;
  setText(element, text);
}
