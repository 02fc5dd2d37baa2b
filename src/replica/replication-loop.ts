import type {
  ElectionFacts,
  ReplicatorEffect,
  ReplicatorInput,
  ReplicatorStart,
} from '../core/replication/replication-state.js';
import { Replicator } from '../core/replication/replicator.js';
import type { Clock } from '../runtime/clock.js';
import { StepLoop, type StepResult } from '../runtime/step-loop.js';

/** An input without its instant. The loop adds the time, and what the election says then. */
export type ReplicationInput = ReplicatorInput extends infer Input
  ? Input extends ReplicatorInput
    ? Omit<Input, 'nowMs' | 'election'>
    : never
  : never;

/** The functions that connect a {@link ReplicationLoop}. None of them may throw. */
export interface ReplicationLoopPorts {
  readonly clock: Clock;
  /** Returns what the election says at this instant. */
  readonly election: () => ElectionFacts;
  readonly carryOut: (effect: ReplicatorEffect) => void;
  /** Called when an input and its effects are done. */
  readonly after: () => void;
  /** Something has thrown while an input was taken. The loop has stopped for good. */
  readonly crashed: (cause: unknown) => void;
}

/** Feeds inputs to a {@link Replicator}, one at a time, and has the effects carried out. */
export class ReplicationLoop {
  readonly #ports: ReplicationLoopPorts;
  readonly #loop: StepLoop<ReplicationInput, ReplicatorEffect>;
  #replicator: Replicator | undefined;
  /** The replicator whose effects are being performed. */
  #stepping: Replicator | undefined;
  #isStopped = false;

  constructor(ports: ReplicationLoopPorts) {
    this.#ports = ports;
    this.#loop = new StepLoop(ports.clock, {
      handle: (input) => this.#handle(input.kind === 'deadline' ? { kind: 'look' } : input),
      perform: (effect) => {
        // A write may have failed at once, and ended this replicator.
        if (this.#replicator === this.#stepping) ports.carryOut(effect);
      },
      afterStep: () => {
        if (this.#stepping !== undefined) ports.after();
      },
      failed: ({ cause }) => {
        this.stop();
        ports.crashed(cause);
      },
    });
  }

  /** The replicator, while the log is open. */
  get replicator(): Replicator | undefined {
    return this.#replicator;
  }

  /** Begins with the content of a log that was opened. Everything that was known before is forgotten (rule 18). */
  begin(start: ReplicatorStart): void {
    if (this.#isStopped) return;
    this.#loop.reset();
    this.#replicator = new Replicator(start);
    this.post({ kind: 'look' });
  }

  /** Takes no more inputs: the log has failed, or the replica closes. */
  end(): void {
    this.#replicator = undefined;
    this.#loop.reset();
  }

  /** Takes no more inputs, even if the log is opened again. */
  stop(): void {
    this.#isStopped = true;
    this.end();
    this.#loop.stop();
  }

  post(input: ReplicationInput): void {
    this.#loop.post(input);
  }

  #handle(input: ReplicationInput): StepResult<ReplicatorEffect> {
    const { clock, election } = this.#ports;
    this.#stepping = this.#replicator;
    const outcome = this.#replicator?.handle({ nowMs: clock.nowMs(), election: election(), ...input });
    return outcome ?? { effects: [], nextDeadlineMs: Number.POSITIVE_INFINITY };
  }
}
