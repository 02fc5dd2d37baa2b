import type { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { RaftGroup } from '../core/raft/raft-group.js';
import type { PostedRaftInput } from '../core/raft/raft-io.js';
import { RESEND_AFTER_MS } from '../core/raft/raft-state.js';
import type { LogIndex, LogPosition, LogSnapshot } from '../core/replication/log.js';
import type { SnapshotPart, SnapshotProgress } from '../core/replication/messages.js';
import type { Clock, Timer } from '../runtime/clock.js';
import type { StepLoop } from '../runtime/step-loop.js';
import { joinChunks, votersIn } from '../wire/replica/codec.js';
import type { ApplyQueue } from './apply-queue.js';
import type { ReplicaChannel } from './replica-channel.js';
import { type ReplicaLog, toGraftError } from './replica-log.js';
import type { ReplicatedState } from './replicated-state.js';

// Log compaction (docs/internals/replication.md, rule 28, snapshots): a replica takes its own snapshots, a leader sends its
// newest one to followers that are far behind, and those install it.

export interface SnapshotDeps {
  readonly clock: Clock;
  readonly group: RaftGroup;
  readonly loop: Pick<StepLoop<PostedRaftInput, never>, 'post'>;
  readonly log: ReplicaLog;
  readonly channel: ReplicaChannel;
  readonly queue: ApplyQueue;
  readonly state: Pick<ReplicatedState<unknown, unknown>, 'capture' | 'restore'>;
  readonly reporter: { report(error: GraftError): void };
}

/** How long chunks are encoded before the event loop gets a turn. */
const TURN_MS = 5;
/** The backoff after a snapshot could not be written or installed. */
const BACKOFF_MS = 10_000;
const PART_BYTES = 256 * 1024;
/** How often a part is sent before the follower is considered unreachable. */
const MAX_ATTEMPTS = 10;

/**
 * Writes snapshots and compacts the log. The entries since the previous snapshot stay, for followers that are a little
 * behind.
 */
export class SnapshotTaker {
  readonly #deps: SnapshotDeps;
  readonly #afterBytes: number;
  #taking: Promise<void> | undefined;
  /** The size of the log after the last snapshot. */
  #bytesBefore = 0;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(deps: SnapshotDeps, afterBytes: number) {
    this.#deps = deps;
    this.#afterBytes = afterBytes;
  }

  /** Takes a snapshot if the log has grown by `afterBytes`, and by more than the size of a snapshot. */
  takeIfDue(): void {
    const { log, clock, reporter } = this.#deps;
    if (this.#taking !== undefined) return;
    if (log.diskBytes - this.#bytesBefore < Math.max(this.#afterBytes, log.snapshot?.bytes ?? 0)) return;
    if (clock.nowMs() < this.#notBeforeMs) return;
    this.take().catch((cause) => {
      this.#notBeforeMs = clock.nowMs() + BACKOFF_MS;
      const error = toGraftError(cause, 'no snapshot could be written');
      // A replica that is closing has no use for the snapshot.
      if (error.code !== 'NODE_CLOSED') reporter.report(error);
    });
  }

  /** Takes a snapshot, after the one in progress. Rejects when it could not be written. */
  async take(): Promise<void> {
    while (this.#taking !== undefined) await this.#taking.catch(() => undefined);
    this.#taking = this.#take().finally(() => {
      this.#taking = undefined;
    });
    await this.#taking;
  }

  async #take(): Promise<void> {
    const { clock, log, loop, queue } = this.#deps;
    const captured = await queue.betweenEntries(() => captureSnapshot(this.#deps));
    const previous = log.snapshot?.index ?? 0;
    if (captured === undefined || captured.index <= previous) return;
    const { term, index, chunks } = captured;
    await log.saveSnapshot({ term, index, state: joinChunks(await inTurns(clock, collect(chunks))) });
    if (previous > 0) {
      loop.post({ kind: 'compact', upTo: previous });
      await log.dropPrefix(previous);
    }
    this.#bytesBefore = log.diskBytes;
  }
}

/** Captures the state, which must be between two entries. Undefined if there is none, or its term is unknown. */
export function captureSnapshot({
  group,
  queue,
  state,
}: Pick<SnapshotDeps, 'group' | 'queue' | 'state'>):
  | (LogPosition & { readonly chunks: Iterable<Uint8Array> })
  | undefined {
  const index = queue.applied;
  // Right after a snapshot from the leader was installed, the log does not have that entry yet.
  const term = group.replicator?.termOf(index);
  return term === undefined || index === 0 ? undefined : { term, index, chunks: state.capture() };
}

/** Gathers chunks that are encoded lazily, and yields after each. */
export function* collect(chunks: Iterable<Uint8Array>): Generator<void, readonly Uint8Array[]> {
  const encoded: Uint8Array[] = [];
  for (const chunk of chunks) {
    encoded.push(chunk);
    yield;
  }
  return encoded;
}

/** Runs `steps` to their end, and gives the event loop a turn regularly, so that heartbeats are not delayed. */
export async function inTurns<Result>(
  clock: Clock,
  steps: Generator<void, Result>,
  signal?: AbortSignal,
): Promise<Result> {
  let turnEndsAtMs = clock.nowMs() + TURN_MS;
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    if (clock.nowMs() < turnEndsAtMs) continue;
    await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
    signal?.throwIfAborted();
    turnEndsAtMs = clock.nowMs() + TURN_MS;
  }
}

/** A snapshot on its way to one follower. */
interface OutgoingSnapshot {
  readonly state: Uint8Array;
  /** The part in flight, and how often it has been sent. */
  part: SnapshotPart;
  attempts: number;
  timer: Timer | undefined;
}

/** Sends snapshots in parts that fit into a message. The follower requests each part, so a slow one is never flooded. */
export class SnapshotSender {
  readonly #deps: SnapshotDeps;
  readonly #outgoing = new Map<NodeId, OutgoingSnapshot>();

  constructor(deps: SnapshotDeps) {
    this.#deps = deps;
  }

  /** Sends the newest snapshot. The result is posted as the input `snapshotSent`. */
  async begin(to: NodeId): Promise<void> {
    const { group, log, reporter } = this.#deps;
    const { term, settings } = group.elector;
    this.#cancel(to);
    const snapshot = await log.readSnapshot().catch((cause) => {
      reporter.report(toGraftError(cause, 'the snapshot could not be read'));
      return undefined;
    });
    if (snapshot === undefined) return this.#finish(to, undefined);
    this.#cancel(to);
    const { state } = snapshot;
    const last = { term: snapshot.term, index: snapshot.index };
    // The first part has no data, and only probes whether the follower is reachable.
    const probe = { term, leader: settings.id, last, length: state.length, offset: 0, data: new Uint8Array() };
    const outgoing: OutgoingSnapshot = {
      state,
      part: { kind: 'snapshotPart', ...probe },
      attempts: 0,
      timer: undefined,
    };
    this.#outgoing.set(to, outgoing);
    this.#send(to, outgoing);
  }

  onProgress({ voter, term, lastIndex, offset }: SnapshotProgress): void {
    const outgoing = this.#outgoing.get(voter);
    if (outgoing?.part.term !== term || outgoing.part.last.index !== lastIndex) return;
    const { part, state } = outgoing;
    if (offset >= state.length) this.#finish(voter, lastIndex);
    // A duplicate response must not cause the same part to be sent twice.
    else if (part.offset !== offset || part.data.length === 0) {
      const end = offset + Math.min(PART_BYTES, this.#deps.channel.maxDataBytes);
      outgoing.part = { ...part, offset, data: state.subarray(offset, end) };
      outgoing.attempts = 0;
      this.#send(voter, outgoing);
    }
  }

  close(): void {
    for (const to of [...this.#outgoing.keys()]) this.#cancel(to);
  }

  #send(to: NodeId, outgoing: OutgoingSnapshot): void {
    outgoing.timer?.cancel();
    outgoing.attempts += 1;
    if (outgoing.attempts > MAX_ATTEMPTS) this.#finish(to, undefined);
    else {
      outgoing.timer = this.#deps.clock.setTimer(RESEND_AFTER_MS, () => this.#send(to, outgoing));
      this.#deps.channel.send(to, outgoing.part);
    }
  }

  #finish(to: NodeId, index: LogIndex | undefined): void {
    this.#cancel(to);
    this.#deps.loop.post({ kind: 'snapshotSent', to, index });
  }

  #cancel(to: NodeId): void {
    this.#outgoing.get(to)?.timer?.cancel();
    this.#outgoing.delete(to);
  }
}

/** A snapshot of which some parts have arrived. */
interface IncomingSnapshot {
  /** The sender's term. Another leader's snapshot of the same entry can have different bytes. */
  readonly term: Term;
  readonly index: LogIndex;
  readonly length: number;
  readonly parts: Uint8Array[];
  received: number;
}

/** Assembles a snapshot from the leader, and installs it. */
export class SnapshotReceiver {
  readonly #deps: SnapshotDeps;
  #incoming: IncomingSnapshot | undefined;
  #isInstalling = false;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(deps: SnapshotDeps) {
    this.#deps = deps;
  }

  async onPart(part: SnapshotPart): Promise<void> {
    const { clock, group, log } = this.#deps;
    const { term, last, length, offset, data } = part;
    if (this.#isInstalling || term !== group.elector.term || group.elector.state === 'LEADER') return;
    // The term has to be durable first (rule 16, one owner). Otherwise this replica could restart in an older term, and
    // append the entries of an earlier leader to the snapshot. The leader sends the part again.
    if (log.durableTerm < term) return;
    if (last.index <= (group.replicator?.commitIndex ?? 0)) return this.#respond(part, length);
    if (clock.nowMs() < this.#notBeforeMs) return;
    const incoming = this.#incomingFor(part);
    if (offset === incoming.received) {
      if (data.length > 0) incoming.parts.push(data);
      incoming.received += data.length;
    }
    if (incoming.received < length) return this.#respond(part, incoming.received);
    this.#incoming = undefined;
    this.#isInstalling = true;
    try {
      await this.#install({ term: last.term, index: last.index, state: Buffer.concat(incoming.parts) });
      this.#respond(part, length);
    } catch (cause) {
      // The disk may stay full for long. Without a response, the leader only keeps sending one part.
      this.#notBeforeMs = clock.nowMs() + BACKOFF_MS;
      this.#deps.reporter.report(toGraftError(cause, 'a snapshot from the leader could not be installed'));
    }
    this.#isInstalling = false;
  }

  #incomingFor({ term, last: { index }, length }: SnapshotPart): IncomingSnapshot {
    const known = this.#incoming;
    if (known?.term === term && known.index === index && known.length === length) return known;
    this.#incoming = { term, index, length, parts: [], received: 0 };
    return this.#incoming;
  }

  /** The order matters: make the snapshot durable, restore the state, then replace the log. */
  async #install(snapshot: LogSnapshot): Promise<void> {
    const { log, loop, queue, state } = this.#deps;
    const { term, index } = snapshot;
    await log.saveSnapshot(snapshot);
    await queue.replace(index, () => state.restore(snapshot.state, index));
    loop.post({ kind: 'installed', last: { term, index }, voters: votersIn(snapshot.state) });
  }

  #respond({ leader, term, last }: SnapshotPart, offset: number): void {
    const voter = this.#deps.group.elector.settings.id;
    this.#deps.channel.send(leader, { kind: 'snapshotProgress', term, voter, lastIndex: last.index, offset });
  }
}
