import type { Snapshot } from '../page-protocol.ts';
import { setText, svg } from './elements.ts';
import { type ClusterMember, leadingNode, listed, membersOf, roleText, shortIds } from './members.ts';

const LEASE_GAP = 9;

/**
 * The drawing of the nodes as a ring, with links from the leader. The table beside it has the same information in
 * words.
 */
export class Ring {
  readonly #drawing: Element;
  readonly #links = svg('g');
  readonly #nodes = svg('g');
  readonly #termText = svg('text', { class: 'caption', y: -30 });
  readonly #leaseText = svg('text', { class: 'caption-lease', y: -8 });
  /** Below the ring, since links cross its middle. */
  readonly #caption = svg('g', {}, this.#termText, this.#leaseText);
  readonly lease = new LeaseArc(this.#leaseText);
  #drawn = '';

  constructor(drawing: Element) {
    this.#drawing = drawing;
    drawing.append(this.#links, this.#caption, this.lease.element, this.#nodes);
  }

  show(snapshot: Snapshot): void {
    this.lease.take(snapshot);
    const members = membersOf(snapshot);
    const shown = JSON.stringify([
      snapshot.silentLeader,
      members.map(({ key, role, link, isHeir, node }) => [key, role, link, isHeir, node?.term]),
    ]);
    if (shown === this.#drawn) return;
    this.#drawn = shown;
    this.#draw(members, snapshot);
  }

  #draw(members: readonly ClusterMember[], snapshot: Snapshot): void {
    const leading = leadingNode(snapshot);
    const radius = nodeRadius(members.length);
    const places = placesOnRing(members.length);
    const placed = members.map((member, index) => ({ member, at: places[index] ?? { x: 0, y: 0 } }));
    const labels = shortIds(members.map(({ id }) => id));
    const leader = placed.find(({ member }) => leading !== undefined && member.node === leading);
    this.#links.replaceChildren(
      ...placed.flatMap(({ member, at }) => (leader === undefined ? [] : linkBetween(leader.at, at, radius, member))),
    );
    this.#nodes.replaceChildren(
      ...placed.map(({ member, at }, index) => nodeAt(at, radius, member, labels[index] ?? '', members.length)),
    );
    const unnamed = snapshot.nodes.length === 0 ? 'nobody answers' : 'nobody leads';
    const withoutLeader = snapshot.silentLeader === undefined ? unnamed : 'silent leader';
    this.#termText.textContent = leading === undefined ? withoutLeader : `term ${leading.term}`;
    if (leader !== undefined) this.lease.surround(leader.at, radius + LEASE_GAP);
    const [left, top, width, height] = frameOf(places, radius, Math.max(...labels.map(({ length }) => length)));
    this.#caption.setAttribute('transform', `translate(0 ${top + height})`);
    this.#drawing.setAttribute('viewBox', `${left} ${top} ${width} ${height}`);
    this.#drawing.setAttribute('aria-label', summaryOf(members));
  }
}

function linkBetween(from: Point, to: Point, radius: number, { link, role }: ClusterMember): readonly Element[] {
  if (link === 'none' || from === to) return [];
  const [start, end] = between(from, to, radius + LEASE_GAP);
  const kind = role === 'missing' ? 'missing' : link;
  return [svg('line', { class: `link link-${kind}`, x1: start.x, y1: start.y, x2: end.x, y2: end.y })];
}

function nodeAt(at: Point, radius: number, member: ClusterMember, label: string, count: number): Element {
  const { id, role, node, link } = member;
  const mark = svg('g', { class: `node node-${role} heard-${link}`, transform: `translate(${at.x} ${at.y})` });
  mark.append(
    svg('title', {}, `${id}: ${roleText(member)}${node === undefined ? '' : `, term ${node.term}`}`),
    svg('circle', { r: radius }),
  );
  if (!hasNames(count)) return mark;
  const inside = node === undefined ? '✕' : shortTerm(node.term);
  // A long term gets smaller digits, so that it fits into its circle.
  const size = Math.min(24, (2.1 * radius) / Math.max(2, inside.length));
  const below = isNamedAbove(at) ? -radius - 34 : radius + 28;
  const anchor = { 'text-anchor': anchorOf(at, count) };
  mark.append(
    svg('text', { class: 'node-term', 'font-size': size, dy: '0.35em' }, inside),
    svg('text', { class: 'node-id', y: below, ...anchor }, label),
    svg('text', { class: 'node-role', y: below + 18, ...anchor }, roleText(member)),
  );
  return mark;
}

/** Terms start at the time in milliseconds. Their last digits are enough to see which node is behind. */
function shortTerm(term: number): string {
  const digits = String(term);
  return digits.length > 4 ? `…${digits.slice(-3)}` : digits;
}

/** Describes the drawing for screen readers. */
function summaryOf(members: readonly ClusterMember[]): string {
  const byRole = new Map<string, string[]>();
  for (const member of members) byRole.set(roleText(member), [...(byRole.get(roleText(member)) ?? []), member.id]);
  return [...byRole].map(([text, ids]) => `${listed(ids)}: ${text}`).join('; ');
}

