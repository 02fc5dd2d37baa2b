import { access, constants, stat } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { UsageError } from '../exit.ts';

export interface ProgramCall {
  readonly command: string;
  readonly args: readonly string[];
}

/**
 * Reads the command line after `--`.
 * @throws UsageError if it is missing or does not name an executable, and on Windows.
 */
export async function findProgram([command, ...args]: readonly string[], env: NodeJS.ProcessEnv): Promise<ProgramCall> {
  if (process.platform === 'win32') {
    // The program would start, but it could not be signalled as a group and would keep running beside the next
    // leader's.
    throw new UsageError(
      'graft run does not work on Windows: without process groups it cannot stop the program when leadership ends. ' +
        'Run it in WSL 2 or a Linux container',
    );
  }
  if (command === undefined) throw new UsageError('the program to run is missing: give it after --');
  if (await isProgram(command, env['PATH'] ?? '')) return { command, args };
  throw new UsageError(`there is no executable program ${JSON.stringify(command)}`);
}

/**
 * Whether `command` is executable, looked up as a shell would. This is checked before joining: otherwise a node would
 * find out only after its election that it cannot do its work.
 */
export async function isProgram(command: string, path: string): Promise<boolean> {
  const places = command.includes('/') ? [command] : path.split(delimiter).map((folder) => join(folder, command));
  const found = await Promise.all(places.map(isExecutable));
  return found.includes(true);
}

async function isExecutable(file: string): Promise<boolean> {
  try {
    await access(file, constants.X_OK);
    return (await stat(file)).isFile();
  } catch {
    return false;
  }
}
