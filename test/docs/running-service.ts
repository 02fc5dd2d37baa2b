import { Subprocess } from '../../scripts/harness/subprocess.mjs';

/** A program of the documentation, running. Killed at the end of the block that holds it, at the latest. */
export class RunningService extends Subprocess {
  /** @param environment what it finds there besides this process's own. */
  constructor(
    program: string,
    args: readonly string[],
    cwd: string,
    environment: Readonly<Record<string, string>> = {},
  ) {
    // On a busy machine a node may warn that its event loop was late; that is no part of what a page shows.
    const env = { ...process.env, NODE_NO_WARNINGS: '1', ...environment };
    super(process.execPath, [program, ...args], { cwd, env, stdin: 'pipe' });
  }
}
