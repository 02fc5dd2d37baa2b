import type { GraftError } from '../../../src/base/errors.ts';
import { type GroupNumber, parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import type { HostStoragePorts, NewCopy } from '../../../src/host/storage/host-storage.ts';
import type { LogRecord } from '../../../src/replica/core/replication/log.ts';

export const owner = { cluster: parseClusterName('shop'), id: parseNodeId('a') };

/** Records what a shared log tells its host. Timers run when the test says so. */
export class Ports implements HostStoragePorts {
  readonly reports: GraftError[] = [];
  readonly corruptions: GraftError[] = [];
  readonly hints: GroupNumber[] = [];
  readonly pending = new Set<() => void>();
  readonly createStorageId = (): number => 77;
  readonly report = (error: GraftError): void => void this.reports.push(error);
  readonly corrupt = (error: GraftError): void => void this.corruptions.push(error);
  readonly needsSnapshot = (group: GroupNumber): void => void this.hints.push(group);
  readonly timers = {
    setTimer: (_delayMs: number, callback: () => void) => {
      this.pending.add(callback);
      return { cancel: () => void this.pending.delete(callback) };
    },
  };

  runTimers(): void {
    for (const callback of [...this.pending]) if (this.pending.delete(callback)) callback();
  }
}

export function copyOf(group: GroupNumber, ...records: readonly LogRecord[]): NewCopy {
  return { group, label: `group ${group}`, storageId: 1_000 + (group % 1_000), records, raisesMark: true };
}

/** Resolves when a simulated disk has done all that it can, since it uses only microtasks. */
export function quiet(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
