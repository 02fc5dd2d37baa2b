import { GraftError } from '../base/errors.js';
import { isNodeId, type NodeId } from '../base/names.js';
import { Electorate } from '../core/membership/electorate.js';
import type { LogIndex } from '../core/replication/log.js';
import type { LogMessage, ReplicaMessage, SnapshotPart, SnapshotProgress } from '../core/replication/messages.js';
import type { ElectionFacts, ReplicatorEffect } from '../core/replication/replication-state.js';
import type { Replicator } from '../core/replication/replicator.js';
import type { TermLog } from '../storage/vote-file/term-log.js';
import { votersIn } from '../wire/replica/codec.js';
import { type ApplyLimits, ApplyQueue } from './apply-queue.js';
import type { ReplicaSettings } from './options.js';
import { type LogContent, ReplicaLog } from './replica-log.js';
import { type AppliedProposal, ReplicatedState } from './replicated-state.js';
import { ReplicationLoop } from './replication-loop.js';
import type { CapturedState } from './snapshots.js';
import { Snapshots } from './snapshots.js';

/** The functions that connect a {@link Replication}. None of them may throw. */
export interface ReplicationPorts<Result> {
  /** Returns what the election says at this instant. */
  readonly election: () => ElectionFacts;
  readonly send: (to: NodeId, message: ReplicaMessage) => void;
  /** Returns the most bytes of a snapshot that fit into a message. */
  readonly longestPart: () => number;
  /** This node has applied a proposal. */
  readonly applied: (proposal: AppliedProposal<Result>) => void;
  /** The replicator has taken an input, or has ended. More may be committed now, and it may lead or no longer do so. */
  readonly taken: () => void;
  /** Reports an error, and says what it has prevented. */
  readonly report: (cause: unknown, what: string) => void;
  /** This node cannot go on. */
  readonly failed: (error: unknown) => void;
  /** The replicator has thrown. This node cannot go on, and cannot hand leadership over either. */
  readonly crashed: (cause: unknown) => void;
}

const READ_BYTES = 1_048_576;
/** The milliseconds after which another replica that has not answered is asked again. */
const RESEND_AFTER_MS = 100;

/**
 * Copies the log from the leader to the others, and applies what is committed. The rules for that are in `../core/replication`. This
 * class has their effects carried out: by the disk, the network and the state machine.
 */
export class Replication<Command, Result> {
  readonly #id: NodeId;
  readonly #electorate: Electorate;
  readonly #ports: ReplicationPorts<Result>;
  readonly #log: ReplicaLog;
  readonly #loop: ReplicationLoop;
  readonly #state: ReplicatedState<Command, Result>;
  readonly #queue: ApplyQueue;
  readonly #snapshots: Snapshots;

