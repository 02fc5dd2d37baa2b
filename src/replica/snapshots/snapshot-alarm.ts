import type { Timer } from '../../runtime/clock.ts';
import type { SnapshotDeps } from './snapshots.ts';

/** Serves `RaftSnapshots.nextDeadlineMs`, also while a host has suspended the group's other deadlines. */
export class SnapshotAlarm {
  readonly #deps: SnapshotDeps;
  #timer: Timer | undefined;
  #atMs = Number.POSITIVE_INFINITY;

  constructor(deps: SnapshotDeps) {
    this.#deps = deps;
  }

  afterStep(): void {
    const { clock, group, loop } = this.#deps;
    const atMs = group.snapshots.nextDeadlineMs;
    if (atMs === this.#atMs) return;
    this.#atMs = atMs;
    this.#timer?.cancel();
    this.#timer = Number.isFinite(atMs) ? loop.timer.setTimer(atMs - clock.nowMs(), this.#ring.bind(this)) : undefined;
  }

  #ring(): void {
    this.#timer = undefined;
    this.#atMs = Number.POSITIVE_INFINITY;
    this.#deps.loop.post({ kind: 'snapshotDeadline' });
  }
}
