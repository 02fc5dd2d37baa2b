import { causeText, GraftError } from '../base/errors.ts';
import { describe } from '../base/names.ts';
import { VERSION } from '../version.ts';
import { allFlags, type Command, commandHelp } from './command.ts';
import { EXIT, endAtOnce, exitCodeOf, failureText, UsageError } from './exit.ts';
import { withFlagHint } from './flags/flag-hints.ts';
import { type FlagValues, findStrayArguments, parseFlags } from './flags/flags.ts';
import type { Output } from './output/output.ts';
import { Terminal } from './output/terminal.ts';

interface ProgramOptions {
  /** The arguments after `graft`. */
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly out: Output;
  readonly error: Output;
  /** Calls `callback` each time the process is asked to exit. Returns a function that unsubscribes. */
  readonly onExitRequest: (callback: () => void) => () => void;
}

type CommandLoader = () => Promise<Command>;

/** Each command is imported on demand, so that it starts without loading the code of the others. */
export const COMMANDS: ReadonlyMap<string, CommandLoader> = new Map([
  ['run', async () => (await import('./run/command.ts')).runCommand],
  ['status', async () => (await import('./commands/status.ts')).statusCommand],
  ['watch', async () => (await import('./commands/watch.ts')).watchCommand],
  ['dashboard', async () => (await import('./dashboard/command.ts')).dashboardCommand],
  ['step-down', async () => (await import('./commands/step-down.ts')).stepDownCommand],
  ['drain', async () => (await import('./commands/drain.ts')).drainCommand],
  ['trigger', async () => (await import('./commands/schedules.ts')).triggerCommand],
  ['schedules', async () => (await import('./commands/schedules.ts')).schedulesCommand],
  ['tune', async () => (await import('./commands/tune.ts')).tuneCommand],
  ['log', async () => (await import('./commands/log.ts')).logCommand],
  ['init', async () => (await import('./commands/init.ts')).initCommand],
  ['kv', async () => (await import('./kv/command.ts')).kvCommand],
  ['members', async () => (await import('./commands/members.ts')).membersCommand],
  ['groups', async () => (await import('./commands/groups.ts')).groupsCommand],
  ['snapshot', async () => (await import('./commands/recovery.ts')).snapshotCommand],
  ['force-new-cluster', async () => (await import('./commands/recovery.ts')).forceNewClusterCommand],
  ['demo', async () => (await import('./demo/command.ts')).demoCommand],
]);

export const SNAPSHOT_COMMANDS: ReadonlyMap<string, CommandLoader> = new Map([
  ['snapshot save', async () => (await import('./commands/recovery.ts')).saveSnapshotCommand],
  ['snapshot verify', async () => (await import('./commands/recovery.ts')).verifySnapshotCommand],
  ['snapshot restore', async () => (await import('./commands/recovery.ts')).restoreSnapshotCommand],
]);

export const KV_COMMANDS: ReadonlyMap<string, CommandLoader> = new Map([
  ['kv get', async () => (await import('./kv/client-commands.ts')).kvGetCommand],
  ['kv put', async () => (await import('./kv/client-commands.ts')).kvPutCommand],
  ['kv del', async () => (await import('./kv/client-commands.ts')).kvDeleteCommand],
  ['kv list', async () => (await import('./kv/client-commands.ts')).kvListCommand],
  ['kv watch', async () => (await import('./kv/client-commands.ts')).kvWatchCommand],
]);

/** `graft voters`, and the `--pool` forms of the other commands. */
export const POOL_COMMANDS: ReadonlyMap<string, CommandLoader> = new Map([
  ['voters', async () => (await import('./voters/command.ts')).votersCommand],
  ['voters status', async () => (await import('./commands/status.ts')).votersStatusCommand],
  ['voters remove', async () => (await import('./voters/change-voters.ts')).removeVoterCommand],
  ['voters begin-anew', async () => (await import('./voters/change-voters.ts')).beginAnewCommand],
  ['run', async () => (await import('./run/pool-command.ts')).poolRunCommand],
  ['status', async () => (await import('./commands/status.ts')).poolStatusCommand],
  ['watch', async () => (await import('./commands/watch.ts')).poolWatchCommand],
  ['dashboard', async () => (await import('./dashboard/command.ts')).poolDashboardCommand],
  ['step-down', async () => (await import('./commands/step-down.ts')).poolStepDownCommand],
  ['trigger', async () => (await import('./commands/schedules.ts')).poolTriggerCommand],
  ['schedules', async () => (await import('./commands/schedules.ts')).poolSchedulesCommand],
  ['demo', async () => (await import('./demo/command.ts')).poolDemoCommand],
]);

