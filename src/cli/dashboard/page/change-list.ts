import { clockTime } from '../../text/time-text.js';
import type { PastChange, Snapshot } from '../page-protocol.js';
import { byId, html, scrollingList, setText } from './elements.js';
import { KeyedRows } from './keyed-rows.js';

/**
 * The changes that screen readers announce. A change of leader is missing here, since the headline is read aloud
 * anyway.
 */
const ANNOUNCED: ReadonlySet<PastChange['kind']> = new Set([
  ...(['silent', 'appeared', 'restarted', 'trouble', 'troubleOver', 'obstacle'] as const),
]);

/** The list of changes, the newest first. */
export class ChangeList {
  readonly #rows = new KeyedRows<{ readonly element: Element }>(scrollingList('changes'));
  readonly #announcer = byId('announcer');
  #heardMs: number | undefined;

  show({ changes, sinceMs }: Pick<Snapshot, 'changes' | 'sinceMs'>): void {
    // Several changes may have the same millisecond. Two with the same text count as one.
    const keyed = new Map(changes.map((change) => [`${change.atMs} ${change.text}`, change]));
    this.#rows.show([...keyed.keys()].reverse(), (key) => ({ element: lineOf(keyed.get(key)) }));
    this.#announce(changes, sinceMs);
  }

  #announce(changes: readonly PastChange[], sinceMs: number): void {
    const heardMs = this.#heardMs ?? changes.at(-1)?.atMs ?? sinceMs;
    const news = changes.filter(({ kind, atMs }) => atMs > heardMs && ANNOUNCED.has(kind));
    this.#heardMs = changes.at(-1)?.atMs ?? heardMs;
    if (news.length > 0) setText(this.#announcer, news.map(({ text }) => text).join('. '));
  }
}

function lineOf(change: PastChange | undefined): Element {
  const { kind = 'state', text = '', atMs = 0 } = change ?? {};
  const time = html('time', { datetime: new Date(atMs).toISOString() }, clockTime(atMs));
  return html('li', { class: `change change-${kind}` }, time, html('span', {}, text));
}
