// A compact, lossless store of proposal ids. A replica remembers 65,536 of them, and a host has thousands of replicas.
import type { Incarnation } from '../../../base/messages.ts';
import type { LogIndex } from './log.ts';
import type { RequestId } from './messages.ts';

export interface RememberedProposal extends RequestId {
  readonly index: LogIndex;
}

/**
 * A FIFO queue of proposals, with a lookup by id. Proposers number their proposals consecutively, so those of one proposer
 * take almost no memory, and those of up to four interleaved proposers two bits each.
 */
export class ProposalQueue {
  readonly #serials = new Map<Incarnation, SerialRanges>();
  /** None of them is empty. */
  readonly #blocks: Block[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get oldestIndex(): LogIndex | undefined {
    return this.#blocks[0]?.oldestIndex;
  }

  all(): readonly RememberedProposal[] {
    const proposals: RememberedProposal[] = [];
    for (const block of this.#blocks) block.decodeInto(proposals);
    return proposals;
  }

  has({ origin, serial }: RequestId): boolean {
    return this.#serials.get(origin)?.has(serial) === true;
  }

  /** The proposal must not be in the queue yet. */
  add(id: RequestId, index: LogIndex = 0): void {
    const serials = this.#serials.get(id.origin);
    if (serials === undefined) this.#serials.set(id.origin, new SerialRanges(id.serial));
    else serials.add(id.serial);
    if (this.#blocks.at(-1)?.hasRoom !== true) this.#blocks.push(new Block(index));
    this.#blocks.at(-1)?.push(id, index);
    this.#size += 1;
  }

  dropOldest(): void {
    const block = this.#blocks[0];
    if (block === undefined) return;
    const { origin, droppedSerial } = block.shift();
    if (block.isEmpty) this.#blocks.shift();
    const serials = this.#serials.get(origin);
    serials?.delete(droppedSerial);
    if (serials?.isEmpty) this.#serials.delete(origin);
    this.#size -= 1;
  }
}

/** A set of integers, stored as ranges. */
class SerialRanges {
  /** The start and the exclusive end of each range, in strictly ascending order. */
  readonly #bounds: number[];

  constructor(serial: number) {
    this.#bounds = [serial, serial + 1];
  }

  get isEmpty(): boolean {
    return this.#bounds.length === 0;
  }

  has(serial: number): boolean {
    return this.#boundsUpTo(serial) % 2 === 1;
  }

  add(serial: number): void {
    if (!this.has(serial)) this.#toggle(serial);
  }

  delete(serial: number): void {
    if (this.has(serial)) this.#toggle(serial);
  }

  #toggle(serial: number): void {
    const bounds = this.#bounds;
    const at = this.#boundsUpTo(serial);
    const touchesLower = at > 0 && bounds[at - 1] === serial;
    const touchesUpper = at < bounds.length && bounds[at] === serial + 1;
    if (touchesLower && touchesUpper) bounds.splice(at - 1, 2);
    else if (touchesLower) bounds[at - 1] = serial + 1;
    else if (touchesUpper) bounds[at] = serial;
    else bounds.splice(at, 0, serial, serial + 1);
  }

  #boundsUpTo(serial: number): number {
    let low = 0;
    let high = this.#bounds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#bounds[middle] ?? 0) <= serial) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A proposer's serials at both ends of a {@link Block}. */
interface Proposer {
  readonly origin: Incarnation;
  droppedSerial: number;
  newestSerial: number;
}

/** How a proposal differs from the previous one in its index, and from the previous one of its proposer in its serial. */
interface Delta {
  readonly proposer: Proposer;
  readonly serial: number;
  readonly index: number;
}

const BLOCK_PROPOSALS = 16_384;
const BLOCK_DELTAS = 256;
const GROWTH_BYTES = 256;

/** Consecutive proposals, as a dictionary of their distinct deltas and a bit-packed dictionary code for each proposal. */
class Block {
  #deltas: readonly Delta[] = [];
  #codes: Uint8Array | undefined;
  /** The width of a code: 0, 1, 2, 4 or 8, so that none spans two bytes. */
  #bits = 0;
  #length = 0;
  #dropped = 0;
  #droppedIndex: LogIndex;
  #newestIndex: LogIndex;

  constructor(firstIndex: LogIndex) {
    this.#droppedIndex = firstIndex - 1;
    this.#newestIndex = firstIndex - 1;
  }

  get hasRoom(): boolean {
    return this.#length < BLOCK_PROPOSALS && this.#deltas.length < BLOCK_DELTAS;
  }

  get isEmpty(): boolean {
    return this.#dropped === this.#length;
  }

  get oldestIndex(): LogIndex {
    return this.#droppedIndex + this.#deltaAt(this.#dropped).index;
  }

  push(id: RequestId, index: LogIndex): void {
    const code = this.#codeFor(id, index - this.#newestIndex);
    if (code >= 1 << this.#bits) this.#widen();
    this.#setCode(this.#length, code);
    this.#deltaAt(this.#length).proposer.newestSerial = id.serial;
    this.#newestIndex = index;
    this.#length += 1;
  }

  /** Drops the oldest proposal, and returns its proposer. */
  shift(): Proposer {
    const { proposer, serial, index } = this.#deltaAt(this.#dropped++);
    proposer.droppedSerial += serial;
    this.#droppedIndex += index;
    return proposer;
  }

  decodeInto(proposals: RememberedProposal[]): void {
    const serials = new Map<Proposer, number>();
    let index = this.#droppedIndex;
    for (let at = this.#dropped; at < this.#length; at++) {
      const delta = this.#deltaAt(at);
      const serial = (serials.get(delta.proposer) ?? delta.proposer.droppedSerial) + delta.serial;
      serials.set(delta.proposer, serial);
      index += delta.index;
      proposals.push({ origin: delta.proposer.origin, serial, index });
    }
  }

  /** Finds the delta of the next proposal in the dictionary, or adds it. */
  #codeFor({ origin, serial }: RequestId, indexDelta: number): number {
    let proposer: Proposer | undefined;
    for (let code = 0; code < this.#deltas.length; code++) {
      const delta = this.#deltas[code];
      if (delta?.proposer.origin !== origin) continue;
      proposer = delta.proposer;
      if (delta.index === indexDelta && delta.serial === serial - proposer.newestSerial) return code;
    }
    proposer ??= { origin, droppedSerial: serial - 1, newestSerial: serial - 1 };
    // Unlike push(), this allocates no spare capacity.
    this.#deltas = this.#deltas.concat({ proposer, serial: serial - proposer.newestSerial, index: indexDelta });
    return this.#deltas.length - 1;
  }

  #deltaAt(at: number): Delta {
    return this.#deltas[readCode(this.#codes, this.#bits, at)] as Delta;
  }

  #setCode(at: number, code: number): void {
    if (code === 0) return;
    const bit = at * this.#bits;
    const byte = bit >>> 3;
    if (this.#codes === undefined || byte >= this.#codes.length) {
      const grown = new Uint8Array(byte - (byte % GROWTH_BYTES) + GROWTH_BYTES);
      grown.set(this.#codes ?? []);
      this.#codes = grown;
    }
    this.#codes[byte] = (this.#codes[byte] ?? 0) | (code << (bit & 7));
  }

  #widen(): void {
    const [codes, bits] = [this.#codes, this.#bits];
    this.#codes = undefined;
    this.#bits = Math.max(1, 2 * bits);
    for (let at = this.#length - 1; at >= this.#dropped; at--) this.#setCode(at, readCode(codes, bits, at));
  }
}

/** Codes beyond the end of the array are 0. */
function readCode(codes: Uint8Array | undefined, bits: number, at: number): number {
  const bit = at * bits;
  return ((codes?.[bit >>> 3] ?? 0) >>> (bit & 7)) & ((1 << bits) - 1);
}
