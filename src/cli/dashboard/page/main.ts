// The page of graft dashboard. Each snapshot contains everything, so the page is complete even if it missed some.
import type { Greeting, Snapshot } from '../page-protocol.ts';
import { Connection } from './connection.ts';
import { byId, setText } from './elements.ts';
import { GroupsCard } from './groups-card.ts';
import { NodeTable, StepDown } from './node-table.ts';
import { Ring } from './ring.ts';
import { SchedulesCard } from './schedules-card.ts';
import { ChangeList, hasAnswers, Summary } from './summary.ts';
import { Timeline } from './timeline.ts';

/**
 * Milliseconds between two frames. This is often enough for a smooth movement. More would waste power, since the page
 * stays open for days.
 */
const FRAME_MS = 50;

class Page {
  readonly #connection = new Connection();
  readonly #summary = new Summary();
  readonly #ring = new Ring(byId('ring'));
  readonly #stepDown = new StepDown();
  readonly #nodes = new NodeTable((to) => this.#stepDown.ask(to));
  readonly #groups = new GroupsCard();
  readonly #timeline = new Timeline();
  readonly #schedules = new SchedulesCard();
  readonly #changes = new ChangeList();
  readonly #reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
  #drawnMs = 0;

  open(): void {
    this.#connection.open<Snapshot>((snapshot, greeting) => this.#show(snapshot, greeting));
    requestAnimationFrame((atMs) => this.#draw(atMs));
  }

  #show(snapshot: Snapshot, { cluster, stepDownToken }: Greeting): boolean {
    setText(byId('cluster'), cluster);
    byId('watches-only').hidden = stepDownToken !== null;
    this.#summary.show(snapshot);
    this.#ring.show(snapshot);
    this.#stepDown.show(snapshot, stepDownToken);
    this.#nodes.show(snapshot, stepDownToken !== null);
    this.#groups.show(snapshot);
    // The server's clock, since the browser's may be wrong.
    this.#timeline.show(snapshot, snapshot.atMs);
    this.#schedules.show(snapshot);
    this.#changes.show(snapshot);
    this.#ring.lease.draw(0);
    return hasAnswers(snapshot);
  }

  /** Draws the parts that move between two snapshots. */
  #draw(atMs: number): void {
    requestAnimationFrame((nextMs) => this.#draw(nextMs));
    if (atMs - this.#drawnMs < FRAME_MS) return;
    this.#drawnMs = atMs;
    // The lease always runs out when no snapshots come, even if the reader prefers no movement.
    if (!this.#reducedMotion.matches || !this.#connection.isLive) this.#ring.lease.draw(this.#connection.ageMs);
  }
}

new Page().open();
