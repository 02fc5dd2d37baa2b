import { brief, elapsed } from '../../text/time-text.ts';
import { type HandOverRequest, type NodeView, type Snapshot, TOKEN_HEADER } from '../page-protocol.ts';
import { fetchWithin } from './connection.ts';
import { byId, html, KeyedRows, setText } from './elements.ts';
import { type ClusterMember, leadingNode, linkText, membersOf, roleText, workText } from './members.ts';

/** The style hides these unless the table has a replica. */
const REPLICA_COLUMNS = ['Counts', 'Committed', 'Applied', 'Behind'] as const;
const MAP_COLUMNS = ['Keys', 'Size'] as const;
const COLUMNS = [
  'Node',
  'Role',
  'Term',
  'Lease left',
  'Round trip',
  'Up',
  'Version',
  ...REPLICA_COLUMNS,
  ...MAP_COLUMNS,
] as const;
type Column = (typeof COLUMNS)[number];

type HandOverListener = (to: HandOverRequest['to']) => void;

/** The table of all nodes. If it is allowed, each node that could lead next has a button for a handover. */
export class NodeTable {
  readonly #rows: KeyedRows<NodeRow>;
  readonly #onHandOver: HandOverListener;

  constructor(onHandOver: HandOverListener) {
    this.#onHandOver = onHandOver;
    const table = byId('nodes');
    const body = html('tbody', { role: 'rowgroup' });
    // The roles are necessary on phones. There the rows look like cards, and some screen readers no longer treat the
    // table as one.
    table.setAttribute('role', 'table');
    table.append(html('thead', { role: 'rowgroup' }, html('tr', { role: 'row' }, ...headings())), body);
    this.#rows = new KeyedRows(body);
  }

  show(snapshot: Snapshot, canStepDown: boolean): void {
    const hasReplicas = snapshot.nodes.some(({ replica }) => replica !== null);
    byId('nodes').classList.toggle('with-replicas', hasReplicas);
    const hasMap = snapshot.nodes.some(({ replica }) => replica?.map !== undefined);
    byId('nodes').classList.toggle('with-map', hasMap);
    const members = membersOf(snapshot);
    const rows = this.#rows.show(
      members.map(({ key }) => key),
      () => new NodeRow(this.#onHandOver),
    );
    const canHandOver = canStepDown && snapshot.leader !== null && snapshot.obstacle === null;
    for (const [index, member] of members.entries()) rows[index]?.show(member, snapshot, canHandOver);
  }
}

function headings(): readonly Element[] {
  const heading = (child: Element | string) =>
    html('th', { role: 'columnheader', scope: 'col', class: classOf(child) }, child);
  return [...COLUMNS.map(heading), heading(html('span', { class: 'unseen' }, 'Hand over'))];
}

function classOf(heading: Element | string): string {
  if (MAP_COLUMNS.some((column) => column === heading)) return 'of-map';
  return REPLICA_COLUMNS.some((column) => column === heading) ? 'of-replica' : '';
}

function sizeText(bytes: number): string {
  if (bytes < 1_024) return `${bytes} B`;
  return bytes < 1_048_576 ? `${(bytes / 1_024).toFixed(1)} KiB` : `${(bytes / 1_048_576).toFixed(1)} MiB`;
}

class NodeRow {
  readonly element = html('tr', { role: 'row' });
  readonly #cells: ReadonlyMap<Column, HTMLElement>;
  readonly #button = html('button', { type: 'button' });
  #to: HandOverRequest['to'];

  constructor(onHandOver: HandOverListener) {
    this.#cells = new Map(
      COLUMNS.map((column) => {
        const isName = column === 'Node';
        const role = isName ? 'rowheader' : 'cell';
        return [column, html(isName ? 'th' : 'td', { role, 'data-label': column, class: classOf(column) })];
      }),
    );
    this.#button.addEventListener('click', () => onHandOver(this.#to));
    this.element.append(...this.#cells.values(), html('td', { role: 'cell', class: 'action' }, this.#button));
  }

  show(member: ClusterMember, { leader, missingLearners }: Snapshot, canHandOver: boolean): void {
    const { id, role, node, link } = member;
    this.element.className = `row-${role} heard-${link}`;
    this.element.classList.toggle('lagging', node?.isLagging === true);
    this.#set('Node', id);
    const parts = [roleText(member), workText(member), linkText(member, leader)];
    if (node?.isLagging) parts.push('lags');
    if (missingLearners.includes(id)) parts.push('not a voter');
    this.#set('Role', parts.filter((text) => text !== '').join(', '));
    this.#set('Term', node === undefined ? '' : String(node.term));
    this.#set('Lease left', role === 'leader' ? brief(node?.leaseLeftMs ?? Number.POSITIVE_INFINITY) : '');
    this.#set('Round trip', node === undefined ? '' : brief(node.roundTripMs));
    this.#set('Up', node === undefined ? '' : elapsed(node.uptimeMs));
    this.#set('Version', node?.version ?? '');
    this.#showReplica(node?.replica ?? null);
    this.#offer(member, canHandOver);
  }

