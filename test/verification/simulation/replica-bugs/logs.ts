import type { LogRecord } from '../../../../src/replica/core/replication/log.ts';
import { ReplicaLog, type ReplicaLogOptions } from '../../../../src/replica/log/replica-log.ts';

/** Without rule 16 (one owner): term and vote take their own way to the disk, as into a second file, at least 20 ms longer. */
export class WritesTheTermApart extends ReplicaLog {
  readonly #timers: ReplicaLogOptions['timers'];
  readonly #arrived: LogRecord[] = [];

  constructor(options: ReplicaLogOptions) {
    super(options);
    this.#timers = options.timers;
  }

  override write(write: number, records: readonly LogRecord[]): void {
    for (const record of records) {
      if (record.kind === 'hardState') this.#timers.setTimer(20, () => this.#arrived.push(record));
    }
    super.write(write, [...this.#arrived.splice(0), ...records.filter(({ kind }) => kind !== 'hardState')]);
  }
}
