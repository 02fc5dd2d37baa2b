import { VERSION } from '../version.js';
import { allFlags, type Command, commandHelp } from './command.js';
import { EXIT, endAtOnce, exitCodeOf, failureText, UsageError } from './exit.js';
import { parseFlags } from './flags/flags.js';
import type { Output } from './output/output.js';
import { Terminal } from './output/terminal.js';

export interface ProgramStart {
  /** The arguments after `graft`. */
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly out: Output;
  readonly error: Output;
  /** Calls `callback` when this process is asked to end. Returns a function that ends this. */
  readonly onEndAsked: (callback: () => void) => () => void;
}

type CommandLoader = () => Promise<Command>;

/** Each command is imported on demand, so that it starts without loading the code of the others. */
const COMMANDS: ReadonlyMap<string, CommandLoader> = new Map([
  ['run', async () => (await import('./run/command.js')).runCommand],
  ['status', async () => (await import('./commands/status.js')).statusCommand],
  ['watch', async () => (await import('./commands/watch.js')).watchCommand],
  ['dashboard', async () => (await import('./dashboard/command.js')).dashboardCommand],
  ['step-down', async () => (await import('./commands/step-down.js')).stepDownCommand],
  ['tune', async () => (await import('./commands/tune.js')).tuneCommand],
  ['log', async () => (await import('./commands/log.js')).logCommand],
  ['kv', async () => (await import('./kv/command.js')).kvCommand],
  ['demo', async () => (await import('./demo/command.js')).demoCommand],
]);

/** `graft voters`, and the `--pool` forms of the other commands. */
const POOL_COMMANDS: ReadonlyMap<string, CommandLoader> = new Map([
  ['voters', async () => (await import('./voters/command.js')).votersCommand],
  ['voters status', async () => (await import('./commands/status.js')).votersStatusCommand],
  ['voters remove', async () => (await import('./voters/change-voters.js')).removeVoterCommand],
  ['voters begin-anew', async () => (await import('./voters/change-voters.js')).beginAnewCommand],
  ['run', async () => (await import('./run/pool-command.js')).poolRunCommand],
  ['status', async () => (await import('./commands/status.js')).poolStatusCommand],
  ['watch', async () => (await import('./commands/watch.js')).poolWatchCommand],
  ['dashboard', async () => (await import('./dashboard/command.js')).poolDashboardCommand],
  ['step-down', async () => (await import('./commands/step-down.js')).poolStepDownCommand],
  ['demo', async () => (await import('./demo/command.js')).poolDemoCommand],
]);

/** Finds the command that the arguments name, and its own arguments. */
async function findCommand([name = '', ...args]: readonly string[]): Promise<FoundCommand> {
  const longName = `${name} ${args[0] ?? ''}`;
  const subcommand = POOL_COMMANDS.get(longName);
  if (subcommand !== undefined) return { name: longName, command: await subcommand(), args: args.slice(1) };
  const [options] = split(args, true);
  const poolForm = name === 'voters' || namesPool(options) ? POOL_COMMANDS.get(name) : undefined;
  return { name, command: await (poolForm ?? COMMANDS.get(name))?.(), args };
}

/**
 * Tells whether a command is meant for pools. Several commands have such a form, with its own options and help text.
 */
const namesPool = (args: readonly string[]): boolean =>
  args.some((arg) => arg === '--pool' || arg.startsWith('--pool='));

interface FoundCommand {
  readonly name: string;
  readonly command: Command | undefined;
  readonly args: readonly string[];
}

/**
 * Runs `graft`, from its arguments to its exit code. Resolves when all output has been read or is lost. Never rejects.
 */
export async function runProgram(start: ProgramStart): Promise<number> {
  const asked = new AbortController();
  const exitCode = await runWords(start, asked);
  await start.out.flushed(asked.signal);
  // Errors and notes may stay unread. A command does not wait for them.
  await start.error.flushed(AbortSignal.abort());
  return exitCode;
}

