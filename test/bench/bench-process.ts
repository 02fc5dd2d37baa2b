import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const program = fileURLToPath(new URL('../../bench/main.mjs', import.meta.url));

export interface BenchRun {
  readonly code: number;
  /** All that it printed, on stdout and on stderr. */
  readonly said: string;
}

/** Runs `npm run bench -- ARGS` to its end. */
export async function bench(...args: readonly string[]): Promise<BenchRun> {
  try {
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [program, ...args], { timeout: 840_000 });
    return { code: 0, said: stdout + stderr };
  } catch (error) {
    if (!(error instanceof Error) || !('code' in error && 'stdout' in error && 'stderr' in error)) throw error;
    // A process that the timeout has killed has no exit code.
    return { code: Number(error.code ?? -1), said: `${error.stdout}${error.stderr}` };
  }
}
