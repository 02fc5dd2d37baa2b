import type { Clock } from '../../../node/loop/clock.js';
import type { Term } from '../../../protocol/messages.js';
import { CommandQueue } from '../../core/command-queue.js';
import type { ElectionFacts } from '../../core/inputs.js';
import type { ProposedCommand, RequestId } from '../../core/messages.js';
import type { Replicator } from '../../core/replicator.js';
import type { LogIndex } from '../../log/log-storage.js';
import { encodeCommands } from '../../wire/messages.js';
import { UnappliedCommands } from './unapplied-commands.js';

/** The number of appended commands that are remembered. */
const MOST_REMEMBERED = 65_536;
/** A batch with so many bytes, or so many commands, is appended at once. The bounds of rule 29 see it only then. */
const BATCH_BYTES = 128 * 1_024;
const BATCH_COMMANDS = 1_024;

/** The functions that connect a {@link CommandAppender}. None of them may throw. */
export interface CommandAppenderPorts {
  readonly clock: Clock;
  /** Returns the replicator, while the log is open. */
  readonly replicator: () => Replicator | undefined;
  /** Returns the last entry that this node has applied. */
  readonly applied: () => LogIndex;
  /** Appends commands to the log, if this node leads. */
  readonly append: (payloads: readonly Uint8Array[]) => void;
}

/**
 * Appends commands to the log of a leader. Those that come together share one write, and one message to each follower.
 *
 * A node that waits for an answer proposes its command again and again. A leader never loses its own entries, so it needs
 * each command once.
 */
export class CommandAppender {
  readonly #ports: CommandAppenderPorts;
  readonly #unapplied = new UnappliedCommands();
  #term: Term = 0;
  /** The commands that this node has taken in that term, those of the batch included. */
  #taken = new CommandQueue<RequestId>();
  #batch: ProposedCommand[] = [];
  #batchBytes = 0;

  constructor(ports: CommandAppenderPorts) {
    this.#ports = ports;
  }

  /** Tells whether the leader of `term` has taken the command. */
  has(id: RequestId, term: Term): boolean {
    return term === this.#term && this.#taken.has(id);
  }

  /** Tells whether too many bytes wait to be committed or applied (rule 29, bounds). */
  isFull(facts: ElectionFacts): boolean {
    const { replicator, applied } = this.#ports;
    return (
      replicator()?.refusalOf(facts) === 'busy' || this.#unapplied.isFull({ term: facts.term, applied: applied() })
    );
  }

  /** Takes a command. It is appended before the event loop goes on, so no timer delays a lone one. */
  take(command: ProposedCommand, term: Term): void {
    if (term !== this.#term) this.#taken = new CommandQueue();
    this.#term = term;
    this.#taken.add({ origin: command.origin, serial: command.serial });
    if (this.#taken.size > MOST_REMEMBERED) this.#taken.dropOldest();
    this.#batch.push(command);
    this.#batchBytes += command.data.length;
    if (this.#batchBytes >= BATCH_BYTES || this.#batch.length >= BATCH_COMMANDS) this.#appendBatch();
    else if (this.#batch.length === 1) void Promise.resolve().then(() => this.#appendBatch());
  }

  #appendBatch(): void {
    if (this.#batch.length === 0) return;
    const { clock, replicator, append } = this.#ports;
    const payloads = encodeCommands(this.#batch, Math.floor(clock.wallMs()));
    const bytes = payloads.reduce((sum, { length }) => sum + length, 0);
    this.#batch = [];
    this.#batchBytes = 0;
    const before = replicator()?.position.index ?? Number.POSITIVE_INFINITY;
    append(payloads);
    const position = replicator()?.position;
    if (position !== undefined && position.index > before) this.#unapplied.add(position, bytes);
    // A log that has just failed takes nothing. The commands are proposed again, and must not pass for repeated ones.
    else this.#taken = new CommandQueue();
  }
}
