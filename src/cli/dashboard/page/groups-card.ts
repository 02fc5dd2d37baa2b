import type { Snapshot } from '../page-protocol.ts';
import { byId, html, KeyedRows, setText } from './elements.ts';

interface Part {
  readonly element: HTMLElement;
}

/** The summary of each host's groups, and the names of the unhealthy ones. It is hidden unless the nodes are hosts. */
export class GroupsCard {
  readonly #headings = new KeyedRows<Part>(byId('groups-headings'));
  readonly #hosts = new KeyedRows<Part>(byId('groups-hosts'));
  readonly #unhealthy = new KeyedRows<Part>(byId('groups-unhealthy'));

  show({ groups }: Snapshot): void {
    byId('groups-card').hidden = groups === undefined;
    if (groups === undefined) return;
    const [headings = [], ...hosts] = groups.rows;
    setText(byId('groups-headline'), groups.headline);
    setText(byId('groups-zones'), groups.zones ?? '');
    setText(byId('groups-zone-warning'), groups.zoneWarning ?? '');
    this.#headings.show(headings, (heading) => ({ element: html('th', { scope: 'col' }, heading) }));
    const cell = (label: string, at: number) =>
      at === 0 ? html('th', { scope: 'row' }) : html('td', { 'data-label': label });
    // By position, since two processes may share an id. The rows are rebuilt when the column of zones appears.
    const keys = hosts.map((_, at) => `${at} ${headings.length}`);
    const rows = this.#hosts.show(keys, () => ({ element: html('tr', {}, ...headings.map(cell)) }));
    for (const [at, { element }] of rows.entries()) {
      for (const [column, child] of Array.from(element.children).entries()) setText(child, hosts[at]?.[column] ?? '');
    }
    this.#unhealthy.show([...new Set(groups.unhealthy)], (text) => ({ element: html('li', {}, text) }));
  }
}
