import { causeText, GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import { isRecoveryEntry } from '../core/membership/roster.ts';
import type { SeatList } from '../core/membership/seats.ts';
import { commandIndexAfter } from '../core/raft/recovery.ts';
import type { LogEntry, LogIndex } from '../core/replication/log.ts';
import type { RequestId } from '../core/replication/messages.ts';
import { RecentProposals } from '../core/replication/recent-proposals.ts';
import type { CommandCodec, Entry, StateMachine } from '../state-machine.ts';
import { describeRefused, isThenable } from '../state-machine.ts';
import {
  decodeCommandBatch,
  decodeStateHeader,
  encodeStateHeader,
  machineVersionIn,
  type StateHeader,
} from '../wire/codec.ts';
import { isCheckpointMarker } from '../wire/persistent-formats.ts';
import { Checksums } from './checksums.ts';
import { ENTER_VERSION, MAP_VERSION, randomFirstIndex, SKIP_TIME } from './first-index.ts';
import { type Capture, captureChunks, restoreChunks } from './machine-snapshots.ts';

export type CommandOutcome<Result> =
  | { readonly kind: 'applied'; readonly result: Result }
  /** `apply` has thrown this, as it does on every replica. */
  | { readonly kind: 'threw'; readonly error: unknown };

/**
 * The outcome of each command of a proposal, in order. It is `unknown` if a duplicate was applied earlier, or may have
 * been: results are not kept.
 */
export type ProposalOutcome<Result> = readonly CommandOutcome<Result>[] | 'unknown';

export interface AppliedProposal<Result> {
  readonly id: RequestId;
  readonly outcome: ProposalOutcome<Result>;
}

/** An entry whose commands are being applied. */
interface RunningEntry<Result> {
  readonly index: LogIndex;
  readonly commands: readonly Uint8Array[];
  /** The outcomes so far. */
  readonly outcome: CommandOutcome<Result>[];
}

/** What the library's map has beyond a user's machine. */
interface MapMembers {
  readonly [MAP_VERSION]?: number;
  [ENTER_VERSION]?(version: number): void;
  [SKIP_TIME]?(skippedMs: number): void;
}

/** The state that all replicas share: the user's state machine, and what is needed to give it each command exactly once. */
export class ReplicatedState<Command, Result> {
  readonly checksums: Checksums;
  /** The version that the state machine declares (rule 46, machine versions). */
  readonly declaredVersion: number;
  /** The highest version that this code can apply: the declared one, or the one that a map supports. */
  readonly codeVersion: number;
  readonly isMap: boolean;
  readonly #declaresVersion: boolean;
  /** The incarnation of the process that has proposed the commands that are being applied. */
  proposer = 0;
  #machineVersion = 1;
  readonly #machine: StateMachine<Command, Result> & MapMembers;
  readonly #codec: CommandCodec<Command>;
  readonly #onApplied: (proposal: AppliedProposal<Result>) => void;
  #recent = new RecentProposals();
  #timeMs = 0;
  /** The index of the last command. Commands that share an entry each get their own (rule 32, batches). */
  #commandIndex = 0;
  /** The newest configuration in an entry. Snapshots include it, since they replace the entries (rule 28, snapshots). */
  #voters: SeatList | undefined;

  /**
   * @param onApplied receives the outcome of every entry that has commands.
   * @param report receives errors that stop nothing.
   */
  constructor(
    machine: StateMachine<Command, Result> & MapMembers,
    codec: CommandCodec<Command>,
    onApplied: (proposal: AppliedProposal<Result>) => void,
    report: (error: GraftError) => void = () => undefined,
  ) {
    this.checksums = new Checksums(machine, report);
    const { machineVersion } = machine;
    this.#declaresVersion = machineVersion !== undefined;
    this.declaredVersion = machineVersion ?? 1;
    this.isMap = MAP_VERSION in machine;
    this.codeVersion = (this.isMap ? machine[MAP_VERSION] : undefined) ?? this.declaredVersion;
    this.#onApplied = onApplied;
    this.#machine = machine;
    this.#codec = codec;
  }

  /** The version in effect. It never exceeds {@link codeVersion}. */
  get machineVersion(): number {
    return this.#machineVersion;
  }

  /** The time of the last command. */
  get timeMs(): number {
    return this.#timeMs;
  }

  get commandIndex(): number {
    return this.#commandIndex;
  }

  get voters(): SeatList | undefined {
    return this.#voters;
  }

  get hasCommands(): boolean {
    return this.#commandIndex > 0;
  }

  /** Stored logs without it must replay as they were applied: from the first index, and with a recovery's date. */
  get hasFoundingVersion(): boolean {
    return this.#machineVersion > this.declaredVersion;
  }

  /**
   * Applies the next entry. Yields between two commands whenever `mustPause` returns true.
   * @throws GraftError `COMMAND_UNREADABLE` when a command cannot be decoded. The replica has to stop then, since the
   *   others have applied it. Likewise `MACHINE_TOO_OLD`.
   */
  *apply(entry: LogEntry, mustPause: () => boolean): Generator<void> {
    const { index, payload, voters } = entry;
    if (isRecoveryEntry(entry)) this.recover(entry.term);
    this.#voters = voters ?? this.#voters;
    if (payload.length === 0) return;
    const version = machineVersionIn(payload);
    if (version !== undefined) return this.requireVersion(version, `entry ${index}`);
    const batch = read({ decode: decodeCommandBatch }, payload, index);
    const { origin, serial, appliedIndex, timeMs, commands } = batch;
    if (batch.resetsChecksum === true) this.resetChecksums(index);
    if (batch.clockStepMs !== undefined && this.hasFoundingVersion) {
      // This precedes the check for a duplicate, since only one entry reports the step (rule 49, expiry).
      const skippedMs = Math.max(0, Math.min(batch.clockStepMs, timeMs - this.#timeMs));
      this.#timeMs += skippedMs;
      this.#machine[SKIP_TIME]?.(skippedMs);
    }
    const id = { origin, serial };
    const finding = this.#recent.take({ origin, serial, appliedIndex }, index);
    // If the proposer has applied the earlier duplicate, it has the result already, and ignores this one.
    if (finding !== 'new') return this.#onApplied({ id, outcome: 'unknown' });
    // A new leader's clock may be behind that of the former one (rule 27, applying).
    this.#timeMs = Math.max(this.#timeMs, timeMs);
    if (!this.hasCommands && this.hasFoundingVersion) this.#commandIndex = randomFirstIndex(origin);
    this.proposer = origin;
    const outcome: CommandOutcome<Result>[] = [];
    while (!this.#runUntil(mustPause, { commands, outcome, index })) yield;
    this.#onApplied({ id, outcome });
  }

  /**
   * Captures the current state, which must be between two entries. The chunks are encoded lazily. The caller closes it.
   * @throws GraftError `STATE_MACHINE_FAILED`, now or during iteration.
   */
  capture(): Capture {
    const header = {
      timeMs: this.#timeMs,
      commandIndex: this.#commandIndex,
      recentProposals: this.#recent.all(),
      voters: this.#voters,
      machineVersion: this.#machineVersion,
      outcomes: this.checksums.outcomes,
    };
    const chunks = captureChunks(this.#machine);
    return {
      *[Symbol.iterator]() {
        yield encodeStateHeader(header);
        yield* chunks;
      },
      close: () => chunks.close(),
    };
  }

  /** Whether the result of {@link capture} can be iterated more than once. */
  get isCaptureRepeatable(): boolean {
    return this.#machine.snapshotIsRepeatable === true;
  }

  /**
   * Replaces the state by one that was captured after the entry `index`. It must not be touched until that has ended.
   * @throws GraftError `MACHINE_TOO_OLD`, before anything has changed; `STATE_MACHINE_FAILED`; the error of `chunks`.
   */
  async restore(chunks: AsyncGenerator<Uint8Array>, index: LogIndex = 0, _term: Term = 0): Promise<void> {
    this.restoreHeader(await readHeader(chunks), index);
    await restoreChunks(this.#machine, chunks, this.context());
  }

  protected restoreHeader(header: StateHeader, index: LogIndex): void {
    if (isCheckpointMarker(header)) {
      const text = `the state up to entry ${index} is in the database of a PersistentStateMachine, and not in the log`;
      throw new GraftError('STATE_MACHINE_FAILED', `${text}. Nothing was changed: start that machine on its database`);
    }
    this.requireVersion(header.machineVersion ?? 1, `the snapshot of entry ${index}`);
    this.checksums.restore(header.outcomes, index);
    this.#timeMs = header.timeMs;
    this.#commandIndex = header.commandIndex;
    this.#voters = header.voters;
    this.#recent = new RecentProposals(header.recentProposals);
  }

  protected resetChecksums(index: LogIndex): void {
    this.checksums.reset(index);
  }

  /** Puts a version into effect. @throws GraftError `MACHINE_TOO_OLD`. */
  protected requireVersion(version: number, source: string): void {
    if (version > this.codeVersion) {
      const text = `${source} needs machineVersion ${version}, and this code has ${this.codeVersion}`;
      throw new GraftError('MACHINE_TOO_OLD', `${text}. Nothing is lost: start the newer code on the same directory`);
    }
    this.#machineVersion = Math.max(this.#machineVersion, version);
    if (this.isMap) this.#machine[ENTER_VERSION]?.(this.#machineVersion);
  }

  /**
   * Moves the command index past those of all commands that the recovery may have lost (rule 43, recovery).
   * @throws GraftError `STATE_MACHINE_FAILED`.
   */
  protected recover(term: Term): void {
    this.#commandIndex = Math.max(this.#commandIndex + 1, commandIndexAfter(term));
    // The term is the date of the recovering machine. If that was ahead, keys would expire while every clock is right.
    if (!this.hasFoundingVersion) this.#timeMs = Math.max(this.#timeMs, term);
    if (this.#machine.recovered === undefined) return;
    try {
      const returned: unknown = this.#machine.recovered(this.context());
      if (isThenable(returned)) throw new TypeError(`it returned ${describeRefused(returned)}, and must not be async`);
    } catch (cause) {
      const text = `recovered() of the state machine failed: ${causeText(cause)}. The log is kept: start a version that works`;
      throw new GraftError('STATE_MACHINE_FAILED', text, { cause });
    }
  }

  /** Continues with the commands of an entry. Returns false if it has paused before the last one. */
  #runUntil(mustPause: () => boolean, { commands, outcome, index }: RunningEntry<Result>): boolean {
    for (let bytes = commands[outcome.length]; bytes !== undefined; bytes = commands[outcome.length]) {
      outcome.push(this.run(bytes, index));
      if (outcome.length < commands.length && mustPause()) return false;
    }
    return true;
  }

  protected context(): Entry {
    const index = this.#commandIndex;
    const timeMs = this.#timeMs;
    return this.#declaresVersion ? { index, timeMs, machineVersion: this.#machineVersion } : { index, timeMs };
  }

  protected advanceCommandIndex(entry: LogIndex): void {
    this.#commandIndex = Math.max(this.#commandIndex + 1, entry);
  }

  protected run(bytes: Uint8Array, entry: LogIndex): CommandOutcome<Result> {
    // The same bytes may still be sent to a follower.
    const given = this.#codec.readsInPlace === true ? bytes : new Uint8Array(bytes);
    const command = read(this.#codec, given, entry);
    this.advanceCommandIndex(entry);
    try {
      const result = this.#machine.apply(command, this.context());
      if (isThenable(result)) refuse(result);
      this.checksums.add(false, result);
      return { kind: 'applied', result };
    } catch (error) {
      this.checksums.add(true, error);
      return { kind: 'threw', error };
    }
  }
}

/** Takes the next chunk of a state, which must be a header. */
export async function readHeader(chunks: AsyncIterator<Uint8Array>): Promise<StateHeader> {
  const first = await chunks.next();
  return decodeStateHeader(first.done === true ? new Uint8Array() : first.value);
}

/** Decodes bytes of the entry `index`. @throws GraftError `COMMAND_UNREADABLE`. */
function read<T>(codec: Pick<CommandCodec<T>, 'decode'>, bytes: Uint8Array, index: LogIndex): T {
  try {
    const decoded = codec.decode(bytes);
    if (isThenable(decoded))
      throw new TypeError(`decode() returned ${describeRefused(decoded)}, and must not be async`);
    return decoded;
  } catch (cause) {
    const text = `the command of entry ${index} cannot be read: ${causeText(cause)}. Start a version that can read it`;
    throw new GraftError('COMMAND_UNREADABLE', text, { cause });
  }
}

/** @throws GraftError, since `apply` is asynchronous: each node would change its state at another moment. */
function refuse(result: PromiseLike<unknown>): never {
  const text = `apply() of the state machine has returned ${describeRefused(result)}: it has to be done when it returns`;
  throw new GraftError('INVALID_OPTION', `${text}. Wait for what it needs before propose()`);
}
