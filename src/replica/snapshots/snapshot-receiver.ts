import { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { LogIndex } from '../../core/replication/log.js';
import type { SnapshotPart } from '../../core/replication/messages.js';
import { SnapshotInbox } from '../../core/replication/snapshot-inbox.js';
import { TRANSFER_PATIENCE_MS } from '../../core/replication/snapshot-transfer.js';
import type { Timer } from '../../runtime/clock.js';
import type { SnapshotWriter } from '../../storage/segments/log-storage.js';
import { StateDigest } from '../../storage/segments/snapshot-format.js';
import { votersIn } from '../../wire/replica/state-chunks.js';
import { toGraftError } from '../log/replica-log.js';
import { BACKOFF_MS, type SnapshotDeps } from './snapshots.js';

/** An unfinished snapshot takes disk space, so it is discarded once its leader has surely given up. */
const EXPIRY_MS = 2 * TRANSFER_PATIENCE_MS;
/** A former leader gives up much sooner. */
const FORMER_EXPIRY_MS = 10_000;
/** A new leader's snapshot replaces that of a former one after this long without data. It exceeds the longest resend timeout. */
const STALLED_AFTER_MS = 3_000;

/** A snapshot of which some parts have arrived. */
interface IncomingSnapshot {
  /** The term in which the sender led. Another leader's snapshot of the same entry can have different bytes. */
  readonly term: Term;
  readonly index: LogIndex;
  readonly length: number;
  /** Undefined until the first data has arrived. */
  writer: SnapshotWriter | undefined;
  readonly received: StateDigest;
  /** When data was last written. */
  advancedAtMs: number;
}

/** Writes a snapshot from the leader to the storage as it arrives, and installs it. */
export class SnapshotReceiver {
  readonly #deps: SnapshotDeps;
  #incoming: IncomingSnapshot | undefined;
  #isBusy = false;
  readonly #inbox = new SnapshotInbox();
  #expiry: Timer | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(deps: SnapshotDeps) {
    this.#deps = deps;
  }

  async onPart(part: SnapshotPart): Promise<void> {
    this.#inbox.push(part);
    if (this.#isBusy) return;
    this.#isBusy = true;
    for (let next = this.#takeWaiting(); next !== undefined; next = this.#takeWaiting()) {
      await this.#accept(next).catch((cause) => this.#onFailure(cause));
    }
    this.#isBusy = false;
  }

  /** The former leader may be dead, and then its file only takes space. */
  leaderChanged(): void {
    if (this.#isBusy || this.#incoming === undefined) return;
    if (this.#deps.group.elector.state === 'LEADER') this.#discard();
    else this.#restartExpiry(this.#incoming);
  }

  /** The log discards an unfinished snapshot when it closes. */
  close(): void {
    this.#isClosed = true;
    this.#expiry?.cancel();
  }

  #takeWaiting(): SnapshotPart | undefined {
    const part = this.#inbox.shift();
    return this.#isClosed ? undefined : part;
  }

  async #accept(part: SnapshotPart): Promise<void> {
    const { clock, group, log, persistence } = this.#deps;
    const { term, last, length } = part;
    // A former leader may finish its transfer: a snapshot has only committed entries, which every later leader has too.
    if ((term !== group.elector.term && term !== this.#incoming?.term) || group.elector.state === 'LEADER') return;
    // The term has to be durable first (rule 16, one owner). Otherwise this replica could restart in an older term, and
    // append the entries of an earlier leader to the snapshot. The leader sends the part again.
    if (log.durableTerm < term) return;
    if (last.index <= (group.replicator?.commitIndex ?? 0)) return this.#respond(part, length);
    if (clock.nowMs() < this.#notBeforeMs || this.#isReceivingFromOther(term)) return;
    const incoming = this.#incomingFor(part);
    this.#expiry?.cancel();
    this.#inbox.buffer(part, incoming.received.bytes);
    await this.#writeBuffered(incoming);
    if (this.#isClosed) return;
    if (incoming.writer !== undefined && incoming.received.bytes === length) {
      this.#incoming = undefined;
      await persistence.expectSnapshot(last);
      await this.#install(incoming.writer, incoming.index);
    } else this.#restartExpiry(incoming);
    this.#respond(part, incoming.received.bytes);
  }

  /** If each new leader started over, a transfer that takes longer than a term would never end. */
  #isReceivingFromOther(term: Term): boolean {
    const known = this.#incoming;
    return (
      known !== undefined && known.term !== term && this.#deps.clock.nowMs() < known.advancedAtMs + STALLED_AFTER_MS
    );
  }

  #restartExpiry({ term, writer }: IncomingSnapshot): void {
    const { clock, group } = this.#deps;
    // Before the first data there is no file, and the sender may still be reading its database.
    const afterMs = term === group.elector.term || writer === undefined ? EXPIRY_MS : FORMER_EXPIRY_MS;
    this.#expiry?.cancel();
    this.#expiry = clock.setTimer(afterMs, () => this.#discard());
  }

  /** Writes the buffered parts up to the first gap. */
  async #writeBuffered(incoming: IncomingSnapshot): Promise<void> {
    const { received, length } = incoming;
    while (!this.#isClosed) {
      const part = this.#inbox.takeAt(received.bytes);
      if (part === undefined) return;
      incoming.writer ??= await this.#deps.log.snapshots.create(part.last);
      await incoming.writer.write(part.data);
      received.add(part.data);
      incoming.advancedAtMs = this.#deps.clock.nowMs();
      if (received.bytes === length) verifyChecksum(part, received);
    }
  }

  /** Rule 28: parts of different terms are never combined. The checksum would show it, but release 0.2 sends none. */
  protected isPartOf(known: IncomingSnapshot, { term, last, length }: SnapshotPart): boolean {
    return known.term === term && known.index === last.index && known.length === length;
  }

  #incomingFor(part: SnapshotPart): IncomingSnapshot {
    const known = this.#incoming;
    if (known !== undefined && this.isPartOf(known, part)) return known;
    this.#discard();
    const { term, length } = part;
    const { index } = part.last;
    this.#incoming = { term, index, length, writer: undefined, received: new StateDigest(), advancedAtMs: -Infinity };
    return this.#incoming;
  }

  /** The order matters: make the snapshot durable, restore the state, then replace the log. */
  async #install(writer: SnapshotWriter, index: LogIndex): Promise<void> {
    const { log, loop } = this.#deps;
    await writer.commit();
    const snapshot = await log.snapshots.open();
    // A later one is this replica's own: it has got the entries from another leader meanwhile.
    if (snapshot?.index !== index) return await snapshot?.close();
    const voters = await votersIn(snapshot.read()).catch(async (error: unknown) => {
      await snapshot.close();
      throw error;
    });
    await this.#deps.persistence.restore(snapshot);
    await snapshot.close();
    loop.post({ kind: 'installed', last: { term: snapshot.term, index }, voters });
  }

  #onFailure(cause: unknown): void {
    this.#discard();
    const error = toGraftError(cause, 'a snapshot from the leader could not be installed');
    // The log has been closed, or reopened after a failure that is reported already.
    if (error.code === 'NODE_CLOSED') return;
    // The disk may stay full for long. Without a response, the leader only sends probes.
    this.#notBeforeMs = this.#deps.clock.nowMs() + BACKOFF_MS;
    this.#deps.reporter.report(error);
  }

  #discard(): void {
    void this.#incoming?.writer?.abort();
    this.#inbox.clearBuffer();
    this.#incoming = undefined;
  }

  #respond({ leader, term, last, serial }: SnapshotPart, offset: number): void {
    const voter = this.#deps.group.elector.settings.id;
    this.#deps.channel.send(leader, { kind: 'snapshotProgress', term, voter, lastIndex: last.index, offset, serial });
  }
}

/**
 * The leader's storage verifies a snapshot only when it has read all of it. A transfer that was resumed can have parts from
 * an earlier reading, which failed that check or never reached it.
 */
function verifyChecksum({ leader, last, checksum }: SnapshotPart, received: StateDigest): void {
  if (checksum === undefined || checksum === received.checksum) return;
  const text = `the snapshot of entry ${last.index} from ${leader} does not match its checksum, and was discarded`;
  throw new GraftError('MALFORMED_MESSAGE', `${text}. It is sent again. If this recurs, check the disk of ${leader}`);
}
