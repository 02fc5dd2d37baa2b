import type { LogIndex } from '../log/log-storage.js';
import { CommandQueue } from './command-queue.js';
import type { ProposedCommand, RequestId } from './messages.js';

/** The number of entries whose commands are remembered. */
const REMEMBERED = 65_536;

/** A command that is remembered, and its place in the log. */
export interface RememberedCommand extends RequestId {
  readonly index: LogIndex;
}

/** The meaning of a command in the log. */
export type CommandFinding =
  /** It has to be applied. */
  | 'new'
  /** It was applied before: the proposing node had not heard of it, and asked again. */
  | 'repeated'
  /** It is too old to tell. An earlier copy may have been applied, so this one is not. */
  | 'expired';

/**
 * Recognises commands that are in the log twice (docs/replica-design.md, rule 26, exactly once). It is part of the
 * replicated state: all nodes find the same about each entry.
 */
export class RecentCommands {
  readonly #commands = new CommandQueue<RememberedCommand>();

  /** @param remembered the commands of a snapshot, the oldest first. */
  constructor(remembered: readonly RememberedCommand[] = []) {
    for (const command of remembered) this.#commands.add(command);
  }

  /** Returns all commands, the oldest first, for a snapshot. */
  all(): readonly RememberedCommand[] {
    return this.#commands.all();
  }

  /** Judges the command of the next entry, and remembers it. */
  take(command: RequestId & Pick<ProposedCommand, 'appliedIndex'>, index: LogIndex): CommandFinding {
    while ((this.#commands.oldest?.index ?? index) <= index - REMEMBERED) this.#commands.dropOldest();
    // All copies come after what the proposing node had applied when it made the command. So if that is remembered, they
    // all are.
    if (command.appliedIndex < index - REMEMBERED) return 'expired';
    if (this.#commands.has(command)) return 'repeated';
    this.#commands.add({ origin: command.origin, serial: command.serial, index });
    return 'new';
  }
}
