import type { GraftError } from '../../base/errors.ts';
import type { WriteNumber } from '../../base/messages.ts';
import { watchForStall } from '../../election/node/log-writer.ts';
import type { Timer } from '../../runtime/clock.ts';
import type { Reporter } from '../../runtime/reporter.ts';
import type { LoopHandle } from '../../runtime/step-loop.ts';
import type { LogRecord } from '../core/replication/log.ts';
import type { ReplicaLog } from './replica-log.ts';

interface PendingWriteDeps {
  readonly log: ReplicaLog;
  readonly loop: Pick<LoopHandle<never>, 'timer'>;
  readonly reporter: Pick<Reporter, 'report'>;
  /** Begins to measure a write of term and vote. Its result is called when the write has ended. */
  readonly observe: (hardState: Extract<LogRecord, { kind: 'hardState' }>) => (error: unknown) => void;
}

/** A pending write that includes term and vote. */
interface HardStateWrite {
  readonly write: WriteNumber;
  readonly finish: (error: GraftError | undefined) => void;
}

/** Passes the core's writes to the log, and tracks them until they finish, to report a stalled disk and to flush a vote. */
export class PendingWrites {
  readonly #deps: PendingWriteDeps;
  readonly #hardStateWrites: HardStateWrite[] = [];
  #hardStateWritten: Promise<void> = Promise.resolve();
  #newestWrite: WriteNumber = 0;
  /** Set while a write is pending. It restarts whenever one finishes, so a disk that is only behind is not reported. */
  #stallAlarm: Timer | undefined;

  constructor(deps: PendingWriteDeps) {
    this.#deps = deps;
  }

  /** Resolves when the newest write of term and vote has finished or failed. */
  get hardStateWritten(): Promise<void> {
    return this.#hardStateWritten;
  }

  write(write: WriteNumber, records: readonly LogRecord[]): void {
    const [first] = records;
    // A write that is queued behind a failure never reaches the log, and so never ends.
    if (first?.kind === 'hardState' && this.#deps.log.isOpen) {
      const ended = this.#deps.observe(first);
      this.#hardStateWritten = new Promise((resolve) => {
        const finish = (error: GraftError | undefined): void => {
          ended(error);
          resolve();
        };
        this.#hardStateWrites.push({ write, finish });
      });
    }
    this.#newestWrite = write;
    this.#startStallAlarm();
    this.#deps.log.write(write, records);
  }

  /** All writes up to this one are durable. */
  written(write: WriteNumber): void {
    this.#cancelStallAlarm();
    if (write < this.#newestWrite) this.#startStallAlarm();
    while ((this.#hardStateWrites[0]?.write ?? Infinity) <= write) this.#hardStateWrites.shift()?.finish(undefined);
  }

  /** The log has failed, so no pending write will finish. */
  failed(error: GraftError): void {
    this.#cancelStallAlarm();
    for (const { finish } of this.#hardStateWrites.splice(0)) finish(error);
  }

  #startStallAlarm(): void {
    if (this.#deps.log.isOpen) this.#stallAlarm ??= watchForStall(this.#deps.loop.timer, this.#deps.reporter.report);
  }

  #cancelStallAlarm(): void {
    this.#stallAlarm?.cancel();
    this.#stallAlarm = undefined;
  }
}
