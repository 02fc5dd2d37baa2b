import { elapsed } from '../../text/time-text.ts';
import type { PastChange, Snapshot } from '../page-protocol.ts';
import { byId, html, KeyedRows, scrollingList, setText, utcTime } from './elements.ts';
import { isVoter } from './members.ts';

/** The top of the page: the leader, the number of answers, and all problems. */
export class Summary {
  readonly #headline = byId('headline');
  readonly #counts = byId('counts');
  readonly #troubles = byId('troubles');
  #shownTroubles = '';

  show(snapshot: Snapshot): void {
    const { headline, term, nodes, unshownNodes, troubles, obstacle } = snapshot;
    setText(this.#headline, headline.text);
    this.#headline.dataset['tone'] = headline.tone;
    const observers = new Set(nodes.filter(({ observer }) => observer).map(({ id }) => id)).size;
    const learners = nodes.filter((node) => !node.observer && !isVoter(node)).length;
    const { answering, all } = voterCountsOf(snapshot);
    const parts = [
      `${obstacle === null ? answering : 0} of ${all} voters answer`,
      ...(all === 1 ? ['no spare voter'] : []),
      ...(learners > 0 ? [`${learners} without a vote`] : []),
      ...(observers > 0 ? [`${observers} observe`] : []),
      ...(unshownNodes > 0 ? [`${unshownNodes} more are not shown`] : []),
      ...(nodes.length > 0 || term > 0 ? [`term ${term}`] : []),
      ...sinceNobodyLeads(snapshot),
      ...(snapshot.notices ?? []),
    ];
    // No voter is known until a node has answered.
    setText(this.#counts, all > 0 ? parts.join(' · ') : '');
    this.#list([
      ...(obstacle === null ? [] : [`Unreachable, so this is the last known state: ${obstacle}`]),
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

/** Whether the last poll got any response. If not, the page must not call itself live. */
export function hasAnswers({ nodes, obstacle }: Snapshot): boolean {
  return obstacle === null && nodes.length > 0;
}

function voterCountsOf({ nodes, missing, unnamedMissing }: Snapshot): Record<'answering' | 'all', number> {
  const answering = new Set(nodes.filter(isVoter).map(({ id }) => id)).size;
  return { answering, all: answering + missing.length + unnamedMissing };
}

/** Returns how long the cluster has had no leader, for the line below the headline. */
export function sinceNobodyLeads({ obstacle, periods, atMs }: Snapshot): readonly string[] {
  const [first, ...later] = periods.slice(periods.findLastIndex(({ leader }) => leader !== null) + 1);
  if (obstacle !== null || periods.at(-1)?.kind !== 'nobody' || !first || atMs - first.sinceMs < 1_000) return [];
  // There may have been a leader while the cluster was unreachable.
  return [`nobody leads for ${later.length > 0 ? 'up to ' : ''}${elapsed(atMs - first.sinceMs)}`];
}

/**
 * The changes that screen readers announce. A change of leader is missing here, since the headline is read aloud
 * anyway.
 */
const ANNOUNCED: ReadonlySet<PastChange['kind']> = new Set([
  ...(['member', 'silent', 'appeared', 'restarted', 'trouble', 'troubleOver', 'obstacle'] as const),
]);

/** The list of changes, the newest first. */
export class ChangeList {
  readonly #rows = new KeyedRows<{ readonly element: Element }>(scrollingList('changes'));
  readonly #announcer = byId('announcer');
  #announcedMs: number | undefined;

  show({ changes, sinceMs }: Pick<Snapshot, 'changes' | 'sinceMs'>): void {
    // Several changes may have the same millisecond. Two with the same text count as one.
    const keyed = new Map(changes.map((change) => [`${change.atMs} ${change.text}`, change]));
    this.#rows.show([...keyed.keys()].reverse(), (key) => ({ element: lineOf(keyed.get(key)) }));
    this.#announce(changes, sinceMs);
  }

  #announce(changes: readonly PastChange[], sinceMs: number): void {
    const announcedMs = this.#announcedMs ?? changes.at(-1)?.atMs ?? sinceMs;
    const recent = changes.filter(({ kind, atMs }) => atMs > announcedMs && ANNOUNCED.has(kind));
    this.#announcedMs = changes.at(-1)?.atMs ?? announcedMs;
    if (recent.length > 0) setText(this.#announcer, recent.map(({ text }) => text).join('. '));
  }
}

function lineOf(change: PastChange | undefined): Element {
  const { kind = 'state', text = '', atMs = 0 } = change ?? {};
  const time = html('time', { datetime: new Date(atMs).toISOString() }, utcTime(atMs));
  return html('li', { class: `change change-${kind}` }, time, html('span', {}, text));
}
