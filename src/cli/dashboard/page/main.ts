// The page of graft dashboard. Each snapshot contains everything, so the page is complete even if it missed some.
import type { Snapshot } from '../page-protocol.js';
import { connect, Freshness, ServerClock } from './connection.js';
import { byId, setText } from './elements.js';
import { type HandOverChoice, NodeTable, StepDown } from './node-table.js';
import { Ring } from './ring.js';
import { ChangeList, hasAnswers, Summary } from './summary.js';
import { Timeline } from './timeline.js';

/**
 * Milliseconds between two frames. This is often enough for a smooth movement. More would waste power, since the page
 * stays open for days.
 */
const FRAME_MS = 50;

class Page {
  readonly #clock = new ServerClock();
  readonly #freshness = new Freshness();
  readonly #summary = new Summary();
  readonly #ring = new Ring(byId('ring'));
  readonly #stepDown = new StepDown();
  readonly #nodes = new NodeTable((heir) => this.#askToHandOver(heir));
  readonly #timeline = new Timeline();
  readonly #changes = new ChangeList();
  readonly #still = matchMedia('(prefers-reduced-motion: reduce)');
  #version: string | undefined;
  #newest: Snapshot | undefined;
  #drawnMs = 0;

  open(): void {
    connect<Snapshot>({
      greet: ({ cluster, version, patienceMs, stepDownToken }) => {
        // A different version serves the page now, and its snapshots may have another form.
        if (this.#version !== undefined && this.#version !== version) location.reload();
        this.#version = version;
        this.#freshness.patienceMs = patienceMs;
        this.#stepDown.token = stepDownToken;
        setText(byId('cluster'), cluster);
        byId('watches-only').hidden = stepDownToken !== null;
      },
      show: (snapshot) => this.#show(snapshot),
      lose: (isRetried) => this.#freshness.lose(isRetried),
    });
    requestAnimationFrame((atMs) => this.#draw(atMs));
  }

  #show(snapshot: Snapshot): void {
    this.#newest = snapshot;
    this.#clock.take(snapshot.atMs);
    this.#freshness.gain({ hasAnswers: hasAnswers(snapshot) });
    this.#summary.show(snapshot);
    this.#ring.show(snapshot);
    this.#stepDown.noticeLeader(snapshot.leader);
    this.#nodes.show(snapshot, this.#stepDown.token !== null);
    this.#timeline.show(snapshot, this.#clock.nowMs);
    this.#changes.show(snapshot);
    this.#ring.lease.draw(0);
  }

  /** Draws the parts that move between two snapshots. */
  #draw(atMs: number): void {
    requestAnimationFrame((nextMs) => this.#draw(nextMs));
    if (atMs - this.#drawnMs < FRAME_MS) return;
    this.#drawnMs = atMs;
    const sinceMs = this.#clock.sinceToldMs;
    this.#freshness.show(sinceMs);
    // The lease always runs out when no snapshots come, even if the reader prefers no movement.
    if (!this.#still.matches || !this.#freshness.isLive) this.#ring.lease.draw(sinceMs);
  }

  #askToHandOver(heir: HandOverChoice): void {
    const leader = this.#newest?.leader;
    if (leader !== undefined && leader !== null) this.#stepDown.ask(heir, leader);
  }
}

new Page().open();
