import type { Instant } from '../../../../src/base/instants.ts';
import type { Term, WriteNumber } from '../../../../src/base/messages.ts';
import type { Persist, Sending } from '../../../../src/election/core/effects.ts';
import type { Input } from '../../../../src/election/core/inputs.ts';
import type { Timeline } from '../../../verification/simulation/cores/timeline.ts';

type WithoutInstant<T> = T extends Input ? Omit<T, keyof Instant> : never;
export type WriteEnd = WithoutInstant<Extract<Input, { kind: 'persisted' | 'persistFailed' }>>;

/** The contents of a vote file. */
export interface Stored {
  readonly term: Term;
  readonly votedFor: string | undefined;
  readonly isNew: boolean;
}

/** The duration and result of one write. */
export interface WriteFate {
  readonly lastsMs: number;
  readonly fails: boolean;
  /** A failed write may still have reached the disk. */
  readonly isStored: boolean;
}

export interface DiskPorts {
  readonly timeline: Timeline;
  readonly fate: () => WriteFate;
  readonly store: (state: Stored) => void;
  readonly carry: (sending: Sending) => void;
  readonly ended: (end: WriteEnd) => void;
  /** Runs `act` as soon as the event loop of the process is free. */
  readonly whenFree: (act: () => void) => void;
}

/**
 * The simulated disk of one process. It does for a bare elector what `LogWriter` does in a node: it performs one write
 * at a time, queues the messages that wait for a write, and reports each result.
 */
export class Disk {
  readonly #ports: DiskPorts;
  #held: Sending[] = [];
  #writing: Persist | undefined;
  #next: Persist | undefined;
  #durable: WriteNumber = 0;
  #isGone = false;

  constructor(ports: DiskPorts) {
    this.#ports = ports;
  }

  write(state: Persist): void {
    if (this.#writing === undefined) this.#begin(state);
    else this.#next = state;
  }

  carryWhenDurable(sending: Sending): void {
    if (sending.after <= this.#durable) this.#ports.carry(sending);
    else this.#held.push(sending);
  }

  /** Kills the process. A pending write may still reach the disk. */
  die(): void {
    this.#isGone = true;
    if (this.#writing !== undefined && this.#ports.fate().isStored) this.#ports.store(this.#writing);
  }

  #begin(state: Persist): void {
    this.#writing = state;
    const { timeline, fate, store, whenFree } = this.#ports;
    const { lastsMs, fails, isStored } = fate();
    timeline.in(lastsMs, () => {
      if (this.#isGone) return;
      if (isStored) store(state);
      whenFree(() => {
        if (!this.#isGone) this.#end(state, fails);
      });
    });
  }

  #end(state: Persist, fails: boolean): void {
    const { carry, ended } = this.#ports;
    this.#writing = undefined;
    const next = this.#next;
    this.#next = undefined;
    if (fails) {
      this.#held = [];
      ended({ kind: 'persistFailed' });
      return;
    }
    this.#durable = state.write;
    if (next !== undefined) this.#begin(next);
    const waiting = this.#held;
    this.#held = waiting.filter(({ after }) => after > state.write);
    for (const sending of waiting) if (sending.after <= state.write) carry(sending);
    ended({ kind: 'persisted', write: state.write });
  }
}
