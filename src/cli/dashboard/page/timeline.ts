import { elapsed } from '../../text/time-text.ts';
import type { LeaderPeriod, Snapshot } from '../page-protocol.ts';
import { byId, html, KeyedRows, scrollingList, setText, svg, utcTime } from './elements.ts';
import { shortIds } from './members.ts';

const LANE_PX = 30;
/** The minimum width of a bar, so that a leadership of a millisecond can be seen. */
const MIN_BAR_PX = 3;
/** The width of a letter on a bar, and of the space on each side of the text. */
const LETTER_PX = 8;
const TICKS = 4;

/** The history of leaders: a strip with a lane for each of them, and the same as a list. */
export class Timeline {
  readonly #timeline = byId('timeline');
  readonly #names = html('div', { class: 'lanes', 'aria-hidden': 'true' });
  readonly #strip = svg('svg', { class: 'strip', role: 'img' });
  readonly #periods = new KeyedRows<PeriodRow>(scrollingList('periods'));
  #windowMs = 60_000;
  #newest: { readonly snapshot: Snapshot; readonly nowMs: number } | undefined;

  constructor() {
    this.#timeline.append(this.#names, this.#strip);
    for (const choice of document.querySelectorAll<HTMLInputElement>('input[name=window]')) {
      choice.addEventListener('change', () => {
        this.#windowMs = Number(choice.value);
        if (this.#newest !== undefined) this.show(this.#newest.snapshot, this.#newest.nowMs);
      });
    }
  }

  show(snapshot: Snapshot, nowMs: number): void {
    this.#newest = { snapshot, nowMs };
    const spans = spansWithin(snapshot.periods, nowMs, this.#windowMs);
    const lanes = lanesOf(spans);
    const widthPx = this.#strip.getBoundingClientRect().width;
    const words = spans.map(({ period }) => periodText(period, nowMs)).join('; ');
    this.#names.replaceChildren(...shortIds(lanes).map((label, at) => html('span', { title: lanes[at] ?? '' }, label)));
    this.#strip.setAttribute('height', String(LANE_PX * lanes.length + 22));
    this.#strip.setAttribute('aria-label', `The last ${elapsed(this.#windowMs)}, oldest first: ${words}`);
    this.#strip.replaceChildren(
      ...ticks(lanes.length, this.#windowMs),
      ...spans.map((span) => bar(span, { lane: lanes.indexOf(laneOf(span.period)), widthPx, nowMs })),
    );
    this.#list(snapshot.periods, nowMs);
  }

  #list(periods: readonly LeaderPeriod[], nowMs: number): void {
    const keyed = new Map(periods.map((period) => [`${period.sinceMs} ${laneOf(period)} ${period.term}`, period]));
    const newestFirst = [...keyed].reverse();
    const rows = this.#periods.show(
      newestFirst.map(([key]) => key),
      () => new PeriodRow(),
    );
    for (const [index, [, period]] of newestFirst.entries()) rows[index]?.show(period, nowMs);
  }
}

class PeriodRow {
  readonly element = html('li');
  readonly #time = html('time');
  readonly #text = html('span');

  constructor() {
    this.element.append(this.#time, this.#text);
  }

  show(period: LeaderPeriod, nowMs: number): void {
    this.element.className = `period period-${period.kind}`;
    this.#time.dateTime = new Date(period.sinceMs).toISOString();
    setText(this.#time, utcTime(period.sinceMs));
    setText(this.#text, periodText(period, nowMs));
  }
}

function periodText(period: LeaderPeriod, nowMs: number): string {
  const { kind, leader, term, untilMs } = period;
  const lastedMs = Math.max(0, (untilMs ?? nowMs) - period.sinceMs);
  // Each end of a period is known only to within one poll.
  const lasted = lastedMs < 10_000 ? `${Math.max(0.1, lastedMs / 1_000).toFixed(1)}s` : elapsed(lastedMs);
  const what = leader === null ? laneOf(period) : `${leader}, ${kind === 'leader' ? `term ${term}` : 'not answering'}`;
  return `${what}, for about ${lasted}${untilMs === null ? ' so far' : ''}`;
}

interface BarPlace {
  readonly lane: number;
  /** The width of the whole strip. */
  readonly widthPx: number;
  readonly nowMs: number;
}

function bar({ period, from, to }: Span, { lane, widthPx, nowMs }: BarPlace): Element {
  const { kind, term } = period;
  const barPx = (to - from) * widthPx;
  const width = barPx < MIN_BAR_PX ? MIN_BAR_PX : `${100 * (to - from)}%`;
  const text = kind === 'leader' ? `term ${term}` : '';
  return svg(
    'svg',
    { class: `bar bar-${kind}`, x: `${100 * from}%`, y: lane * LANE_PX + 4, width, height: LANE_PX - 8 },
    svg('title', {}, periodText(period, nowMs)),
    svg('rect', { width: '100%', height: '100%', rx: Math.min(4, barPx / 3) }),
    ...(barPx < LETTER_PX * (text.length + 2) ? [] : [svg('text', { x: LETTER_PX, y: LANE_PX - 14 }, text)]),
  );
}

function ticks(lanes: number, windowMs: number): readonly Element[] {
  const bottom = lanes * LANE_PX;
  return Array.from({ length: TICKS + 1 }, (_, index) => {
    const x = `${(100 * index) / TICKS}%`;
    const agoMs = windowMs * (1 - index / TICKS);
    const anchor = index === 0 ? 'start' : index === TICKS ? 'end' : 'middle';
    return svg(
      'g',
      { class: index % 2 === 0 ? 'tick' : 'tick tick-minor' },
      svg('line', { x1: x, x2: x, y1: 0, y2: bottom }),
      svg('text', { x, y: bottom + 16, 'text-anchor': anchor }, agoMs === 0 ? 'now' : `${elapsed(agoMs)} ago`),
    );
  });
}

/** The part of a time window that a period fills. 0 is the start of the window, and 1 its end. */
interface Span {
  readonly period: LeaderPeriod;
  readonly from: number;
  readonly to: number;
}

/** Returns the periods between `untilMs - windowMs` and `untilMs`. */
export function spansWithin(periods: readonly LeaderPeriod[], untilMs: number, windowMs: number): readonly Span[] {
  const beginMs = untilMs - windowMs;
  return periods.flatMap((period) => {
    const from = Math.max(0, (period.sinceMs - beginMs) / windowMs);
    const to = Math.min(1, ((period.untilMs ?? untilMs) - beginMs) / windowMs);
    return to > 0 && from <= 1 ? [{ period, from, to }] : [];
  });
}

/** Returns the names of the lanes: one for each leader, sorted by name, and below them those for times without one. */
export function lanesOf(spans: readonly Span[]): readonly string[] {
  const leaders = [...new Set(spans.flatMap(({ period }) => period.leader ?? []))];
  const { compare } = new Intl.Collator('en', { numeric: true });
  const others = (['nobody', 'unseen'] as const).filter((kind) =>
    spans.some(({ period }) => laneOf(period) === LANE_OF[kind]),
  );
  return [...leaders.sort(compare), ...others.map((kind) => LANE_OF[kind])];
}

function laneOf({ kind, leader }: LeaderPeriod): string {
  return leader ?? (kind === 'leader' ? '' : LANE_OF[kind]);
}

/** The names of the lanes without a leader. They contain spaces, and ids do not. */
const LANE_OF = { nobody: 'nobody leads', unseen: 'not reachable' } as const;