async function runWords(start: ProgramStart, asked: AbortController): Promise<number> {
  const { out, error } = start;
  const [first = ''] = start.args;
  if (['--version', '-V', 'version'].includes(first)) {
    out.write(`${VERSION}\n`);
    return EXIT.done;
  }
  const isHelp = ['--help', '-h', 'help'].includes(first);
  const { name, command, args } = await findCommand(isHelp ? start.args.slice(1) : start.args);
  if (isHelp) {
    out.write(`${command === undefined ? await help() : commandHelp(name, command)}\n`);
    return EXIT.done;
  }
  if (command === undefined) {
    error.write(
      name === '' ? `${await help()}\n` : `graft: there is no command ${JSON.stringify(name)}; see graft --help\n`,
    );
    return EXIT.usage;
  }
  return await runCommandNamed(name, command, { ...start, args }, asked);
}

async function runCommandNamed(
  name: string,
  command: Command,
  start: ProgramStart,
  asked: AbortController,
): Promise<number> {
  const { out, error, env } = start;
  const [args, program] = split(start.args, command.takesProgram === true);
  let isJson = args.includes('--json');
  if (command.endsWithReader === true) out.readerGone.addEventListener('abort', () => asked.abort(new EndAsked()));
  const stopListening = command.ownsSignals === true ? () => undefined : start.onEndAsked(() => end(asked));
  try {
    // Comes before the options are checked, so that `graft run --pool --help` works: `--pool` has no value there.
    if (args.includes('--help') || args.includes('-h')) {
      out.write(`${commandHelp(name, command)}\n`);
      return EXIT.done;
    }
    const given = parseFlags(allFlags(command), args, env);
    isJson = given.switch('json');
    if (given.words.length > 0 && name !== 'log') {
      throw new UsageError(`${JSON.stringify(given.words[0])} is no option of graft ${name}`);
    }
    const terminal = new Terminal({ out, error, env, json: isJson, noColor: given.switch('no-color') });
    return await command.run({ given, terminal, env, signal: asked.signal, onEndAsked: start.onEndAsked }, program);
  } catch (failure) {
    if (failure instanceof EndAsked) return EXIT.done;
    const { code, message } = failureText(failure);
    const hint = failure instanceof UsageError ? `; see graft ${name}${namesPool(args) ? ' --pool' : ''} --help` : '';
    error.write(isJson ? `${JSON.stringify({ error: code, message })}\n` : `graft: ${message}${hint}\n`);
    return exitCodeOf(failure);
  } finally {
    stopListening();
  }
}

/** Ends a command without an error, as Ctrl-C does. */
class EndAsked extends Error {}

/** Asks the command to end. The second time, the process ends at once. */
function end(asked: AbortController): void {
  if (asked.signal.aborted) endAtOnce();
  asked.abort(new EndAsked());
}

/** Splits the arguments at `--`. */
function split(args: readonly string[], takesProgram: boolean): readonly [readonly string[], readonly string[]] {
  const at = takesProgram ? args.indexOf('--') : -1;
  return at < 0 ? [args, []] : [args.slice(0, at), args.slice(at + 1)];
}

async function help(): Promise<string> {
  const commands = await Promise.all(
    [...COMMANDS].map(async ([name, load]) => `  ${name.padEnd(10)} ${(await load()).summary}`),
  );
  return [
    'graft: leader election among a few processes, over NATS or HTTP',
    'Usage: graft COMMAND [options]',
    `Commands:\n${commands.join('\n')}`,
    [
      'Pools, for any number of copies without disks (docs/guide/pools.md):',
      '  voters     runs one of the few voters of all pools; graft voters status asks them',
      '  run, status, watch, dashboard, step-down and demo with --pool: graft COMMAND --pool --help',
    ].join('\n'),
    'graft COMMAND --help explains a command, its options, exit codes and examples. graft --version says which this is.',
    'Try it: graft demo',
  ].join('\n\n');
}
