import type {
  ElectionFacts,
  ReplicatorEffect,
  ReplicatorInput,
  ReplicatorStart,
} from '../core/replication/replication-state.js';
import { Replicator } from '../core/replication/replicator.js';
import type { Clock } from '../runtime/clock.js';
import { DeadlineTimer } from '../runtime/deadline-timer.js';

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
  readonly #timer: DeadlineTimer;
  /** Inputs that came up while another one was taken. */
  readonly #waiting: ReplicationInput[] = [];
  #replicator: Replicator | undefined;
  #nextDeadlineMs = Number.POSITIVE_INFINITY;
  #isBusy = false;
  #isStopped = false;

  constructor(ports: ReplicationLoopPorts) {
    this.#ports = ports;
    this.#timer = new DeadlineTimer(ports.clock, {
      nextDeadlineMs: () => this.#nextDeadlineMs,
      due: () => this.post({ kind: 'look' }),
      delayed: () => undefined,
    });
  }

  /** The replicator, while the log is open. */
  get replicator(): Replicator | undefined {
    return this.#replicator;
  }

  /** Begins with the content of a log that was opened. Everything that was known before is forgotten (rule 18). */
  begin(start: ReplicatorStart): void {
    if (this.#isStopped) return;
    this.#waiting.length = 0;
    this.#replicator = new Replicator(start);
    this.post({ kind: 'look' });
  }

  /** Takes no more inputs: the log has failed, or the replica closes. */
  end(): void {
    this.#replicator = undefined;
    this.#waiting.length = 0;
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
  }

  /** Takes no more inputs, even if the log is opened again. */
  stop(): void {
    this.#isStopped = true;
    this.end();
    this.#timer.stop();
  }

  post(input: ReplicationInput): void {
    this.#waiting.push(input);
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) this.#take(next);
    } catch (cause) {
      // The replicator may be half changed, for example with an entry that it never gave to the disk.
      this.stop();
      this.#ports.crashed(cause);
    } finally {
      this.#isBusy = false;
    }
    this.#timer.arm();
  }

  #take(input: ReplicationInput): void {
    const replicator = this.#replicator;
    if (replicator === undefined) return;
    const { clock, election, carryOut, after } = this.#ports;
    const outcome = replicator.handle({ nowMs: clock.nowMs(), election: election(), ...input });
    this.#nextDeadlineMs = outcome.nextDeadlineMs;
    for (const effect of outcome.effects) {
      // A write may have failed at once, and ended this replicator.
      if (this.#replicator === replicator) carryOut(effect);
    }
    after();
  }
}
