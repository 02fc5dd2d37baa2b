import type { Clock, Timer } from '../../runtime/clock.ts';
import { MAX_SLOTS } from './pace.ts';

/** The order in which waiting tasks get their turn. Within a rank, the first to ask is first. */
export const RANK = Object.freeze({ awaited: 0, first: 1, normal: 2, last: 3 } as const);
export type Rank = (typeof RANK)[keyof typeof RANK];

/** A task in a host's queue for starts and changes, or in that for restores. */
export interface HostTask {
  begin(): void;
  /** Whether it keeps its slot when its time is up. */
  readonly isAdvancing: boolean;
}

export interface Ration<Task> {
  /** How many tasks may be active at once. */
  readonly pace: { readonly slots: number };
  /** How long a task may keep its slot while others wait. */
  readonly turnMs: number;
  /** Starts a task, which is active until it is released. Must not throw. */
  begin(task: Task): void;
  /** The task has used up its turn, and was released. It may ask again. */
  expired?(task: Task): void;
  /** Whether the task is making progress, and gets another turn at once. Default: never. */
  isAdvancing?(task: Task): boolean;
}

/** How long tasks are started before the event loop gets a turn, and with it the beats. */
const SLICE_MS = 5;
const CHECKS_PER_TURN = 4;
/** Extra slots for groups with a waiting caller, so that a few of them need not wait at all. */
const AWAITED_SLOTS = 4;

/** Lets a limited number of a host's groups do something expensive at once (docs/internals/groups.md, rule G11). */
export class RationedQueue<Task> {
  readonly #clock: Clock;
  readonly #ration: Ration<Task>;
  /** By rank. */
  readonly #waiting = [new Set<Task>(), new Set<Task>(), new Set<Task>(), new Set<Task>()] as const;
  /** With the time at which its turn has begun. */
  readonly #active = new Map<Task, number>();
  #slice: Timer | undefined;
  #check: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, ration: Ration<Task>) {
    this.#clock = clock;
    this.#ration = ration;
  }

  get waiting(): number {
    return this.#waiting.reduce((sum, { size }) => sum + size, 0);
  }

  isActive(task: Task): boolean {
    return this.#active.has(task);
  }

  /** Queues a task, or moves a waiting one to a better rank. It never begins during this call. */
  request(task: Task, rank: Rank): void {
    if (this.#isClosed || this.#active.has(task)) return;
    const known = this.#waiting.findIndex((tasks) => tasks.has(task));
    if (known >= 0 && known <= rank) return;
    this.#waiting[known]?.delete(task);
    this.#waiting[rank].add(task);
    this.#schedule();
  }

  /** Takes a task out of the queue, whether it is active or waits. */
  release(task: Task): void {
    if (this.#active.delete(task)) this.#schedule();
    else for (const tasks of this.#waiting) tasks.delete(task);
  }

  close(): void {
    this.#isClosed = true;
    this.#slice?.cancel();
    this.#check?.cancel();
    for (const tasks of this.#waiting) tasks.clear();
  }

  /** Begins the tasks for which there is room. Call it when the number of slots has grown. */
  resume(): void {
    this.#schedule();
  }

  get #hasSlot(): boolean {
    const reserve = this.#waiting[RANK.awaited].size > 0 ? AWAITED_SLOTS : 0;
    return this.#active.size < Math.min(MAX_SLOTS, this.#ration.pace.slots + reserve);
  }

  #schedule(): void {
    const { turnMs } = this.#ration;
    if (this.#isClosed || this.waiting === 0) return;
    if (this.#hasSlot) this.#slice ??= this.#clock.afterPendingInput(() => this.#beginTasks());
    else this.#check ??= this.#clock.setTimer(turnMs / CHECKS_PER_TURN, () => this.#expireTasks());
  }

  #beginTasks(): void {
    const endsAtMs = this.#clock.nowMs() + SLICE_MS;
    for (let nowMs = endsAtMs - SLICE_MS; nowMs < endsAtMs; nowMs = this.#clock.nowMs()) {
      const tasks = this.#waiting.find(({ size }) => size > 0);
      const next = tasks?.values().next();
      if (next === undefined || next.done === true || !this.#hasSlot) break;
      tasks?.delete(next.value);
      this.#active.set(next.value, nowMs);
      this.#ration.begin(next.value);
    }
    this.#slice = undefined;
    this.#schedule();
  }

  #expireTasks(): void {
    const nowMs = this.#clock.nowMs();
    for (const [task, sinceMs] of [...this.#active]) {
      if (nowMs - sinceMs < this.#ration.turnMs || this.#ration.isAdvancing?.(task) === true) continue;
      this.#active.delete(task);
      this.#ration.expired?.(task);
    }
    this.#check = undefined;
    this.#schedule();
  }
}
