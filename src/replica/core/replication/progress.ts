import type { NodeId } from '../../../base/names.ts';
import type { TransferProgress } from '../../../base/states.ts';
import type { StorageId } from '../../../election/core/seats.ts';
import { LinkEstimate } from './link-estimate.ts';
import type { LogEntry, LogIndex } from './log.ts';

/** The payload limit of one request, unless a single entry is larger. */
const REQUEST_BYTES = 256 * 1024;
/** The limit of requests with entries that are in flight to one follower. */
const MAX_IN_FLIGHT = 16;
/** Long enough for a busy disk, and well below the time after which the HTTP driver gives up on a request. */
const WINDOW_TARGET_MS = 1_000;

/** A request with entries that has not been acknowledged. */
interface RequestInFlight {
  readonly last: LogIndex;
  readonly bytes: number;
  /** The bytes in flight when it was sent, including its own. */
  readonly queuedBytes: number;
  readonly sentAtMs: number;
}

/** What a leader knows about the log of one follower, and about the entries on their way to it (rule 21, matching). */
export class Progress {
  readonly id: NodeId;
  /** Undefined until the follower has responded. */
  storageId: StorageId | undefined;
  /** Whether the follower has reported that it is a voter (rule 22, lost disk). */
  isVoter = false;
  /** The newest format that the follower knows; undefined until it has acknowledged (rule 45, formats). */
  format: 1 | 2 | undefined;
  /** The entry that a learner must have before it is promoted. It was appended after the learner's request. */
  promoteAfter: LogIndex | undefined;
  /** The last entry that is known to be durable there. It never decreases. */
  matchIndex: LogIndex = 0;
  commitIndex: LogIndex = 0;
  nextIndex: LogIndex;
  /** While probing for the index at which the logs match, one request is in flight. Afterwards requests are pipelined. */
  isProbing = true;
  /** Whether a request has timed out. The next one then has no entries, since the follower may be down. */
  isSilent = false;
  /** Whether entries for it are being read from disk, or a snapshot is being sent to it. */
  isLoading = false;
  /** How much it has of the snapshot that is being sent. */
  snapshot: TransferProgress | undefined;
  sentCommitIndex: LogIndex = 0;
  /** `Infinity` while no request is in flight. */
  resendAtMs = Number.POSITIVE_INFINITY;
  /** The index that is being probed: the entry before those in flight. */
  #probedIndex: LogIndex;
  /** Whether, since the last timeout, it has reported a log that is shorter than what it has acknowledged. */
  #mayHaveForgotten = false;
  readonly #inFlight: RequestInFlight[] = [];
  #bytesInFlight = 0;
  readonly #link: LinkEstimate;

