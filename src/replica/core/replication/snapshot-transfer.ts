import type { SnapshotProgress } from './messages.ts';
import {
  MAX_SNAPSHOT_PART_BYTES,
  MAX_SNAPSHOT_WINDOW_PARTS,
  type SnapshotLink,
  SnapshotWindow,
} from './snapshot-window.ts';

/** A part to send. With no bytes it is a probe, to which the follower responds with the offset that it needs. */
export interface PartToSend {
  readonly offset: number;
  readonly bytes: number;
  readonly serial: number;
}

/** Limits that may change during a transfer. */
export interface TransferLimits {
  /** What fits into a message. */
  readonly partBytes: number;
  /** This transfer's share of the sender's unacknowledged bytes. */
  readonly windowBytes: number;
}

/** A part that the follower has not written yet. */
interface SentPart extends PartToSend {
  readonly sentAtMs: number;
  /** The bytes in flight when it was sent, including its own. */
  readonly queuedBytes: number;
  /** A part is `buffered` if it has arrived ahead of an earlier one. */
  state: 'inFlight' | 'buffered' | 'lost';
}

/** A follower that has not responded at all is probably down. Starting over then finds the newest snapshot. */
const FIRST_RESPONSE_MS = 1_000;
/** A follower is silent while it installs the snapshot. Starting over would send it a newer one, perhaps for ever. */
export const TRANSFER_PATIENCE_MS = 60_000;
/** After the last part, the patience grows with the snapshot, which the follower verifies and restores. */
const INSTALL_BYTES_PER_MS = 5_000;
/** A window is split into this many parts or more, so that the link stays busy while a response is on its way. */
const PARTS_PER_WINDOW = 4;

/**
 * Decides which parts of a snapshot to send to one follower, and when (docs/internals/replication.md, rule 28, snapshots).
 *
 * Each message has a serial. The follower responds to each in the order of arrival, with that serial and the offset up to
 * which it has written. After a timeout, a probe queues behind the parts in flight. Only those that are still unanswered
 * when the probe is answered are sent again, so a slow link or disk causes no retransmission.
 */
export class SnapshotTransfer {
  readonly #length: number;
  readonly #window: SnapshotWindow;
  #offset: number | undefined;
  /** In order and without gaps, from `#offset` on. */
  #parts: SentPart[] = [];
  #serial = 0;
  /** The first probe since the follower last made progress or answered one. */
  #probeSerial = Number.POSITIVE_INFINITY;
  /** A follower on a shared connection returns no serial, and gets one part at a time. */
  #isWindowed = false;
  #heardAtMs: number;

  constructor(length: number, link: SnapshotLink, nowMs: number) {
    this.#length = length;
    this.#window = new SnapshotWindow(link);
    this.#heardAtMs = nowMs;
  }

  /** How long after the last message in either direction a {@link probe} is due. */
  get timeoutMs(): number {
    return this.#window.timeoutMs;
  }

  /** The bytes that the follower has; undefined until it has responded. */
  get offset(): number | undefined {
    return this.#offset;
  }

  /** Handles a response of a follower that has not installed the snapshot yet. Call {@link next} afterwards. */
  onProgress({ offset, serial }: Pick<SnapshotProgress, 'offset' | 'serial'>, nowMs: number): void {
    this.#heardAtMs = nowMs;
    this.#isWindowed = serial !== undefined;
    const hasAdvanced = this.#offset === undefined || offset > this.#offset;
    const answered = serial ?? this.#guessSerial(hasAdvanced);
    const part = this.#parts.find((each) => each.serial === answered);
    if (part?.state === 'inFlight') {
      part.state = 'buffered';
      // Behind a gap, the bytes that were queued before it have not all arrived, and would overstate the throughput.
      if (offset > part.offset) this.#window.delivered(part, nowMs - part.sentAtMs);
    }
    const answersProbe = answered >= this.#probeSerial && answered <= this.#serial;
    // A request for an earlier offset is a late one, unless it answers a probe: then the follower has started over.
    if (!hasAdvanced && !answersProbe) return;
    this.#moveTo(offset);
    if (answersProbe) this.#markLost(nowMs);
    this.#probeSerial = Number.POSITIVE_INFINITY;
  }

