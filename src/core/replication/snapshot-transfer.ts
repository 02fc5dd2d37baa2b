import { LinkEstimate, MIN_WINDOW_BYTES } from './link-estimate.js';

/** What the leader does next. */
export type TransferStep =
  /** Send this part. With no bytes it is a probe, to which the follower responds with the offset that it needs. */
  | { readonly kind: 'send'; readonly offset: number; readonly bytes: number }
  | { readonly kind: 'installed' }
  | { readonly kind: 'giveUp' };

const MAX_PART_BYTES = 256 * 1024;
/** Below the default election timeout, since heartbeats may share the link. */
const PART_TARGET_MS = 250;
/** A follower that has not responded at all is probably down. Starting over then finds the newest snapshot. */
const FIRST_RESPONSE_MS = 1_000;
/** A follower is silent while it installs the snapshot. Starting over would send it a newer one, perhaps for ever. */
export const TRANSFER_PATIENCE_MS = 60_000;
/** After the last part, the patience grows with the snapshot, which the follower verifies and restores. */
const INSTALL_BYTES_PER_MS = 5_000;
/** A link is fast if a timeout lasts this many round trips. A late response then means a loss, and the part is sent again at once. */
const FAST_ROUND_TRIPS = 8;

/**
 * Decides which part of a snapshot to send to one follower, and when (docs/internals/replication.md, rule 28, snapshots).
 * One part is in flight, and its size follows the throughput. After a timeout, a probe asks whether it is missing. The probe
 * queues behind the part, so a part that is only slow is not sent twice.
 */
export class SnapshotTransfer {
  readonly #length: number;
  readonly #link: LinkEstimate;
  /** The part in flight; undefined until the follower has responded. */
  #part: { readonly offset: number; readonly bytes: number; readonly sentAtMs: number } | undefined;
  #lastCopyAtMs = 0;
  /** How often that part has been sent again. */
  #copies = 0;
  /** The copies of the previous part. A response to one of them looks like a report that this part is missing. */
  #formerCopies = 0;
  /** Whether a probe has followed the last copy of the part. */
  #isProbed = false;
  /** False once a copy has turned out needless, as with a follower whose disk is slow. */
  #trustsTimeouts = true;
  #heardAtMs: number;

  constructor(length: number, minTimeoutMs: number, nowMs: number) {
    this.#length = length;
    this.#link = new LinkEstimate({ minTimeoutMs, targetMs: PART_TARGET_MS, initialBytes: MIN_WINDOW_BYTES });
    this.#heardAtMs = nowMs;
  }

  /** How long after sending {@link onTimeout} is due. */
  get timeoutMs(): number {
    return this.#link.timeoutMs;
  }

  /** The bytes that the follower has; undefined until it has responded. */
  get offset(): number | undefined {
    return this.#part?.offset;
  }

  /** Handles the follower's request for `offset`. Undefined if there is nothing to do but to keep waiting. */
  onProgress(offset: number, nowMs: number): TransferStep | undefined {
    const part = this.#part;
    this.#heardAtMs = nowMs;
    if (offset >= this.#length) return { kind: 'installed' };
    if (part === undefined) return this.#send(offset, nowMs, nowMs);
    if (offset !== part.offset) {
      if (offset > part.offset) this.#link.delivered(Math.min(part.bytes, offset - part.offset), nowMs - part.sentAtMs);
      // A request for an earlier part is a late one, unless it is repeated: then the follower has started over.
      else if (!this.#isProbed && this.#copies === 0) return undefined;
      this.#formerCopies = this.#copies;
      this.#copies = 0;
      return this.#send(offset, nowMs, nowMs);
    }
    if (this.#formerCopies > 0) {
      this.#formerCopies -= 1;
      this.#trustsTimeouts = false;
      // The probes that were queued behind that copy are answered next.
      this.#isProbed = false;
      return undefined;
    }
    if (!this.#isProbed) return undefined;
    this.#link.lost(part.bytes, nowMs - this.#lastCopyAtMs);
    this.#copies += 1;
    return this.#send(offset, part.sentAtMs, nowMs);
  }

  onTimeout(nowMs: number): TransferStep {
    const part = this.#part;
    // The response to the last part waits for the installation.
    const isLast = part !== undefined && part.offset + part.bytes >= this.#length;
    const installMs = isLast ? this.#length / INSTALL_BYTES_PER_MS : 0;
    const patienceMs = part === undefined ? FIRST_RESPONSE_MS : TRANSFER_PATIENCE_MS + installMs;
    if (nowMs - this.#heardAtMs >= patienceMs) return { kind: 'giveUp' };
    const isFast = FAST_ROUND_TRIPS * this.#link.roundTripMs <= this.timeoutMs;
    const isOverdue = part !== undefined && isFast && !isLast;
    if (isOverdue && this.#trustsTimeouts && this.#copies === 0) {
      this.#copies += 1;
      return this.#send(part.offset, part.sentAtMs, nowMs);
    }
    this.#isProbed = true;
    return { kind: 'send', offset: part?.offset ?? 0, bytes: 0 };
  }

  #send(offset: number, firstSentAtMs: number, nowMs: number): TransferStep {
    const bytes = Math.min(this.#link.windowBytes, MAX_PART_BYTES, this.#length - offset);
    this.#part = { offset, bytes, sentAtMs: firstSentAtMs };
    this.#lastCopyAtMs = nowMs;
    this.#isProbed = false;
    return { kind: 'send', offset, bytes };
  }
}