  constructor(id: NodeId, nextIndex: LogIndex, minTimeoutMs: number) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.#probedIndex = nextIndex - 1;
    this.#link = new LinkEstimate({
      minTimeoutMs,
      targetMs: WINDOW_TARGET_MS,
      initialBytes: REQUEST_BYTES,
      assumedMs: 0,
    });
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  /** Whether another request with entries may be sent. */
  get hasRoom(): boolean {
    return this.#inFlight.length < MAX_IN_FLIGHT && this.#bytesInFlight < this.#link.windowBytes;
  }

  /** The payload limit of the next request. */
  get requestBytes(): number {
    return Math.min(REQUEST_BYTES, this.#link.windowBytes);
  }

  /**
   * How much to read from the disk at once. A read takes several turns of the event loop, and a busy leader can commit more
   * than one request in that time. It fills at most half of the window, so that the next read overlaps with the sending.
   */
  get loadBytes(): number {
    const requests = this.isProbing ? 1 : Math.min(MAX_IN_FLIGHT / 2, MAX_IN_FLIGHT - this.#inFlight.length);
    const roomBytes = Math.min(requests * REQUEST_BYTES, this.#link.windowBytes - this.#bytesInFlight);
    return Math.max(this.requestBytes, roomBytes);
  }

  get timeoutMs(): number {
    return this.#link.timeoutMs;
  }

  /** The follower's storage id, if it has acknowledged the entry `index`. */
  acknowledgedBy(index: LogIndex): StorageId | undefined {
    return index > 0 && index <= this.matchIndex ? this.storageId : undefined;
  }

  /** Records that these entries, which begin at `nextIndex`, were sent. */
  sent(entries: readonly LogEntry[], sentAtMs: number): void {
    const last = entries.at(-1)?.index;
    if (last === undefined) return;
    let bytes = 0;
    for (const { payload } of entries) bytes += payload.length;
    this.nextIndex = last + 1;
    this.#bytesInFlight += bytes;
    this.#inFlight.push({ last, bytes, queuedBytes: this.#bytesInFlight, sentAtMs });
  }

  /**
   * Acknowledgements may be reordered, so an older one takes nothing back.
   * @returns whether it has acknowledged a new entry.
   */
  acknowledged(matchIndex: LogIndex, commitIndex: LogIndex, nowMs: number): boolean {
    const hasAdvanced = matchIndex > this.matchIndex;
    this.matchIndex = Math.max(this.matchIndex, matchIndex);
    this.commitIndex = Math.max(this.commitIndex, commitIndex);
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    this.isProbing = false;
    this.isSilent = false;
    let newest: RequestInFlight | undefined;
    while ((this.#inFlight[0]?.last ?? Number.POSITIVE_INFINITY) <= this.matchIndex) {
      newest = this.#inFlight.shift();
      this.#bytesInFlight -= newest?.bytes ?? 0;
    }
    if (newest !== undefined) this.#link.delivered(newest.queuedBytes, nowMs - newest.sentAtMs);
    return hasAdvanced;
  }

  /**
   * Resumes after a snapshot that ends at `index`. That is no acknowledgement (rule 17): a follower also declines a
   * snapshot whose entries it is still writing, and a power cut can lose those.
   */
  gotSnapshot(index: LogIndex): void {
    this.#probe(Math.max(this.matchIndex, index));
    this.isSilent = false;
  }

  /**
   * Probes an earlier index, since the logs do not match at `previousIndex`. While one index is being probed, late responses
   * about others are ignored.
   */
  rejected(previousIndex: LogIndex, lastIndex: LogIndex, nowMs: number): void {
    if (this.isSilent && lastIndex < this.matchIndex) this.#mayHaveForgotten = true;
    const answersTimeout = this.isSilent && previousIndex === this.nextIndex - 1;
    if (previousIndex <= this.matchIndex) return;
    if (this.isProbing && previousIndex !== this.#probedIndex && !answersTimeout) return;
    const [oldest] = this.#inFlight;
    if (oldest !== undefined) this.#link.lost(this.#bytesInFlight, nowMs - oldest.sentAtMs);
    this.#probe(Math.max(this.matchIndex, Math.min(lastIndex, previousIndex - 1)));
    this.isSilent = false;
  }

  /**
   * A request or its response is slow or lost, or the follower is down. The entries stay in flight: the next request asks for
   * the last of them, and queues behind them. So they are sent again only if the follower reports that they are missing.
   */
  timedOut(): void {
    this.isSilent = true;
    this.resendAtMs = Number.POSITIVE_INFINITY;
    // To find out whether it has lost an acknowledged entry, the next request has to ask for that one (rule 22, lost disk).
    if (this.#mayHaveForgotten) this.#probe(this.matchIndex);
    this.#mayHaveForgotten = false;
  }

  #probe(index: LogIndex): void {
    this.#probedIndex = index;
    this.nextIndex = index + 1;
    this.isProbing = true;
    this.resendAtMs = Number.POSITIVE_INFINITY;
    this.#inFlight.length = 0;
    this.#bytesInFlight = 0;
  }
}
