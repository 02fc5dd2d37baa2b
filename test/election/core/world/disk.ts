import type { Instant } from '../../../../src/base/instants.js';
import type { Term, WriteNumber } from '../../../../src/base/messages.js';
import type { Persist, Sending } from '../../../../src/election/core/effects.js';
import type { Input } from '../../../../src/election/core/inputs.js';
import type { Timeline } from '../../../verification/simulation/cores/timeline.js';

type WithoutInstant<T> = T extends Input ? Omit<T, keyof Instant> : never;
export type WriteEnd = WithoutInstant<Extract<Input, { kind: 'persisted' | 'persistFailed' }>>;

/** The content of a log. */
export interface Stored {
  readonly term: Term;
  readonly votedFor: string | undefined;
  readonly isNew: boolean;
}

/** The fate of one write. */
export interface WriteFate {
  readonly lastsMs: number;
  readonly fails: boolean;
  /** A write that fails may be on the disk all the same. */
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
 * The disk of one process, on a timeline. Does for a bare elector what `LogWriter` does in a node: makes one write after
 * the other, holds the messages that wait for one, and tells how it has ended.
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

  /** The process dies. A write that is under way may reach the disk all the same. */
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
