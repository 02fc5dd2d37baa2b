import type { LogRecord } from '../../../../src/replica/index.js';
import { ReplicaLog, type ReplicaLogPorts } from '../../../../src/replica/replica-log.js';
import type { DurableState } from '../../../../src/storage/vote-file/term-log.js';

/** Without rule 16 (one owner): term and vote take a way of their own to the disk, as into a second file, 20 ms longer. */
export class WritesTheTermApart extends ReplicaLog {
  readonly #timers: ReplicaLogPorts['timers'];

  constructor(ports: ReplicaLogPorts) {
    super(ports);
    this.#timers = ports.timers;
  }

  override write(write: number, records: readonly LogRecord[]): void {
    super.write(
      write,
      records.filter(({ kind }) => kind !== 'hardState'),
    );
  }

  override async save(state: DurableState): Promise<void> {
    await new Promise<void>((resolve) => this.#timers.setTimer(20, resolve));
    await super.save(state);
  }
}
