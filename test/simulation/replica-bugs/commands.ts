import { type CommandFinding, RecentCommands } from '../../../src/replica/core/recent-commands.js';

/** Without rule 26 (exactly once): a command that is in the log twice is applied twice. */
export class AppliesRepeatedCommands extends RecentCommands {
  override take(): CommandFinding {
    return 'new';
  }
}
