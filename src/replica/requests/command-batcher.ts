import { COMMAND_FRAME_BYTES } from '../../wire/replica/codec.js';
import type { CommandOutcome } from '../replicated-state.js';

/** The most commands that share a proposal. Their callers wait until the last of them is applied. */
const BATCH_COMMANDS = 128;
/** The most bytes that they take with their frames. Every server between the replicas has to let them through. */
const BATCH_BYTES = 32 * 1_024 + BATCH_COMMANDS * COMMAND_FRAME_BYTES;

/** The functions that connect a {@link CommandBatcher}. */
export interface CommandBatcherPorts<Result> {
  /** Returns the most bytes that a command can have, so that it fits into a message. */
  readonly longestCommand: () => number;
  /** Makes one proposal. Resolves with the outcome of each command, in order. Must not throw, but may reject. */
  readonly propose: (
    commands: readonly Uint8Array[],
    signal: AbortSignal | undefined,
  ) => Promise<readonly CommandOutcome<Result>[]>;
}

interface Caller<Result> {
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

interface OpenBatch<Result> {
  readonly signal: AbortSignal | undefined;
  readonly commands: Uint8Array[];
  readonly callers: Caller<Result>[];
  roomBytes: number;
}

/**
 * Puts commands that come together into one proposal, which becomes one entry (docs/internals/replication.md, rule 32, batches).
 * Repeating, writing, sending and recognising an entry cost far more than applying a small command.
 */
export class CommandBatcher<Result> {
  readonly #ports: CommandBatcherPorts<Result>;
  #open: OpenBatch<Result> | undefined;

  constructor(ports: CommandBatcherPorts<Result>) {
    this.#ports = ports;
  }

  /** Tells whether the command fits into the open batch, and so into a message. */
  hasRoomFor(command: Uint8Array): boolean {
    return this.#open !== undefined && command.length + COMMAND_FRAME_BYTES <= this.#open.roomBytes;
  }

  /**
   * Takes a command. It is proposed before the event loop goes on, so no timer delays a lone one.
   * @returns the result of the command. Rejects with the error of `apply`, or with that of the whole proposal.
   */
  add(command: Uint8Array, signal: AbortSignal | undefined): Promise<Result> {
    const open = this.#open;
    // A signal ends a whole proposal. So it must not be shared with a command whose caller still waits.
    const batch = open !== undefined && open.signal === signal && this.hasRoomFor(command) ? open : this.#begin(signal);
    batch.commands.push(command);
    batch.roomBytes -= command.length + COMMAND_FRAME_BYTES;
    if (batch.commands.length === BATCH_COMMANDS) this.#open = undefined;
    return new Promise((resolve, reject) => batch.callers.push({ resolve, reject }));
  }

  #begin(signal: AbortSignal | undefined): OpenBatch<Result> {
    const roomBytes = Math.min(BATCH_BYTES, this.#ports.longestCommand());
    const batch = { signal, commands: [], callers: [], roomBytes };
    this.#open = batch;
    void Promise.resolve().then(() => this.#propose(batch));
    return batch;
  }

  #propose(batch: OpenBatch<Result>): void {
    if (this.#open === batch) this.#open = undefined;
    const { commands, signal, callers } = batch;
    this.#ports.propose(commands, signal).then(
      (outcomes) => {
        outcomes.forEach((outcome, at) => {
          if (outcome.kind === 'applied') callers[at]?.resolve(outcome.result);
          else callers[at]?.reject(outcome.error);
        });
      },
      (error) => {
        for (const { reject } of callers) reject(error);
      },
    );
  }
}
