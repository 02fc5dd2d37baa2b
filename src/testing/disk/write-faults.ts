import type { Rng } from '../../base/random.ts';
import type { Clock } from '../../runtime/clock.ts';
import { type DiskPlan, WRITE_STEPS } from '../engine/plan.ts';
import type { Passage, WriteStep } from './simulated-disk.ts';

/** The steps of a write, by number. An overwrite has only two steps, and each corresponds to three steps of a new file. */
const STEPS: readonly (readonly WriteStep[])[] = [
  ['open', 'overwrite'],
  ['chmod', 'overwrite'],
  ['write', 'overwrite'],
  ['sync', 'syncData'],
  ['rename', 'syncData'],
  ['syncDirectory', 'syncData'],
];

/** The faults that can be injected into a disk. Each method returns a function that ends the fault. */
export interface DiskFaults {
  /** Makes every write fail at this step. */
  failAt(step: number): () => void;
  /** Makes every write stall. */
  hang(): () => void;
  /** Calls `die` in place of this step of the next write. */
  dieAt(step: number, die: () => void): () => void;
  /** Stops random write failures for good. */
  heal(): void;
}

interface PlannedCrash {
  readonly step: number;
  readonly die: () => void;
}

/** Delays, fails or stalls the writes to a simulated disk, or kills the process in the middle of one. */
export class WriteFaults implements DiskFaults {
  readonly #plan: DiskPlan;
  readonly #rng: Rng;
  /** The steps at which every write fails, one for each active fault. */
  readonly #failing: number[] = [];
  readonly #waiting: (() => void)[] = [];
  #hangs = 0;
  #death: PlannedCrash | undefined;
  #isWriting = false;
  /** The step at which the current write fails at random, if it does. */
  #unlucky: number | undefined;
  #failed = false;
  #isHealed = false;

  constructor(plan: DiskPlan, rng: Rng) {
    this.#plan = plan;
    this.#rng = rng;
  }

  failAt(step: number): () => void {
    this.#failing.push(step);
    return () => {
      const index = this.#failing.indexOf(step);
      if (index >= 0) this.#failing.splice(index, 1);
    };
  }

  hang(): () => void {
    this.#hangs += 1;
    return () => {
      this.#hangs -= 1;
      if (this.#hangs === 0) for (const go of this.#waiting.splice(0)) go();
    };
  }

  dieAt(step: number, die: () => void): () => void {
    const death = { step, die };
    this.#death = death;
    return () => {
      if (this.#death === death) this.#death = undefined;
    };
  }

  heal(): void {
    this.#isHealed = true;
  }

  /** Call when a write begins. */
  begin(): void {
    this.#isWriting = true;
    this.#failed = false;
    const { failure } = this.#plan;
    const isUnlucky = !this.#isHealed && failure > 0 && this.#rng.next() < failure;
    this.#unlucky = isUnlucky ? Math.floor(this.#rng.next() * WRITE_STEPS) : undefined;
  }

  /** Call when all steps of a write have succeeded. */
  async end(): Promise<void> {
    this.#isWriting = false;
    if (this.#death?.step === WRITE_STEPS) await this.#die(this.#death);
  }

  /** Forgets the process that was writing. */
  reset(): void {
    this.#isWriting = false;
    this.#waiting.length = 0;
  }

  /** Creates the interceptor for the write steps of one process. */
  passageFor(clock: Clock, died: () => boolean): Passage {
    return async (step, apply) => {
      const isAt = (place: number): boolean => this.#isWriting && (STEPS[place]?.includes(step) ?? false);
      if (this.#death !== undefined && isAt(this.#death.step)) await this.#die(this.#death);
      if (this.#hangs > 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
      const { stepMs } = this.#plan;
      if (stepMs > 0) await new Promise<void>((resolve) => void clock.setTimer(stepMs * this.#rng.next(), resolve));
      if (died()) await never();
      if (!this.#failed && (this.#failing.some(isAt) || (this.#unlucky !== undefined && isAt(this.#unlucky)))) {
        this.#failed = true;
        // A call that fails may have taken effect or not.
        if (this.#rng.next() < 0.5) apply();
        throw Object.assign(new Error(`ENOSPC: no space left on the simulated disk, ${step}`), { code: 'ENOSPC' });
      }
      apply();
    };
  }

  async #die(death: PlannedCrash): Promise<never> {
    this.#death = undefined;
    death.die();
    return never();
  }
}

/** A promise that never settles, for a process that has died. */
export function never(): Promise<never> {
  return new Promise(() => undefined);
}