/** Finds the command that the arguments name, and its own arguments. */
async function findCommand([name = '', ...args]: readonly string[]): Promise<FoundCommand> {
  const longName = `${name} ${args[0] ?? ''}`;
  const subcommand = POOL_COMMANDS.get(longName) ?? SNAPSHOT_COMMANDS.get(longName) ?? KV_COMMANDS.get(longName);
  if (subcommand !== undefined) return { name: longName, command: await subcommand(), args: args.slice(1) };
  const [own] = split(args, true);
  const poolForm = name === 'voters' || selectsPool(own) ? POOL_COMMANDS.get(name) : undefined;
  return { name, command: await (poolForm ?? COMMANDS.get(name))?.(), args };
}

/** Whether the arguments select the pool form of a command, which has its own flags and help. */
const selectsPool = (args: readonly string[]): boolean =>
  args.some((arg) => arg === '--pool' || arg.startsWith('--pool='));

interface FoundCommand {
  readonly name: string;
  readonly command: Command | undefined;
  readonly args: readonly string[];
}

/** Runs `graft` and resolves with its exit code, once the output has been read or is lost. Never rejects. */
export async function runProgram(options: ProgramOptions): Promise<number> {
  const exiting = new AbortController();
  const exitCode = await dispatch(options, exiting);
  await options.out.flushed(exiting.signal);
  const outputCode = checkOutput(options);
  // Do not wait for a reader of the standard error.
  await options.error.flushed(AbortSignal.abort());
  // The command's own failure says more, for example that a change may still take effect.
  return exitCode === EXIT.done ? outputCode : exitCode;
}

/** Reports a result that could not be written. @returns the exit code. */
function checkOutput({ args, out, error }: ProgramOptions): number {
  if (out.failure === undefined) return EXIT.done;
  const advice = 'free some space, or redirect it elsewhere. Any change that the command has made stays in effect';
  const failure = new GraftError('LOG_WRITE_FAILED', `the output is incomplete (${causeText(out.failure)}): ${advice}`);
  const { code, message } = failureText(failure);
  const [own] = split(args, true);
  error.write(own.includes('--json') ? `${JSON.stringify({ error: code, message })}\n` : `graft: ${message}\n`);
  return exitCodeOf(failure);
}

async function dispatch(options: ProgramOptions, exiting: AbortController): Promise<number> {
  const { out, error } = options;
  const [first = ''] = options.args;
  if (['--version', '-V', 'version'].includes(first)) {
    out.write(`${VERSION}\n`);
    return EXIT.done;
  }
  const isHelp = ['--help', '-h', 'help'].includes(first);
  const { name, command, args } = await findCommand(isHelp ? options.args.slice(1) : options.args);
  if (isHelp) {
    out.write(`${command === undefined ? await help() : helpOf(name, command)}\n`);
    return EXIT.done;
  }
  if (command === undefined) {
    error.write(name === '' ? `${await help()}\n` : `graft: there is no command ${describe(name)}; see graft --help\n`);
    return EXIT.usage;
  }
  return await execute(name, command, { ...options, args }, exiting);
}

