import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { GRAFT_MAIN } from '../support/built.ts';
import { SHORT_LIVED } from '../support/short-lived.ts';

/**
 * The environment of a command under test. It has no address of a server, and no settings for colours. Empty directories
 * found a cluster in it, unless a test adds {@link NEEDS_INIT}.
 */
export const BARE_ENV = { PATH: process.env['PATH'], HOME: '/nonexistent', GRAFT_INITIAL_CLUSTER_STATE: 'new' };

/** Gives a command the initial cluster state that users get by default. */
export const NEEDS_INIT = { GRAFT_INITIAL_CLUSTER_STATE: undefined };

export interface GraftOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
}

/** `graft` as a process. It is killed at the end of the block that holds it, at the latest. */
export class GraftProcess extends Subprocess {
  static async start(args: readonly string[], options?: GraftOptions): Promise<GraftProcess> {
    return GraftProcess.startProgram(GRAFT_MAIN, args, options);
  }

  /** Starts another program of Node.js, which is treated alike. */
  static startProgram(program: string, args: readonly string[], { env = {}, cwd }: GraftOptions = {}): GraftProcess {
    return new GraftProcess(process.execPath, [program, ...args], {
      cwd,
      env: { ...BARE_ENV, ...env, NODE_OPTIONS: `${SHORT_LIVED} ${env['NODE_OPTIONS'] ?? ''}` },
    });
  }

  /** Returns the process id of the guard of `graft run`, which is its only child. */
  async guard(): Promise<number> {
    return await vi.waitFor(
      async () => Number((await promisify(execFile)('pgrep', ['-P', String(this.pid)])).stdout.trim()),
      { timeout: 10_000, interval: 20 },
    );
  }

  /** Waits until stdout, followed by stderr, matches. So `^` finds the start of stdout, whatever was logged before. */
  async says(pattern: RegExp): Promise<void> {
    await this.until(String(pattern), () => pattern.test(this.stdout + this.stderr));
  }

  /** Waits until stderr matches. The same words on stdout do not count. */
  async logs(pattern: RegExp): Promise<void> {
    await this.until(`${pattern} on stderr`, () => pattern.test(this.stderr));
  }
}

/** Runs `graft` until it ends. */
export async function graft(args: readonly string[], options?: GraftOptions) {
  await using child = await GraftProcess.start(args, options);
  const code = await child.end();
  return { code, stdout: child.stdout, stderr: child.stderr };
}
