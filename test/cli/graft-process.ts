import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { expect, vi } from 'vitest';
import { compiledSourceDir } from '../support/compiled.js';

const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** The environment of a command under test. It has no address of a server, and no settings for colours. */
export const BARE_ENV = { PATH: process.env['PATH'], HOME: '/nonexistent' };

export interface GraftOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

/** `graft` as a process. It is killed at the end of the block that holds it, at the latest. */
export class GraftProcess implements AsyncDisposable {
  stdout = '';
  stderr = '';
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;

  private constructor(child: ChildProcess) {
    this.#child = child;
    running.add(child);
    // Not 'exit', since the last output may still be in the pipe then.
    this.#ended = once(child, 'close').then(() => running.delete(child));
    child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text;
    });
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text;
    });
  }

  static async start(args: readonly string[], options?: GraftOptions): Promise<GraftProcess> {
    return GraftProcess.startProgram(`${await compiledSourceDir()}/cli/main.js`, args, options);
  }

  /** Starts another program of Node.js, which is treated alike. */
  static startProgram(program: string, args: readonly string[], { env = {}, cwd }: GraftOptions = {}): GraftProcess {
    const child = spawn(process.execPath, [program, ...args], {
      cwd,
      env: { ...BARE_ENV, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    return new GraftProcess(child);
  }

  get pid(): number {
    return this.#child.pid ?? Number.NaN;
  }

  /** True if the process has ended. */
  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** Returns the process id of the guard of `graft run`, which is its only child. */
  async guard(): Promise<number> {
    return await vi.waitFor(
      async () => Number((await promisify(execFile)('pgrep', ['-P', String(this.pid)])).stdout.trim()),
      { timeout: 10_000, interval: 20 },
    );
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Closes the reading end of both output streams, like `head` or a log collector that dies. */
  hangUp(): void {
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
  }

  /** Stops reading its output, like a supervisor that never looks at the pipe. */
  stopReading(): void {
    this.#child.stdout?.pause();
    this.#child.stderr?.pause();
  }

  /** Resolves when its output, on either stream, matches `pattern`. */
  async says(pattern: RegExp): Promise<void> {
    await vi.waitFor(
      () => {
        if (!pattern.test(this.stdout + this.stderr)) {
          throw new Error(`no ${pattern} in:\n${this.stdout}\n${this.stderr}`);
        }
      },
      { timeout: 30_000, interval: 20 },
    );
  }

  /** Waits until stderr matches. The same words on stdout do not count. */
  async logs(pattern: RegExp): Promise<void> {
    await vi.waitFor(() => expect(this.stderr).toMatch(pattern), { timeout: 30_000, interval: 20 });
  }

  /**
   * Resolves with its exit code, or with the signal that ended it, when all processes that write to its streams have
   * ended too.
   */
  async end(signal?: NodeJS.Signals): Promise<number | string | null> {
    if (signal !== undefined) this.signal(signal);
    await this.#ended;
    return this.#child.exitCode ?? this.#child.signalCode;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.hasEnded) return;
    this.#child.kill('SIGKILL');
    this.#child.kill('SIGCONT');
    await this.#ended;
  }
}

/** Runs `graft` until it ends. */
export async function graft(args: readonly string[], options?: GraftOptions) {
  await using child = await GraftProcess.start(args, options);
  const code = await child.end();
  return { code, stdout: child.stdout, stderr: child.stderr };
}

export function isGone(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch {
    return true;
  }
}
