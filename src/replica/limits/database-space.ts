import type { DiskVerdict } from '../core/replication/disk-budget.ts';

export interface SizedDatabase {
  /** The size of the database, which a snapshot needs again on the same disk. */
  bytes(): number;
  freeBytes(): Promise<number>;
}

export type SpaceDemand = Pick<DiskVerdict, 'neededBytes' | 'usableBytes'>;

/**
 * The disk space of a replica's database, or of all databases of a host, which are taken to share a disk. A backup and a
 * new member each need room for a copy. Lack of it only raises the warning: refusing commands would refuse deletes too.
 */
export class DatabaseSpace {
  readonly open = new Set<SizedDatabase>();
  #demand: SpaceDemand | undefined;
  #isMeasuring = false;

  /** Returns the demand of the log or that of the databases, whichever is closer to its limit. */
  tighterOf(log: SpaceDemand | undefined): SpaceDemand | undefined {
    const own = this.#demand;
    if (own === undefined || log === undefined) return own ?? log;
    return own.neededBytes / own.usableBytes > log.neededBytes / log.usableBytes ? own : log;
  }

  /** Never rejects. */
  async measure(): Promise<void> {
    if (this.#isMeasuring) return;
    const sizes = [...this.open].map((database) => ({ database, bytes: database.bytes() }));
    const [largest] = sizes.sort((one, other) => other.bytes - one.bytes);
    if (largest === undefined || largest.bytes === 0) {
      this.#demand = undefined;
      return;
    }
    this.#isMeasuring = true;
    const freeBytes = await largest.database.freeBytes().catch(() => undefined);
    this.#isMeasuring = false;
    if (freeBytes === undefined) return;
    const totalBytes = sizes.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#demand = { neededBytes: totalBytes + largest.bytes, usableBytes: totalBytes + freeBytes };
  }
}