  /** Returns the part to send now, if the window has room for it. Lost parts go first. */
  next(limits: TransferLimits, nowMs: number): PartToSend | undefined {
    if (this.#offset === undefined) return undefined;
    const lost = this.#parts.find(({ state }) => state === 'lost');
    const offset = lost?.offset ?? this.#sentUpTo;
    const windowBytes = Math.min(this.#window.bytes, limits.windowBytes);
    const fitting = Math.floor(windowBytes / (this.#isWindowed ? PARTS_PER_WINDOW : 1));
    const bytes = Math.min(fitting, MAX_SNAPSHOT_PART_BYTES, limits.partBytes, lost?.bytes ?? this.#length - offset);
    const queuedBytes = this.#bytesInFlight + bytes;
    // Buffered parts count against new ones, since both sides hold them in memory.
    const hasRoom =
      lost === undefined
        ? offset + bytes - this.#offset <= windowBytes && this.#parts.length < MAX_SNAPSHOT_WINDOW_PARTS
        : queuedBytes <= windowBytes;
    if (bytes <= 0 || (offset > this.#offset && !(this.#isWindowed && hasRoom))) return undefined;
    const serial = ++this.#serial;
    const part: SentPart = { offset, bytes, serial, sentAtMs: nowMs, queuedBytes, state: 'inFlight' };
    if (lost === undefined) this.#parts.push(part);
    else this.#parts.splice(this.#parts.indexOf(lost), 1, part, ...remainderOf(lost, offset + bytes));
    return { offset, bytes, serial };
  }

  /** Returns the probe that begins the transfer or follows a timeout; undefined if it is time to give up. */
  probe(nowMs: number): PartToSend | undefined {
    // The response to the last part waits for the installation.
    const installMs = this.#sentUpTo >= this.#length ? this.#length / INSTALL_BYTES_PER_MS : 0;
    const patienceMs = this.#offset === undefined ? FIRST_RESPONSE_MS : TRANSFER_PATIENCE_MS + installMs;
    if (nowMs - this.#heardAtMs >= patienceMs) return undefined;
    const serial = ++this.#serial;
    this.#probeSerial = Math.min(this.#probeSerial, serial);
    return { offset: this.#offset ?? 0, bytes: 0, serial };
  }

  get #sentUpTo(): number {
    const last = this.#parts.at(-1);
    return last === undefined ? (this.#offset ?? 0) : last.offset + last.bytes;
  }

  get #bytesInFlight(): number {
    return this.#parts.reduce((sum, { state, bytes }) => (state === 'inFlight' ? sum + bytes : sum), 0);
  }

  /** With one part in flight, progress answers that part, and anything else the pending probe, if there is one. */
  #guessSerial(hasAdvanced: boolean): number {
    return hasAdvanced ? (this.#parts[0]?.serial ?? 0) : this.#probeSerial;
  }

  #moveTo(offset: number): void {
    this.#parts = offset < (this.#offset ?? 0) ? [] : this.#parts.flatMap((part) => remainderOf(part, offset));
    this.#offset = offset;
  }

  #markLost(nowMs: number): void {
    // A follower that asks for a part which it had buffered has lost its buffer.
    const hasBuffer = this.#parts[0]?.state !== 'buffered';
    const lost = this.#parts.filter(({ state, serial }) =>
      state === 'buffered' ? !hasBuffer : state === 'inFlight' && serial < this.#probeSerial,
    );
    if (lost[0] !== undefined) this.#window.lost(lost[0].queuedBytes, nowMs - lost[0].sentAtMs);
    for (const part of lost) part.state = 'lost';
  }
}

/** Returns what lies at or after `offset` of a part, if anything. */
function remainderOf(part: SentPart, offset: number): readonly SentPart[] {
  if (offset <= part.offset) return [part];
  const bytes = part.offset + part.bytes - offset;
  return bytes > 0 ? [{ ...part, offset, bytes }] : [];
}