async function execute(
  name: string,
  command: Command,
  options: ProgramOptions,
  exiting: AbortController,
): Promise<number> {
  const { out, error, env } = options;
  const [args, program] = split(options.args, command.takesProgram === true);
  let flags: FlagValues | undefined;
  const explain = (message: string): string => withFlagHint(message, flags);
  let isJson = args.includes('--json');
  if (command.endsWithReader === true) out.lost.addEventListener('abort', () => exiting.abort(new ExitRequested()));
  const stopListening =
    command.ownsSignals === true ? () => undefined : options.onExitRequest(() => end(exiting, command));
  try {
    // Before parsing, so that `graft run --pool --help` works although `--pool` has no value.
    const [beforeWords] = split(args, KV_COMMANDS.has(name));
    if (beforeWords.includes('--help') || beforeWords.includes('-h')) {
      out.write(`${helpOf(name, command)}\n`);
      // In `graft kv put KEY "$VALUE"`, exit code 0 would pass for a write.
      if (name === 'kv put' && args.length > 1)
        error.write('graft: nothing was stored. Put -- before a value that begins with a dash\n');
      return EXIT.done;
    }
    const mistake = command.explainStray?.(findStrayArguments(allFlags(command), args));
    if (mistake !== undefined) throw new UsageError(mistake);
    flags = parseFlags(allFlags(command), args, env);
    isJson = flags.switch('json');
    if (flags.words.length > 0 && command.takesWords !== true) {
      throw new UsageError(`${JSON.stringify(flags.words[0])} is not an option of graft ${name}`);
    }
    const terminal = new Terminal({ out, error, env, json: isJson, noColor: flags.switch('no-color'), explain });
    return await command.run(
      { flags, terminal, env, signal: exiting.signal, onExitRequest: options.onExitRequest },
      program,
    );
  } catch (cause) {
    if (cause instanceof ExitRequested) return EXIT.done;
    const failure = cause instanceof Interrupted ? new GraftError('NO_ANSWER', cause.message) : cause;
    const { code, message: reason } = failureText(failure);
    const message = explain(reason);
    const hint = failure instanceof UsageError ? `; see graft ${name}${selectsPool(args) ? ' --pool' : ''} --help` : '';
    error.write(isJson ? `${JSON.stringify({ error: code, message })}\n` : `graft: ${message}${hint}\n`);
    return exitCodeOf(failure);
  } finally {
    stopListening();
  }
}

/** The abort reason when the process is asked to exit. It is not a failure. */
class ExitRequested extends Error {}

/** The abort reason of a command that waits for a result. It is no `GraftError`, which a query could take for a silent peer. */
class Interrupted extends Error {
  override readonly message = 'interrupted: any change that the command has requested may still take effect';
}

/** Asks the command to finish. A second request terminates the process immediately. */
function end(exiting: AbortController, { exits }: Command): void {
  if (exiting.signal.aborted) endAtOnce();
  exiting.abort(exits.includes('unanswered') ? new Interrupted() : new ExitRequested());
}

/** Splits the arguments at `--`. */
function split(args: readonly string[], takesProgram: boolean): readonly [readonly string[], readonly string[]] {
  const at = takesProgram ? args.indexOf('--') : -1;
  return at < 0 ? [args, []] : [args.slice(0, at), args.slice(at + 1)];
}

function helpOf(name: string, command: Command): string {
  const hasPoolForm = COMMANDS.has(name) && POOL_COMMANDS.has(name) && !command.usage.includes('--pool');
  return commandHelp(name, command) + (hasPoolForm ? `\n\nFor a pool, see graft ${name} --pool --help.` : '');
}

async function help(): Promise<string> {
  const commands = await Promise.all(
    [...COMMANDS].map(async ([name, load]) => `  ${name.padEnd(17)} ${(await load()).summary}`),
  );
  return [
    'graft: leader election and replicated state, over NATS, HTTP or gRPC',
    'Usage: graft COMMAND [options]',
    `Commands:\n${commands.join('\n')}`,
    [
      'Pools, for any number of diskless instances (docs/guide/pools.md):',
      '  voters     runs a voter, which all pools share; graft voters status shows the voters',
      '  run, status, watch, dashboard, step-down, trigger, schedules and demo with --pool: graft COMMAND --pool --help',
    ].join('\n'),
    'graft COMMAND --help shows the options, exit codes and examples of a command. graft --version prints the version.',
    'Try it: graft demo',
  ].join('\n\n');
}