  #showReplica(replica: NodeView['replica']): void {
    this.element.classList.toggle('not-counting', replica?.counts === false && replica.role !== 'learner');
    this.#set('Counts', replica === null ? '' : replica.counts ? 'yes' : 'no');
    this.#set('Committed', String(replica?.commitIndex ?? ''));
    this.#set('Applied', String(replica?.appliedIndex ?? ''));
    const snapshot = replica?.snapshotPercent === undefined ? '' : ` (snapshot ${replica.snapshotPercent}%)`;
    this.#set('Behind', `${replica?.entriesBehind ?? ''}${snapshot}`.trimStart());
    this.#set('Keys', replica?.map?.keys.toLocaleString('en') ?? '');
    this.#set('Size', replica?.map === undefined ? '' : sizeText(replica.map.bytes));
  }

  #set(column: Column, text: string): void {
    const cell = this.#cells.get(column);
    if (cell !== undefined) setText(cell, text);
  }

  #offer({ id, role, node }: ClusterMember, canHandOver: boolean): void {
    const isLeader = role === 'leader';
    this.#to = isLeader ? undefined : id;
    this.#button.hidden = !canHandOver || !(isLeader || (role === 'follower' && node?.priority !== 0));
    setText(this.#button, isLeader ? 'Step down' : 'Make leader');
    this.#button.setAttribute('aria-label', isLeader ? `Step down: ${id}` : `Make leader: ${id}`);
  }
}

/** Longer than the server waits for the leader. */
const STEP_DOWN_TIMEOUT_MS = 70_000;

interface Outcome {
  readonly state: 'asking' | 'done' | 'failed';
  readonly text: string;
  /** The text is shown only in this term. For a failure, it is the last term that had a leader. */
  readonly term?: number | undefined;
}

/** Makes the leader hand over, after the reader has confirmed it. */
export class StepDown {
  readonly #dialog = dialogOf('step-down');
  #token: string | null = null;
  #leading: NodeView | undefined;
  #lastLedTerm: number | undefined;
  #request: HandOverRequest | undefined;
  #outcome: Outcome = { state: 'asking', text: '' };

  constructor() {
    byId('step-down-no').addEventListener('click', () => this.#dialog.close());
    byId('step-down-yes').addEventListener('click', async () => {
      this.#dialog.close();
      this.#showOutcome({ state: 'asking', text: 'Asking the leader to hand over …' });
      const outcome = await this.#send();
      this.#showOutcome({ term: this.#lastLedTerm, ...outcome });
    });
  }

  show(snapshot: Snapshot, token: string | null): void {
    this.#token = token;
    this.#leading = leadingNode(snapshot);
    this.#lastLedTerm = this.#leading?.term ?? this.#lastLedTerm;
    this.#showOutcome(this.#outcome);
  }

  /** Asks the reader to confirm. The server refuses the request if the leadership that is shown now has ended by then. */
  ask(to: HandOverRequest['to']): void {
    if (this.#leading === undefined) return;
    const { id: leader, term } = this.#leading;
    this.#request = { leader, term, to };
    const next = to ?? 'its designated successor';
    setText(byId('step-down-question'), `${leader} ends its work first; then ${next} takes over.`);
    // While the dialog is open, the browser keeps the focus inside. It closes the dialog on Escape, and then restores
    // the focus.
    this.#dialog.showModal();
  }

  async #send(): Promise<Outcome> {
    try {
      const response = await fetchWithin('/step-down', STEP_DOWN_TIMEOUT_MS, {
        method: 'POST',
        headers: { 'content-type': 'application/json', [TOKEN_HEADER]: this.#token ?? '' },
        body: JSON.stringify(this.#request),
      });
      const { from, to, term, error, message } = await response.json();
      // After these, the leader may well have stepped down.
      if (error === 'NO_ANSWER' || error === 'NO_SUCCESSOR') return { state: 'failed', text: message };
      if (!response.ok) return { state: 'failed', text: `Nothing was handed over: ${message}` };
      if (to === undefined) return { state: 'failed', text: `${from} stepped down, but saw no successor` };
      return { state: 'done', text: `${from} has handed over to ${to}, which leads term ${term}`, term };
    } catch {
      return { state: 'failed', text: 'graft dashboard did not answer: whether the leader steps down is not known' };
    }
  }

  #showOutcome(outcome: Outcome): void {
    this.#outcome = outcome;
    const { state, text, term } = outcome;
    byId('outcome').dataset['state'] = state;
    const currentTerm = state === 'failed' ? this.#lastLedTerm : this.#leading?.term;
    setText(byId('outcome'), term === undefined || term === currentTerm ? text : '');
  }
}

function dialogOf(id: string): HTMLDialogElement {
  const element = byId(id);
  if (!(element instanceof HTMLDialogElement)) throw new Error(`#${id} is not a dialog`);
  return element;
}
