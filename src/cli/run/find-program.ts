import { access, constants, stat } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { UsageError } from '../exit.js';

export interface ProgramCall {
  readonly command: string;
  readonly args: readonly string[];
}

/**
 * Reads the command line after `--`.
 * @throws UsageError when there is none, when it names no program that can be run, and on Windows.
 */
export async function findProgram([command, ...args]: readonly string[], env: NodeJS.ProcessEnv): Promise<ProgramCall> {
  if (process.platform === 'win32') {
    // The program would start, but signals to its group would reach nothing. It would run on beside the next leader's.
    throw new UsageError(
      'graft run does not work on Windows: without process groups it cannot stop the program when leadership ends. ' +
        'Run it in WSL 2 or a Linux container',
    );
  }
  if (command === undefined) throw new UsageError('after -- comes the program that is to be run');
  if (await isProgram(command, env['PATH'] ?? '')) return { command, args };
  throw new UsageError(`there is no program ${JSON.stringify(command)} that can be run`);
}

/**
 * Tells whether `command` can be run. It is looked up as a shell does. This is checked before joining the cluster:
 * otherwise a node would notice only after its election that it cannot do its work.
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
