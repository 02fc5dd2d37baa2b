import type { Clock } from '../../../runtime/clock.js';

/** Reports the beginning or the end of a fault: in words, and with the fault itself. */
export type TellFault<Fault> = (text: string, of?: { readonly begins?: Fault; readonly ends?: Fault }) => void;

/** Ends a fault; `undefined` for a fault that is over as soon as it has happened. */
export type EndOfFault = (() => void) | undefined;

/** The faults that are in force. Each ends after its time, or all end at once. */
export class FaultsInForce<Fault extends { readonly kind: string }> {
  readonly #clock: Clock;
  readonly #tell: TellFault<Fault>;
  readonly #finishes = new Set<() => void>();

  constructor(clock: Clock, tell: TellFault<Fault>) {
    this.#clock = clock;
    this.#tell = tell;
  }

  /** Adds a fault that has just begun. It ends after its `forMs`, which may be `Infinity`, or with {@link endAll}. */
  add(fault: Fault, end: EndOfFault): void {
    if (end === undefined) return;
    const finish = (): void => {
      if (!this.#finishes.delete(finish)) return;
      timer?.cancel();
      this.#tell(`over: ${fault.kind}`, { ends: fault });
      end();
    };
    this.#finishes.add(finish);
    const forMs = 'forMs' in fault && typeof fault.forMs === 'number' ? fault.forMs : Number.POSITIVE_INFINITY;
    const timer = Number.isFinite(forMs) ? this.#clock.setTimer(forMs, finish) : undefined;
  }

  endAll(): void {
    for (const finish of [...this.#finishes]) finish();
  }
}
