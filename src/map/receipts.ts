// Decides what happens to a write that a client may have sent before (docs/internals/replication.md, rule 53, write ids).
import { hashNumber } from '../replica/machine/checksums.ts';
import type { MapOutcome, MapResult, WriteStamp } from './commands.ts';

/** The last write of one writer. Immutable, so that a snapshot can share it. */
export interface Receipt {
  readonly writer: string;
  readonly serial: number;
  readonly digest: number;
  /** The index of the command that was applied. */
  readonly index: number;
  readonly result: MapResult;
}

/** The table, or a part of it, as a snapshot stores it. */
export interface StoredReceipts {
  readonly floor: number;
  readonly receipts: readonly Receipt[];
}

// Replicas must drop the same receipts, so these numbers may change only with the machine version.
const MAX_WEIGHT = 32_768;
const KEPT_SHARE = 7 / 8;
const KEY_LENGTH_PER_WEIGHT = 128;

/** Approximates the memory of a receipt, as a multiple of one without conflicts. */
export function weightOf({ result: { conflicts } }: Receipt): number {
  return conflicts?.reduce((sum, { key }) => sum + Math.ceil(key.length / KEY_LENGTH_PER_WEIGHT), 1) ?? 1;
}

/** The results of recent writes with ids. It is replicated state, and depends on nothing but the commands. */
export class Receipts {
  readonly #byWriter = new Map<string, Receipt>();
  readonly #maxWeight: number;
  #weight = 0;
  /** No receipt with a higher index has been dropped. */
  #floor = 0;

  constructor(maxWeight: number = MAX_WEIGHT) {
    this.#maxWeight = maxWeight;
  }

  /** It is 0 until the table is used, so the checksum of a map without ids matches stored ones and those of peers. */
  get checksum(): number {
    return this.#weight + (this.#floor === 0 ? 0 : hashNumber(this.#floor));
  }

  /** Returns the outcome of a command at `index` that must not be applied, and undefined for one that must. Changes nothing. */
  decide([fence, writer, serial, digest]: WriteStamp, index: number): MapOutcome | undefined {
    const last = this.#byWriter.get(writer);
    if (last?.serial === serial) return last.digest === digest ? last.result : { outcome: 'idReused' };
    const isAcknowledged = last !== undefined && serial < last.serial;
    // An applied copy has an index above its fence. Once its receipt is dropped, the floor is above the fence too.
    return isAcknowledged || fence < this.#floor || fence >= index ? { outcome: 'idTooOld' } : undefined;
  }

  indexOf(writer: string, serial: number): number | undefined {
    const last = this.#byWriter.get(writer);
    return last?.serial === serial ? last.index : undefined;
  }

  /** Also call it for a write that has changed nothing, or a late copy could take a lock that was reported as refused. */
  record([, writer, serial, digest]: WriteStamp, index: number, result: MapResult): void {
    this.#put({ writer, serial, digest, index, result });
    if (this.#weight <= this.#maxWeight) return;
    // Sorting now and then costs less than keeping the table in order at every write.
    for (const oldest of [...this.#byWriter.values()].sort((one, other) => one.index - other.index)) {
      if (this.#weight <= KEPT_SHARE * this.#maxWeight) return;
      this.#byWriter.delete(oldest.writer);
      this.#weight -= weightOf(oldest);
      this.#floor = oldest.index;
    }
  }

  /** Refuses every id from before a recovery at `index`. Its write may have been lost, and its version is no longer valid. */
  recovered(index: number): void {
    this.#byWriter.clear();
    this.#weight = 0;
    this.#floor = index;
  }

  capture(): StoredReceipts {
    return { floor: this.#floor, receipts: [...this.#byWriter.values()] };
  }

  load({ floor, receipts }: StoredReceipts): void {
    this.#floor = floor;
    for (const receipt of receipts) this.#put(receipt);
  }

  #put(receipt: Receipt): void {
    const former = this.#byWriter.get(receipt.writer);
    this.#weight += weightOf(receipt) - (former === undefined ? 0 : weightOf(former));
    this.#byWriter.set(receipt.writer, receipt);
  }
}
