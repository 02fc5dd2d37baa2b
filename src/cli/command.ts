import { EXIT, EXIT_HELP } from './exit.ts';
import { type Flags, type FlagValues, flagsHelp, type StrayArguments } from './flags/flags.ts';
import type { Terminal } from './output/terminal.ts';

/** The arguments of {@link Command.run}. */
export interface CommandCall {
  readonly flags: FlagValues;
  readonly terminal: Terminal;
  readonly env: NodeJS.ProcessEnv;
  /** Aborts when the process is asked to exit, for example by Ctrl-C. Never aborts if the command `ownsSignals`. */
  readonly signal: AbortSignal;
  /** Calls `callback` each time the process is asked to exit. Returns a function that unsubscribes. */
  readonly onExitRequest: (callback: () => void) => () => void;
}

/** A command: the word after `graft`. */
export interface Command {
  /** One line for the list of commands. */
  readonly summary: string;
  /** The arguments after the command's name, for `--help`. */
  readonly usage: string;
  /** The description in `--help`, line by line. */
  readonly details: readonly string[];
  readonly examples: readonly string[];
  readonly flags: readonly { readonly title: string; readonly flags: Flags }[];
  /** Its exit codes, besides the three that every command has. Without `unanswered`, a signal ends it with 0. */
  readonly exits: readonly (keyof typeof EXIT)[];
  /** True if the words after `--` are a command line of their own. */
  readonly takesProgram?: boolean;
  /** True if it has positional arguments, which it reads from `flags.words`. */
  readonly takesWords?: boolean;
  /** Returns the message of a usage error, if it has a better one for these arguments than the parser. */
  readonly explainStray?: (stray: StrayArguments) => string | undefined;
  /** True if it handles signals itself. */
  readonly ownsSignals?: boolean;
  /** Whether it streams results, and so should exit when their reader goes away or they cannot be written. */
  readonly endsWithReader?: boolean;
  /** @returns the exit code. */
  readonly run: (call: CommandCall, program: readonly string[]) => Promise<number>;
}

const COMMON_FLAGS = {
  json: { help: 'print JSON, one value per line' },
  'no-color': { help: 'disable colours, as $NO_COLOR does' },
  help: { help: 'show this help', short: 'h' },
} as const satisfies Flags;

export function allFlags({ flags }: Command): Flags {
  return Object.assign({}, ...flags.map((group) => group.flags), COMMON_FLAGS);
}

export function commandHelp(name: string, command: Command): string {
  const groups = [...command.flags, { title: 'Other options', flags: COMMON_FLAGS }];
  const exits = (['done', ...command.exits, 'usage', 'internal'] as const).map(
    (exit) => `${String(EXIT[exit]).padStart(3)}  ${EXIT_HELP[exit]}`,
  );
  return [
    `graft ${name}: ${command.summary}`,
    `Usage: graft ${name} ${command.usage}`,
    command.details.join('\n'),
    ...groups.map(({ title, flags }) => `${title}:\n${flagsHelp(flags)}`),
    `Exit codes:\n${[...new Set(exits)].sort().join('\n')}`,
    `It exits with ${EXIT.log} instead of ${EXIT.done} if its output cannot be written, as on a full disk.`,
    `Examples:\n${command.examples.map((example) => `  ${example}`).join('\n')}`,
  ].join('\n\n');
}
