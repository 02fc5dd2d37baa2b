import { chmod, cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import type { GraftErrorCode } from '../../src/base/errors.ts';
import type { DurableState } from '../../src/election/storage/term-log.ts';

const program = fileURLToPath(new URL('log-process.mjs', import.meta.url));

/** The call of a save before which the process is to stop. */
export type Step =
  | 'open w'
  | 'chmod'
  | 'write'
  | 'half of write'
  | 'sync'
  | 'rename'
  | 'sync directory'
  | 'overwrite'
  | 'half of overwrite'
  | 'sync data';

export interface Answer {
  readonly ok?: unknown;
  readonly error?: { readonly code: GraftErrorCode; readonly message: string; readonly errno?: string };
  readonly stopped?: Step;
  readonly saved?: number;
}

export type Command =
  | { readonly do: 'open' | 'close' }
  | { readonly do: 'save' | 'overwrite'; readonly state: Partial<DurableState>; readonly stopAt?: Step }
  | { readonly do: 'flood'; readonly state: Partial<DurableState> };

/** A real child process with a FileLog of its own, killed when the test ends. */
export class LogProcess extends Subprocess {
  declare ask: (command: Command) => Promise<Answer>;

  static async start(file: string): Promise<LogProcess> {
    return LogProcess.#spawn(process.execPath, [program, file], {});
  }

  /** With `process.platform` set to macOS. */
  static async startAsOnMacOs(file: string): Promise<LogProcess> {
    return LogProcess.#spawn(process.execPath, [program, file, 'darwin'], {});
  }

  /** The child's file size limit is 32 blocks of the shell, 512 or 1024 bytes: a write beyond is cut, the next fails. */
  static async startWithFewBlocks(file: string): Promise<LogProcess> {
    const script = 'trap "" XFSZ; ulimit -f 32; exec "$0" "$@"';
    const node = [process.execPath, program, file];
    return LogProcess.#spawn('sh', ['-c', script, ...node], {});
  }

  /** As a user whom file permissions bind, which root is not: `nobody`, if we are root. `library` is a copy it may read. */
  static async startUnprivileged(file: string, library: string): Promise<LogProcess> {
    for (const folder of ['base', 'storage/files', 'storage/lock', 'election/storage']) {
      await cp(join(import.meta.dirname, '../../src', folder), join(library, 'src', folder), { recursive: true });
    }
    await writeFile(join(library, 'package.json'), JSON.stringify({ type: 'module' }));
    const copy = join(library, 'test/storage/log-process.mjs');
    await cp(program, copy);
    await chmod(library, 0o755);
    const credentials = process.getuid?.() === 0 ? unprivileged : {};
    return LogProcess.#spawn(process.execPath, [copy, file], credentials);
  }

  static #spawn(command: string, args: readonly string[], credentials: { uid?: number; gid?: number }): LogProcess {
    const child = new LogProcess(command, args, {
      messages: 'json-lines',
      stderr: 'inherit',
      cwd: '/',
      ...credentials,
    });
    onTestFinished(() => child.stop());
    return child;
  }

  /** Fails if the process has ended in another way. */
  async kill(): Promise<void> {
    expect(await this.end('SIGKILL')).toBe('SIGKILL');
  }
}

/** `nobody` on every system that we know of. */
export const unprivileged = { uid: 65_534, gid: 65_534 };
