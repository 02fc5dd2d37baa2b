import { Writable } from 'node:stream';
import { vi } from 'vitest';
import { Output } from '../../src/cli/output/output.ts';
import { runProgram } from '../../src/cli/program.ts';
import { BARE_ENV, type GraftOptions } from './graft-process.ts';

/** Collects the output. It is no terminal. */
class Page extends Writable {
  text = '';

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.text += chunk.toString('utf8');
    this.emit('text', this.text);
    done();
  }
}

interface HereOptions extends Pick<GraftOptions, 'env'> {
  /** Asks the command to exit, as Ctrl-C does. */
  readonly signal?: AbortSignal;
  /** Called after each write, with all of the standard error so far. */
  readonly onStderr?: (text: string) => void;
}

/**
 * Runs `graft` in this process until it ends. That takes a tenth of the time of a separate process. For tests of output
 * and exit codes. Tests of signals, readers and the end of the process need `graft` of graft-process.ts.
 */
export async function graftHere(args: readonly string[], { env = {}, signal, onStderr }: HereOptions = {}) {
  const [out, error] = [new Page(), new Page()];
  if (onStderr !== undefined) error.on('text', onStderr);
  const code = await runProgram({
    args,
    env: { ...BARE_ENV, ...env },
    out: new Output(out),
    error: new Output(error),
    onExitRequest: (callback) => {
      signal?.addEventListener('abort', callback);
      return () => signal?.removeEventListener('abort', callback);
    },
  });
  return { code, stdout: out.text, stderr: error.text };
}

/**
 * Runs `graft step-down` once the leader can comply. It refuses, and keeps leading, until the successor has answered
 * one of its heartbeats, and nothing else shows when that is.
 */
export function stepDownHere(args: readonly string[]) {
  return vi.waitFor(async () => {
    const result = await graftHere(args);
    if (result.stderr.includes('responsive voter that could take over')) throw new Error(result.stderr);
    return result;
  }, 20_000);
}
