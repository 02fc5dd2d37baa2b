import { causeText } from '../../protocol/cause.js';
import { GraftError } from '../../protocol/errors.js';
import type { RequestId } from '../core/messages.js';
import { RecentCommands } from '../core/recent-commands.js';
import type { LogEntry, SeatList } from '../log/log-storage.js';
import { decodeCommand } from '../wire/messages.js';
import { decodeStateHeader, encodeStateHeader, splitChunks } from '../wire/state.js';
import type { CommandCodec, StateMachine } from './state-machine.js';

/** The end of a command. */
export type CommandOutcome<Result> =
  | { readonly kind: 'applied'; readonly result: Result }
  /** `apply` has thrown this. It is the same on every node. */
  | { readonly kind: 'threw'; readonly error: unknown }
  /** An earlier copy of the command was applied, or may have been. Its result is not known any more. */
  | { readonly kind: 'unknown' };

/** A command that has come to its end, and the request that it answers. */
export interface AppliedCommand<Result> {
  readonly id: RequestId;
  readonly outcome: CommandOutcome<Result>;
}

/** The state that all nodes share: the user's state machine, and what is needed to give it each command once. */
export class ReplicatedState<Command, Result> {
  readonly #machine: StateMachine<Command, Result>;
  readonly #codec: CommandCodec<Command>;
  #recent = new RecentCommands();
  #timeMs = 0;
  /** The newest list of voters in an entry. A snapshot has it, since its entries are removed (rule 28, snapshots). */
  #voters: SeatList | undefined;

  constructor(machine: StateMachine<Command, Result>, codec: CommandCodec<Command>) {
    this.#machine = machine;
    this.#codec = codec;
  }

  /**
   * Applies the next entry.
   * @returns undefined if it has no command.
   * @throws GraftError `COMMAND_UNREADABLE` when this node cannot read the command. It has to stop then: the others have
   *   applied it.
   */
  apply({ index, payload, voters }: LogEntry): AppliedCommand<Result> | undefined {
    this.#voters = voters ?? this.#voters;
    if (payload.length === 0) return undefined;
    const { origin, serial, appliedIndex, timeMs, data } = this.#read(index, () => decodeCommand(payload));
    const id = { origin, serial };
    const finding = this.#recent.take({ origin, serial, appliedIndex }, index);
    // If the proposing node has applied the earlier copy, it has the result already, and this is no news for it.
    if (finding !== 'new') return { id, outcome: { kind: 'unknown' } };
    // A new leader's clock may be behind that of the former one (rule 27, applying).
    this.#timeMs = Math.max(this.#timeMs, timeMs);
    const command = this.#read(index, () => this.#codec.decode(data));
    return { id, outcome: this.#run(command, index) };
  }

  /** Captures the state as it is now. The chunks are encoded when they are asked for. */
  capture(): Iterable<Uint8Array> {
    const header = { timeMs: this.#timeMs, recentCommands: this.#recent.all(), voters: this.#voters };
    const chunks = this.#machine.snapshot()[Symbol.iterator]();
    // A generator function begins with this call. Later it would capture a later state.
    const first = chunks.next();
    return (function* () {
      yield encodeStateHeader(header);
      for (let chunk = first; !chunk.done; chunk = chunks.next()) yield chunk.value;
    })();
  }

  /** Replaces the state by one that was captured. */
  restore(state: Uint8Array): void {
    const chunks = splitChunks(state);
    const { timeMs, recentCommands, voters } = decodeStateHeader(chunks.next().value ?? new Uint8Array());
    this.#timeMs = timeMs;
    this.#voters = voters;
    this.#recent = new RecentCommands(recentCommands);
    this.#machine.restore(chunks);
  }

  #run(command: Command, index: number): CommandOutcome<Result> {
    try {
      const result = this.#machine.apply(command, { index, timeMs: this.#timeMs });
      if (isThenable(result)) refuse(result);
      return { kind: 'applied', result };
    } catch (error) {
      return { kind: 'threw', error };
    }
  }

  #read<T>(index: number, read: () => T): T {
    try {
      return read();
    } catch (cause) {
      const text = `the command of entry ${index} cannot be read: ${causeText(cause)}. Start a version that can read it`;
      throw new GraftError('COMMAND_UNREADABLE', text, { cause });
    }
  }
}

function isThenable(result: unknown): result is PromiseLike<unknown> {
  return typeof result === 'object' && result !== null && 'then' in result && typeof result.then === 'function';
}

/** @throws GraftError, since `apply` is asynchronous: each node would change its state at another moment. */
function refuse(result: PromiseLike<unknown>): never {
  // Nobody waits for the promise, and an error that nobody hears of would end the process.
  result.then(undefined, () => undefined);
  const text = 'apply() of the state machine has returned a promise: it has to be done when it returns';
  throw new GraftError('INVALID_OPTION', `${text}. Wait for what it needs before propose()`);
}
