import { Subprocess } from '../../scripts/harness/subprocess.mjs';

export interface ShellOptions {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** A line that a page has its reader type. Killed at the end of the block that holds it, at the latest. */
export class ShellCommand extends Subprocess {
  constructor(line: string, { cwd, env }: ShellOptions) {
    // The shell makes way for the command, so that a signal to this process is one to the command.
    super('sh', ['-c', `exec ${line}`], { cwd, env, stopSignal: 'SIGTERM' });
  }
}