/** The lease of the leader: a ring around it that shrinks until the lease is renewed. */
class LeaseArc {
  readonly element = svg('g', { class: 'lease' });
  readonly #arc = svg('circle', { class: 'lease-arc', pathLength: 100, transform: 'rotate(-90)' });
  readonly #track = svg('circle', { class: 'lease-track' });
  readonly #text: Element;
  #leftMs = 0;
  #longestMs = 0;

  /** @param text the element that shows the same as a number. */
  constructor(text: Element) {
    this.#text = text;
    this.element.append(this.#track, this.#arc);
  }

  /** Places the ring around the circle of `radius` at `(x, y)`. */
  surround({ x, y }: { readonly x: number; readonly y: number }, radius: number): void {
    this.element.setAttribute('transform', `translate(${x} ${y})`);
    for (const circle of [this.#track, this.#arc]) circle.setAttribute('r', String(radius));
  }

  take(snapshot: Snapshot): void {
    const { ageMs, longestLeaseMs } = snapshot;
    const leaseLeftMs = leadingNode(snapshot)?.leaseLeftMs ?? 0;
    // The age counts from the request, and the node responded later, so this never exceeds the real lease.
    this.#leftMs = Math.max(0, leaseLeftMs - ageMs);
    this.#longestMs = longestLeaseMs;
  }

  /** Draws the lease as it is `sinceMs` milliseconds after the snapshot. */
  draw(sinceMs: number): void {
    const leftMs = Math.max(0, this.#leftMs - sinceMs);
    const share = this.#longestMs === 0 ? 0 : Math.min(1, leftMs / this.#longestMs);
    this.element.toggleAttribute('hidden', this.#longestMs === 0);
    this.#arc.setAttribute('stroke-dasharray', `${(100 * share).toFixed(1)} 100`);
    // The number changes in steps of 10 ms, since nobody can read faster ones. At 0, show a dash: no new snapshot has
    // come, so the real lease is unknown.
    const text = leftMs === 0 ? 'lease –' : `lease ${10 * Math.ceil(leftMs / 10)} ms`;
    setText(this.#text, this.#longestMs === 0 ? '' : text);
  }
}

/** A point of the ring, in units of the drawing. The middle is (0, 0). */
interface Point {
  readonly x: number;
  readonly y: number;
}

const RING_RADIUS = 128;
const LARGEST_NODE = 34;
const SMALLEST_NODE = 3;
const ROOM_FOR_NAMES = 56;
const ROOM_FOR_CAPTION = 52;
/** Estimated widths of the longest role, and of one character of a name. */
const ROLE_WIDTH = 125;
const CHARACTER_WIDTH = 12;
/** The maximum number of nodes whose names fit on the ring. */
const MAX_NAMED = 12;

/** Returns evenly spread points: the first at the top, the others clockwise. */
export function placesOnRing(count: number): readonly Point[] {
  return Array.from({ length: count }, (_, index) => {
    const angle = (2 * Math.PI * index) / count;
    return { x: RING_RADIUS * Math.sin(angle), y: -RING_RADIUS * Math.cos(angle) };
  });
}

/**
 * Names go above their node in the upper half of the ring and below it in the lower half, so that they never cover a
 * link.
 */
export function isNamedAbove({ y }: Point): boolean {
  return y < -1;
}

/** With more than three nodes, a centred name would reach into the ring, where the links are. So it extends outward. */
function anchorOf({ x }: Point, count: number): 'start' | 'middle' | 'end' {
  if (count <= 3 || Math.abs(x) < 1) return 'middle';
  return x > 0 ? 'start' : 'end';
}

/** Returns the visible part of the drawing, with room for names: left, top, width and height. */
export function frameOf(
  places: readonly Point[],
  radius: number,
  longestName = 0,
): readonly [number, number, number, number] {
  const room = radius + ROOM_FOR_NAMES;
  const [top, bottom] = [Math.min(-RING_RADIUS, ...places.map(({ y }) => y)), Math.max(0, ...places.map(({ y }) => y))];
  const label = hasNames(places.length) ? Math.max(ROLE_WIDTH, CHARACTER_WIDTH * longestName) : 0;
  const edges = places.map((at) => Math.abs(at.x) + (anchorOf(at, places.length) === 'middle' ? label / 2 : label));
  const half = Math.max(RING_RADIUS + radius + ROOM_FOR_NAMES / 2, ...edges);
  return [-half, top - room, 2 * half, bottom - top + 2 * room + ROOM_FOR_CAPTION];
}

/** Returns the radius of a node, so that there is room between neighbours. */
export function nodeRadius(count: number): number {
  const share = (2 * Math.PI * RING_RADIUS) / Math.max(1, count);
  return Math.max(SMALLEST_NODE, Math.min(LARGEST_NODE, 0.3 * share));
}

function hasNames(count: number): boolean {
  return count <= MAX_NAMED;
}

/** Returns the ends of a line between two circles of `radius`, from edge to edge. */
export function between(from: Point, to: Point, radius: number): readonly [Point, Point] {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const step = length === 0 ? 0 : radius / length;
  const [dx, dy] = [(to.x - from.x) * step, (to.y - from.y) * step];
  return [
    { x: from.x + dx, y: from.y + dy },
    { x: to.x - dx, y: to.y - dy },
  ];
}
