import type { PoolRow, StateView } from '../../page-protocol.js';
import { html, scrollingList, setText } from '../elements.js';
import { KeyedRows } from '../keyed-rows.js';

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