  constructor(settings: ReplicaSettings<Command, Result>, ports: ReplicationPorts<Result>) {
    const { id, machine, codec, clock, rng, storage, cluster, snapshotAfterBytes } = settings;
    const { election, send, longestPart, report, failed } = ports;
    this.#id = id;
    this.#electorate = new Electorate({ voters: cluster.voters.filter(isNodeId), size: cluster.voters.length });
    this.#ports = ports;
    this.#state = new ReplicatedState(machine, codec);
    this.#queue = new ApplyQueue({
      clock,
      entries: (from) => this.replicator?.recent(from, READ_BYTES) ?? this.#log.read(from, READ_BYTES),
      apply: (entry, mustPause) => this.#state.apply(entry, ports.applied, mustPause),
      failed,
    });
    this.#log = new ReplicaLog({
      storage,
      id,
      voters: this.#electorate.voters ?? [],
      rng,
      timers: clock,
      written: (write) => this.#loop.post({ kind: 'written', write, applied: this.applied }),
      opened: (content) => this.#onOpened(content),
      failed: (error) => this.#onLogFailed(error),
      damaged: failed,
    });
    this.#loop = new ReplicationLoop({
      clock,
      election,
      carryOut: (effect) => this.#carryOut(effect),
      after: ports.taken,
      crashed: ports.crashed,
    });
    this.#snapshots = new Snapshots({
      id,
      clock,
      log: this.#log,
      afterBytes: snapshotAfterBytes,
      resendAfterMs: RESEND_AFTER_MS,
      election,
      commitIndex: () => this.replicator?.commitIndex ?? 0,
      capture: () => this.#queue.betweenEntries(() => this.#capture()),
      restore: ({ index, state }) => this.#queue.replace(index, () => this.#state.restore(state)),
      post: (input) => this.#loop.post(input),
      send,
      longestPart,
      report,
    });
  }

  /** Opens the log. Rejects as {@link ReplicaLog.start} does. */
  async start(): Promise<void> {
    await this.#log.start();
  }

  /** Resolves when the snapshot in the log, if any, is restored. Rejects with the reason that {@link stop} is given. */
  async untilRestored(): Promise<void> {
    await this.#queue.betweenEntries(() => undefined);
  }

  /** Keeps term and vote of the election, in one log with the entries. */
  get termLog(): TermLog {
    return this.#log;
  }

  /** The rules, with what they know of the log. Undefined while the log is closed after a failure. */
  get replicator(): Replicator | undefined {
    return this.#loop.replicator;
  }

  /** The last entry that this node has applied. */
  get applied(): LogIndex {
    return this.#queue.applied;
  }

  /** {@inheritDoc ApplyQueue.restored} */
  get restored(): LogIndex {
    return this.#queue.restored;
  }

  /** {@inheritDoc ApplyQueue.restoring} */
  get restoring(): LogIndex | undefined {
    return this.#queue.restoring;
  }

  /** Resolves when this node has applied the entry `index`. Rejects as {@link ApplyQueue.until}. */
  async untilApplied(index: LogIndex, limits: ApplyLimits): Promise<void> {
    await this.#queue.until(index, limits);
  }

  /** Appends commands, since this node leads. */
  append(payloads: readonly Uint8Array[]): void {
    this.#loop.post({ kind: 'propose', payloads });
  }

  /** Takes in that the election says something new. */
  electionChanged(): void {
    this.#loop.post({ kind: 'look' });
  }

  receive(message: LogMessage | SnapshotPart | SnapshotProgress): void {
    if (message.kind === 'snapshotPart' || message.kind === 'snapshotProgress') this.#snapshots.receive(message);
    else this.#loop.post({ kind: 'message', message });
  }

  /** {@inheritDoc Snapshots.take} */
  async takeSnapshot(): Promise<void> {
    await this.#snapshots.take();
  }

  /** Applies nothing more, and sends nothing more. */
  stop(reason: GraftError): void {
    this.#queue.close(reason);
    this.#loop.stop();
    this.#snapshots.close();
  }

  /** Closes the log, when the writes under way have ended. */
  async close(): Promise<void> {
    await this.#log.end();
  }

  #onOpened({ snapshot, ...content }: LogContent): void {
    if (snapshot !== undefined) void this.#queue.replace(snapshot.index, () => this.#state.restore(snapshot.state));
    this.#loop.begin({
      id: this.#id,
      electorate: this.#electorate,
      resendAfterMs: RESEND_AFTER_MS,
      ...content,
      snapshotIndex: snapshot?.index ?? 0,
      snapshotVoters: snapshot && votersIn(snapshot.state),
    });
  }

  /** A leader steps down: it could use an index a second time in one term (rule 18, a write that failed). */
  #onLogFailed(error: GraftError): void {
    this.#loop.end();
    this.#ports.taken();
    this.#ports.report(error, 'the log could not be written');
  }

  #carryOut(effect: ReplicatorEffect): void {
    switch (effect.kind) {
      case 'write':
        this.#log.write(effect.write, effect.records);
        return;
      case 'send':
        this.#ports.send(effect.to, effect.message);
        return;
      case 'load':
        void this.#load(effect.to, effect.from, effect.maxBytes);
        return;
      case 'committed':
        this.#queue.commit(effect.upTo);
        this.#snapshots.takeIfDue();
        return;
      case 'sendSnapshot':
        this.#snapshots.sendTo(effect.to);
        return;
      case 'forgotten': {
        const text = `replica ${this.#id} has acknowledged entry ${effect.index}, and no longer has it`;
        const why = 'its directory is an older copy, or its disk has lost a write';
        const advice = 'Move the directory away, and start the replica with an empty one';
        this.#ports.failed(new GraftError('ENTRIES_LOST', `${text}: ${why}. ${advice}`));
        return;
      }
      case 'diverged': {
        const text = `the leader has another entry ${effect.index} than replica ${this.#id}, where it was committed`;
        const advice = 'the logs of a majority were lost, or replaced by older copies';
        this.#ports.failed(new GraftError('ENTRIES_LOST', `${text}: ${advice}`));
        return;
      }
      default:
        effect satisfies never;
    }
  }

  async #load(to: NodeId, from: LogIndex, maxBytes: number): Promise<void> {
    try {
      this.#loop.post({ kind: 'loaded', to, entries: await this.#log.read(from, maxBytes) });
    } catch (error) {
      this.#ports.report(error, `entries for ${to} could not be read`);
      this.#loop.post({ kind: 'loaded', to, entries: [] });
    }
  }

  #capture(): CapturedState | undefined {
    const index = this.#queue.applied;
    const term = this.replicator?.termOf(index);
    // Right after a snapshot from the leader was installed, there is nothing new.
    return term === undefined || index === 0 ? undefined : { term, index, chunks: this.#state.capture() };
  }
}
