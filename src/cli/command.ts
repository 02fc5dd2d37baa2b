import { EXIT, EXIT_HELP } from './exit.js';
import { type Flags, type FlagValues, flagsHelp } from './flags/flags.js';
import type { Terminal } from './output/terminal.js';

/** The arguments of {@link Command.run}. */
export interface CommandCall {
  readonly given: FlagValues;
  readonly terminal: Terminal;
  readonly env: NodeJS.ProcessEnv;
  /**
   * Aborts when this process is asked to end, for example with Ctrl-C. Never aborts for a command with `ownsSignals`.
   */
  readonly signal: AbortSignal;
  /** Calls `callback` each time that this process is asked to end. Returns a function that ends this. */
  readonly onEndAsked: (callback: () => void) => () => void;
}

/** A command: the word after `graft`. */
export interface Command {
  /** One line for the list of commands. */
  readonly summary: string;
  /** The arguments after the command's name, for `--help`. */
  readonly usage: string;
  /** The explanation in `--help`. */
  readonly details: string;
  readonly examples: readonly string[];
  readonly flags: readonly { readonly title: string; readonly flags: Flags }[];
  /** The exit codes that it can have, for `--help`. */
  readonly exits: readonly (keyof typeof EXIT)[];
  /** True if the words after `--` are a command line of their own. */
  readonly takesProgram?: boolean;
  /** True if it handles signals itself. */
  readonly ownsSignals?: boolean;
  /** True if it writes results until it is asked to end. It also ends when nobody reads them any more. */
  readonly endsWithReader?: boolean;
  /** @returns the exit code. */
  readonly run: (call: CommandCall, program: readonly string[]) => Promise<number>;
}

export const COMMON_FLAGS = {
  json: { help: 'JSON, one value a line' },
  'no-color': { help: 'no colours; $NO_COLOR does the same' },
  help: { help: 'this text', short: 'h' },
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
    command.details,
    ...groups.map(({ title, flags }) => `${title}:\n${flagsHelp(flags)}`),
    `Exit codes:\n${[...new Set(exits)].sort().join('\n')}`,
    `Examples:\n${command.examples.map((example) => `  ${example}`).join('\n')}`,
  ].join('\n\n');
}
